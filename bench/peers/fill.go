package main

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

// fill writes every version of the row's keys, in pipelines or transactions.
func (b *bench) fill(ctx context.Context, c *cluster, r row) error {
	d, err := driverNamed(c.name, len(c.addrs), b.Options, b.dir)
	if err != nil || c.name == "bare" {
		return err
	}
	of := r.load(b.Options)
	l := load{kind: put, addrs: c.addrs, credentials: c.credentials, conns: 8, keys: of.keys, versions: of.versions,
		value: b.Value, fill: true, pipelined: true, compressible: r.isProof()}
	switch c.name {
	case "immudb":
		d = immudbFill{}
	case "etcd":
		d = etcdFill{}
	}
	got, err := d.run(l)
	if err != nil {
		return err
	}
	if got.errors > 0 {
		return fmt.Errorf("%d writes failed; first error: %s", got.errors, got.firstError)
	}
	fmt.Fprintf(b.Log, "%s: %d entries written in %v\n", c.name, got.ops, got.elapsed.Round(time.Millisecond))
	if b.Follow || r.isProof() {
		time.Sleep(time.Second) // until a checkpoint covers the keys
	}
	if b.Before != "" && isNode(c.name) && c.tls == nil && !r.isProof() {
		return b.reportSpace(ctx, c)
	}
	return c.awaitIdle(ctx)
}

// reportSpace seals the memtable, and logs the size of the first member's files other than its log.
func (b *bench) reportSpace(ctx context.Context, c *cluster) error {
	if err := cmp.Or(c.procs[0].Seal(), c.awaitIdle(ctx)); err != nil {
		return err
	}
	var size int64
	err := filepath.WalkDir(c.procs[0].Dir, func(_ string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if e.Name() == "wal" {
			return fs.SkipDir
		}
		if info, err := e.Info(); err == nil && !e.IsDir() { // a compaction may delete a file
			size += info.Size()
		}
		return nil
	})
	fmt.Fprintf(b.Log, "%s: %d bytes on disk, without the log\n", c.name, size)
	return err
}

// etcdFill fills etcd with transactions of one pipeline of puts each.
type etcdFill struct{}

func (etcdFill) run(l load) (outcome, error) {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{l.url(l.addrs[0])}, TLS: l.tls, DialTimeout: callTime})
	if err != nil {
		return outcome{}, err
	}
	defer c.Close()
	ctx := context.Background()
	if l.token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "token", l.token)
	}
	size := max(1, min(pipeline, 1<<20/l.valueSize())) // a transaction is limited to 1.5 MiB
	versions := max(l.versions, 1)
	began := time.Now()
	err = measure.Together(l.conns, l.conns, func(i int) (err error) {
		w := newWork(l, i)
		for version := range versions {
			for first := i * size; first < l.keys && err == nil; first += l.conns * size {
				err = putVersion(ctx, c, w, first, min(first+size, l.keys), version)
			}
		}
		return err
	})
	return outcome{ops: l.keys * versions, elapsed: time.Since(began)}, err
}

// putVersion puts the keys numbered [first, end) if they have the given number of versions. The
// condition makes it safe to retry after a timeout, which a busy cluster produces.
func putVersion(ctx context.Context, c *clientv3.Client, w *work, first, end, version int) (err error) {
	var puts []clientv3.Op
	for key := first; key < end; key++ {
		puts = append(puts, clientv3.OpPut(string(appendKey(nil, key)), string(w.appendValue(nil, key))))
	}
	isNew := clientv3.Compare(clientv3.Version(string(appendKey(nil, first))), "=", version)
	for range 5 {
		call, cancel := context.WithTimeout(ctx, callTime)
		_, err = c.Txn(call).If(isNew).Then(puts...).Commit()
		cancel()
		if err == nil {
			break
		}
		time.Sleep(time.Second)
	}
	return err
}
