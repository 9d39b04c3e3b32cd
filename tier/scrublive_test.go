package tier_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// openLiveTiered returns a single node that runs with its goroutines and has uploaded its segments.
func openLiveTiered(t *testing.T, edit func(*node.Options)) (*node.Node, *vfs.Mem, *objstore.Mem) {
	t.Helper()
	fsys, store := vfs.NewMem(), objstore.NewMem(objstore.MemOptions{})
	ranges := objstore.NewRanges(store, objstore.RangesOptions{})
	t.Cleanup(func() { ranges.Close() })
	opts := nodetest.MemberOptions(fsys, 1)
	opts.Heartbeat, opts.WAL.FileBytes, opts.Ledger.SealBytes = 5*time.Millisecond, 256<<10, 64<<10
	opts.Ledger.CompactFanIn, opts.Registerer = -1, prometheus.NewRegistry()
	opts.Tier = &tier.Options{Store: store, Ranges: ranges, Interval: 10 * time.Millisecond}
	if edit != nil {
		edit(&opts)
	}
	n, err := node.Open(opts)
	testkit.NoError(t, err)
	t.Cleanup(func() {
		if err := n.Close(); err != nil && n.Err() == nil {
			t.Error(err)
		}
	})
	select {
	case <-n.Ready():
	case <-n.Failed():
	}
	ctx := context.Background()
	for i := range 3 {
		for range 3 {
			if _, err := n.Write(ctx, nodetest.Put("k"+strings.Repeat("x", i), strings.Repeat("v", 2000))); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := n.Seal(ctx); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := n.Tier(ctx, false); err != nil {
		t.Fatal(err)
	}
	if got := len(n.Ledger().Objects()); got != 3 {
		t.Fatalf("%d segments have objects", got)
	}
	return n, fsys, store
}

// TestScrubWaitsForRepairs checks that the repairs that Scrub starts are complete when it returns,
// including that of an object whose file must be fetched first.
func TestScrubWaitsForRepairs(t *testing.T) {
	n, fsys, store := openLiveTiered(t, func(o *node.Options) { o.ScrubBytesPerSecond = -1 })
	nodetest.FlipBit(t, fsys, n.Ledger().Copies()[1].File, 100)
	object := n.Ledger().Objects()[2].Object.Name
	store.Tamper(object, func(b []byte) []byte { b[33] ^= 1; return b })
	r, err := n.Scrub(context.Background())
	if err != nil || len(r.Findings) != 2 {
		t.Fatalf("%+v, %v", r, err)
	}
	if f := r.Findings[0]; !f.Repaired || f.From != nodeapi.FromStore {
		t.Fatalf("%+v", f)
	}
	if f := r.Findings[1]; !f.Repaired || f.From != nodeapi.FromLocal {
		t.Fatalf("%+v", f)
	}
	if r, err := n.Scrub(context.Background()); err != nil || len(r.Findings) != 0 || r.Segments != 3 || r.Objects != 3 {
		t.Fatalf("%+v, %v", r, err)
	}
}

// TestScrubRunsInBackground checks that the scrubber runs on its own and stops with the node, even
// in the middle of a file.
func TestScrubRunsInBackground(t *testing.T) {
	n, fsys, _ := openLiveTiered(t, func(o *node.Options) { o.ScrubInterval = time.Millisecond })
	nodetest.FlipBit(t, fsys, n.Ledger().Copies()[1].File, 100)
	deadline := time.Now().Add(20 * time.Second)
	for nodetest.RepairCount(n, nodetest.WhatFile, "object_store") == 0 {
		if time.Now().After(deadline) {
			t.Fatal("nothing is repaired")
		}
		time.Sleep(time.Millisecond)
	}

	slow, _, _ := openLiveTiered(t, func(o *node.Options) { o.ScrubBytesPerSecond = 1 })
	for nodetest.ScrubCounter(slow, "bytes", nodetest.WhatFile) == 0 {
		time.Sleep(time.Millisecond)
	}
	done := make(chan error)
	go func() { done <- slow.Close() }()
	select {
	case err := <-done:
		if err != nil {
			t.Fatal(err)
		}
	case <-time.After(20 * time.Second):
		t.Fatal("the node does not close")
	}
	if _, err := slow.Scrub(context.Background()); err == nil {
		t.Fatal("Scrub succeeded on a closed node")
	}
}

// TestScrubCanceled checks that canceling the context ends a pass.
func TestScrubCanceled(t *testing.T) {
	n, _, _ := openLiveTiered(t, nil)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if r, err := n.Scrub(ctx); !errors.Is(err, context.Canceled) || r.Segments != 0 {
		t.Fatalf("%+v, %v", r, err)
	}
}
