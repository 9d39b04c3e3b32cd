package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"github.com/scribe-ledger/scribe/client"
)

const (
	// goCallers is the number of callers in the rows that use Go clients.
	goCallers = 64
	// backgroundRate is the number of writes per second beside the reads of the rows go-*.
	backgroundRate    = 1000
	backgroundWriters = 16
)

// goClients drives a system through its own Go client. If verifies is set, the client checks every
// result against a signed checkpoint, and every checkpoint against those that it has seen before.
type goClients struct {
	system   string
	op       string // get, many, range, transact or put
	verifies bool
	isBusy   bool // other callers write meanwhile
	conns    int  // of etcd, over all members
	clients  int  // if not 0, replaces conns, and each client has all endpoints
}

func (d goClients) run(l load) (outcome, error) {
	connect := d.connectScribe
	switch d.system {
	case "etcd":
		connect = d.connectEtcd
	case "immudb":
		connect = d.connectImmudb
	}
	var calls []call
	var write call
	for i := range cmp.Or(d.clients, max(d.conns, len(l.addrs))) {
		urls := []string{l.url(l.addrs[i%len(l.addrs)])}
		for d.clients > 0 && len(urls) < len(l.addrs) {
			urls = append(urls, l.url(l.addrs[(i+len(urls))%len(l.addrs)]))
		}
		callOf, disconnect, err := connect(&l, urls)
		if err != nil {
			return outcome{}, err
		}
		defer disconnect()
		calls, write = append(calls, callOf(d.op, d.verifies)), callOf("put", false)
	}
	if !d.isBusy {
		return runCalls(l, calls), nil
	}
	stop := writeInBackground(l, write)
	out := runCalls(l, calls)
	return out, stop()
}

// writeInBackground writes at backgroundRate until stop is called, which returns the first error.
// Writers that fall behind catch up.
func writeInBackground(l load, write call) (stop func() error) {
	var isOver atomic.Bool
	var failure atomic.Pointer[error]
	var writers sync.WaitGroup
	l.kind = put
	for i := range backgroundWriters {
		w, due := newWork(l, l.conns+i), time.Now().Add(time.Duration(i)*time.Second/backgroundRate)
		writers.Go(func() {
			for ; !isOver.Load(); due = due.Add(backgroundWriters * time.Second / backgroundRate) {
				time.Sleep(time.Until(due))
				number, _ := w.next()
				ctx, cancel := context.WithTimeout(context.Background(), callTime)
				if _, err := write(ctx, string(appendKey(nil, number)), w.appendValue(nil, number)); err != nil {
					failure.CompareAndSwap(nil, &err)
				}
				cancel()
			}
		})
	}
	return func() error {
		isOver.Store(true)
		writers.Wait()
		if failure.Load() != nil {
			return fmt.Errorf("a background write: %w", *failure.Load())
		}
		return nil
	}
}

// moreKeys returns key and n-1 random keys.
func moreKeys(l *load, key string, n int) []string {
	keys := []string{key}
	for len(keys) < n {
		keys = append(keys, string(appendKey(nil, rand.IntN(l.keys))))
	}
	return keys
}

// pageEnd returns the end of a range from key that has about a third more keys than a page. etcd would
// otherwise count all remaining keys.
func pageEnd(l *load, key string) string {
	start, _ := strconv.ParseUint(key, 16, 64) // appendKey has made it
	if end := start + math.MaxUint64/uint64(max(l.keys, 2*pageKeys))*(pageKeys*4/3); end > start {
		return fmt.Sprintf("%016x", end)
	}
	return "g"
}

// connectScribe creates clients that share nothing with those of other calls, as in a process of
// their own. In particular, each client precomputes its own table for the verifier key.
func (goClients) connectScribe(l *load, urls []string) (callOf func(op string, verifies bool) call, disconnect func(), _ error) {
	o := client.Options{TLS: l.tls, Key: l.token}
	plain, err := client.New(urls, o)
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), callTime)
	defer cancel()
	if o.Verifiers, err = plain.FetchVerifiers(ctx); err != nil {
		return nil, nil, err
	}
	o.UnprovenWrites = true // Each row states whether its write is proven.
	verifying, err := client.New(urls, o)
	return func(op string, verifies bool) call {
		if verifies {
			return scribeCall(verifying, l, op, client.Current)
		}
		return scribeCall(plain, l, op, client.Proven{}.Guarantee)
	}, func() { plain.CloseIdleConnections(); verifying.CloseIdleConnections() }, err
}

// scribeCall returns a call that fails unless its reads have the guarantee. With one, a put is proven.
func scribeCall(c *client.Client, l *load, op string, want client.Guarantee) call {
	sizeOf := func(value []byte, proven client.Proven) (int, error) {
		if proven.Guarantee != want {
			return 0, fmt.Errorf("the read has the guarantee %q, want %q", proven.Guarantee, want)
		}
		return len(value), nil
	}
	return func(ctx context.Context, key string, value []byte) (size int, err error) {
		switch op {
		case "get":
			v, err := c.Get(ctx, key, client.GetOptions{})
			if err != nil {
				return 0, err
			}
			return sizeOf(v.Data, v.Proven)
		case "many":
			read, err := c.GetMany(ctx, moreKeys(l, key, pageKeys), client.GetOptions{})
			if err != nil || read.Values[0] == nil {
				return 0, err
			}
			return sizeOf(read.Values[0].Data, read.Values[0].Proven)
		case "range":
			for e, err := range c.Range(ctx, client.RangeOptions{Start: key, End: pageEnd(l, key), Limit: pageKeys}) {
				if err != nil {
					return 0, err
				}
				size, err = sizeOf(e.Value, e.Proven)
				if err != nil {
					return 0, err
				}
			}
			return size, nil
		case "transact": // writes the two values back
			keys := moreKeys(l, key, 2)
			err = c.Transact(ctx, func(tx *client.Tx) error {
				values, err := tx.GetMany(keys...)
				for i := 0; i < len(values) && err == nil && values[i] != nil; i++ {
					if size, err = sizeOf(values[i].Data, values[i].Proven); err == nil {
						err = tx.Put(keys[i], values[i].Data)
					}
				}
				return err
			})
			return size, err
		}
		r, err := c.Put(ctx, key, value, client.PutOptions{Prove: want == client.Current})
		if err != nil {
			return 0, err
		}
		if want == client.Current && r.Proven.Guarantee != client.Included {
			return 0, fmt.Errorf("the write is not proven: %s", r.Unproven)
		}
		return 0, nil
	}
}

func (goClients) connectEtcd(l *load, urls []string) (callOf func(op string, _ bool) call, disconnect func(), _ error) {
	c, err := clientv3.New(clientv3.Config{Endpoints: urls, TLS: l.tls, DialTimeout: callTime})
	return func(op string, _ bool) call {
		return func(ctx context.Context, key string, value []byte) (int, error) {
			ctx = metadata.AppendToOutgoingContext(ctx, "token", l.token)
			var page []clientv3.OpOption
			switch op {
			case "put":
				_, err := c.Put(ctx, key, string(value))
				return 0, err
			case "range":
				page = []clientv3.OpOption{clientv3.WithRange(pageEnd(l, key)), clientv3.WithLimit(pageKeys)}
			}
			r, err := c.Get(ctx, key, page...)
			if err != nil || len(r.Kvs) == 0 {
				return 0, err
			}
			return len(r.Kvs[0].Value), nil
		}
	}, func() { c.Close() }, err
}
