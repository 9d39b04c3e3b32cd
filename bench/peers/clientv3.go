package main

import (
	"context"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// etcdGo drives etcd through its Go client, with one goroutine per caller.
type etcdGo struct {
	conns int // total over all members
	// stubs calls the generated gRPC stubs on the client's connection, which bypasses its retries
	// and response copying.
	stubs bool
}

func (d etcdGo) run(l load) (outcome, error) {
	var calls []call
	for i := range max(d.conns, len(l.addrs)) {
		c, err := clientv3.New(clientv3.Config{Endpoints: []string{l.addrs[i%len(l.addrs)]}, DialTimeout: callTime})
		if err != nil {
			return outcome{}, err
		}
		defer c.Close()
		calls = append(calls, d.call(c, l.kind))
	}
	return runCalls(l, calls), nil
}

func (d etcdGo) call(c *clientv3.Client, k kind) call {
	stubs := etcdserverpb.NewKVClient(c.ActiveConnection())
	switch {
	case d.stubs && k == put:
		return func(ctx context.Context, key string, value []byte) (int, error) {
			_, err := stubs.Put(ctx, &etcdserverpb.PutRequest{Key: []byte(key), Value: value})
			return 0, err
		}
	case d.stubs:
		return func(ctx context.Context, key string, _ []byte) (int, error) {
			r, err := stubs.Range(ctx, &etcdserverpb.RangeRequest{Key: []byte(key)})
			if err != nil || len(r.Kvs) == 0 {
				return 0, err
			}
			return len(r.Kvs[0].Value), nil
		}
	case k == put:
		return func(ctx context.Context, key string, value []byte) (int, error) {
			_, err := c.Put(ctx, key, string(value))
			return 0, err
		}
	}
	return func(ctx context.Context, key string, _ []byte) (int, error) {
		r, err := c.Get(ctx, key)
		if err != nil || len(r.Kvs) == 0 {
			return 0, err
		}
		return len(r.Kvs[0].Value), nil
	}
}
