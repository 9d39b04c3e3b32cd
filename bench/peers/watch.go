package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	// watchTime is the timeout for reading the whole history.
	watchTime = 2 * time.Minute
	// watchRounds limits the rounds of the row watch, each of which takes several windows.
	watchRounds = 3
)

// A catchUp is a driver with one watcher, which reads the history from its start. It calls visit
// with the key of each put, after checking the value, until visit returns false.
type catchUp func(ctx context.Context, l load, visit func(key []byte) bool) error

// run counts the puts, and checks that each key has all of its versions.
func (watch catchUp) run(l load) (outcome, error) {
	ctx, cancel := context.WithTimeout(context.Background(), watchTime)
	defer cancel()
	var out outcome
	versions := make(map[[keyBytes]byte]int, l.keys)
	began := time.Now()
	l.edge()
	err := watch(ctx, l, func(key []byte) bool {
		versions[[keyBytes]byte(key)]++
		out.ops++
		return out.ops < l.keys*l.versions
	})
	l.edge()
	out.elapsed = time.Since(began)
	for _, key := range l.sorted {
		if n := versions[[keyBytes]byte(key)]; err == nil && n != l.versions {
			err = fmt.Errorf("key %s has %d versions, want %d", key, n, l.versions)
		}
	}
	return out, err
}

func watchScribe(ctx context.Context, l load, visit func(key []byte) bool) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, l.url(l.addrs[0])+"/v1/watch?from=0", nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(make([]byte, maxResponse), 2*maxResponse)
	for lines.Scan() {
		_, entry, isPut := bytes.Cut(lines.Bytes(), []byte(`"op":"put"`))
		if !isPut {
			continue
		}
		key, _, ok := l.cutJSONEntry(entry)
		if !ok {
			return fmt.Errorf("wrong value: %.300q", entry)
		}
		if !visit(key) {
			return nil
		}
	}
	return fmt.Errorf("watch with status %s: %w", resp.Status, cmp.Or(lines.Err(), io.ErrUnexpectedEOF))
}

func watchEtcd(ctx context.Context, l load, visit func(key []byte) bool) error {
	c, err := clientv3.New(clientv3.Config{Endpoints: l.addrs[:1], DialTimeout: callTime})
	if err != nil {
		return err
	}
	defer c.Close()
	for batch := range c.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(1)) {
		if err := batch.Err(); err != nil {
			return err
		}
		for _, e := range batch.Events {
			if len(e.Kv.Key) != keyBytes || len(e.Kv.Value) != l.valueSize() || !bytes.HasPrefix(e.Kv.Value, e.Kv.Key) {
				return fmt.Errorf("wrong value for key %q", e.Kv.Key)
			}
			if !visit(e.Kv.Key) {
				return nil
			}
		}
	}
	return cmp.Or(ctx.Err(), io.ErrUnexpectedEOF)
}
