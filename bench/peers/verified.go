package main

import (
	"context"
	"fmt"

	"github.com/scribe-ledger/scribe/client"
)

// verifiedWorkers is the number of callers in the rows verified-get and verified-put.
const verifiedWorkers = 64

// verified drives Scribe through one Go client per member. The client checks every result against a
// signed checkpoint, and every checkpoint against those that it has seen before.
type verified struct{}

func (verified) run(l load) (outcome, error) {
	var calls []call
	for _, addr := range l.addrs {
		c, err := connectVerifying(addr)
		if err != nil {
			return outcome{}, err
		}
		defer c.CloseIdleConnections()
		calls = append(calls, verifiedCall(c, l.kind))
	}
	return runCalls(l, calls), nil
}

// connectVerifying returns a client that trusts the ledger's current signing keys.
func connectVerifying(addr string) (*client.Client, error) {
	c, err := client.New([]string{"http://" + addr}, client.Options{})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), callTime)
	defer cancel()
	keys, err := c.FetchVerifiers(ctx)
	if err != nil {
		return nil, err
	}
	return c, c.SetVerifiers(keys...)
}

// verifiedCall returns a call that fails unless a read is proven current, or a write included.
func verifiedCall(c *client.Client, k kind) call {
	if k == put {
		return func(ctx context.Context, key string, value []byte) (int, error) {
			r, err := c.Put(ctx, key, value, client.PutOptions{Prove: true})
			if err == nil && r.Proven.Guarantee != client.Included {
				err = fmt.Errorf("the write is not proven: %s", r.Unproven)
			}
			return 0, err
		}
	}
	return func(ctx context.Context, key string, _ []byte) (int, error) {
		v, err := c.Get(ctx, key, client.GetOptions{})
		if err != nil {
			return 0, err
		}
		if v.Proven.Guarantee != client.Current {
			return 0, fmt.Errorf("the read is not proven current: its guarantee is %v", v.Proven.Guarantee)
		}
		return len(v.Data), nil
	}
}
