package main

import (
	"context"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// A watcher checks that a watch returns one caller's writes exactly once and in order.
type watcher struct {
	written chan entry // acknowledged but not yet seen in the watch
}

func newWatcher() *watcher { return &watcher{written: make(chan entry, 1<<16)} }

func (w *watcher) expect(e entry) error {
	select {
	case w.written <- e:
		return nil
	default:
		return fmt.Errorf("the watch is %d writes behind", cap(w.written))
	}
}

// follow returns at the first wrong entry, or when the context ends.
func (w *watcher) follow(ctx context.Context, addr, prefix string) error {
	c, err := client.New([]string{"http://" + addr}, client.Options{})
	if err != nil {
		return err
	}
	o := client.WatchOptions{From: new(uint64), Prefix: prefix}
	for got, err := range c.Watch(ctx, o) {
		if err != nil {
			return fmt.Errorf("watch: %w", err)
		}
		select {
		case want := <-w.written:
			if !want.equal(entry{got.Seq, got.Key, got.Value}) {
				return fmt.Errorf("watch: seq %d of %s does not match the write at seq %d of %s", got.Seq, got.Key, want.Seq, want.Key)
			}
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// await waits until the watch has returned all writes.
func (w *watcher) await(ctx context.Context) error {
	for began := time.Now(); len(w.written) > 0 && ctx.Err() == nil; time.Sleep(time.Millisecond) {
		if time.Since(began) > retryTimeout {
			return fmt.Errorf("the watch is still missing %d writes after %v", len(w.written), retryTimeout)
		}
	}
	return context.Cause(ctx)
}
