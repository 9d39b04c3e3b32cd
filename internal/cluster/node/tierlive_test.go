package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// openTiered opens a member that runs with its goroutines and shares store with the other members.
func (h *hub) openTiered(t *testing.T, id uint64, initial []Founder, store objstore.Store, edits ...func(*Options)) *Node {
	t.Helper()
	ranges := objstore.NewRanges(store, objstore.RangesOptions{Deadline: 2 * time.Second})
	opts := testOptions(vfs.NewMem())
	opts.NodeID, opts.Initial, opts.Network = id, initial, link{h, id}
	opts.RaftAddr, opts.HTTPAddr, opts.Heartbeat = raftAddr(id), httpAddr(id), 10*time.Millisecond
	writeAgreement(t, opts.FS, opts)
	opts.Ledger.SealBytes = 16 << 10
	opts.Tier = &tier.Options{Store: store, Ranges: ranges, Interval: 20 * time.Millisecond, MinAge: 24 * time.Hour}
	for _, edit := range edits {
		edit(&opts)
	}
	n, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	h.mu.Lock()
	h.nodes[id] = n
	h.mu.Unlock()
	t.Cleanup(func() {
		if err := errors.Join(n.Close(), ranges.Close()); err != nil {
			t.Error(err)
		}
	})
	return n
}

// TestTierLive runs a tiering round on each member in turn, with real goroutines. A stalled store
// must block neither writes nor Close, and a waiting caller must get an error.
func TestTierLive(t *testing.T) {
	var stalled atomic.Bool
	store := objstore.NewMem(objstore.MemOptions{Now: time.Now, Faults: func(objstore.Request) objstore.Fault {
		if stalled.Load() {
			return objstore.Fault{Kind: objstore.Stalled}
		}
		return objstore.Fault{}
	}})
	h := &hub{nodes: make(map[uint64]*Node)}
	var initial []Founder
	for id := uint64(1); id <= 3; id++ {
		initial = append(initial, Founder{NodeID: id, RaftAddr: raftAddr(id)})
	}
	var nodes []*Node
	for _, f := range initial {
		nodes = append(nodes, h.openTiered(t, f.NodeID, initial, store))
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	value := strings.Repeat("value ", 100)
	for i := range 3 {
		for k := range 50 {
			if _, err := nodes[i].Write(ctx, put(fmt.Sprintf("key-%d-%d", i, k), value)); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := nodes[i].Seal(ctx); err != nil {
			t.Fatal(err)
		}
		evicted := 0
		var r nodeapi.TierResult
		for left := true; left; { // repeat for segments that a flush or compaction created in the meantime
			var err error
			if r, err = nodes[i].Tier(ctx, true); err != nil {
				t.Fatalf("node %d: %+v, %v", i+1, r, err)
			}
			evicted += len(r.Evicted)
			if left = r.Waiting != 0 || nodes[i].TierStatus().LocalSegments != 0; left {
				<-time.After(20 * time.Millisecond)
			}
		}
		if evicted == 0 || r.Published == 0 {
			t.Fatalf("node %d: %+v", i+1, r)
		}
		if st := nodes[i].TierStatus(); st.ColdSegments == 0 || st.Published < r.Published {
			t.Fatalf("node %d: %+v", i+1, st)
		}
		e, err := nodes[i].Ledger().Get(fmt.Appendf(nil, "key-%d-%d", i, 7), ledger.Selector{})
		if err != nil || string(e.Value) != value {
			t.Fatal(err)
		}
	}
	stalled.Store(true)
	for k := range 50 {
		if _, err := nodes[0].Write(ctx, put(fmt.Sprintf("late-%d", k), value)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := nodes[0].Seal(ctx); err != nil {
		t.Fatal(err)
	}
	short, stop := context.WithTimeout(ctx, 300*time.Millisecond)
	defer stop()
	r, err := nodes[1].Tier(short, true)
	var late *nodeapi.Unavailable
	if !errors.As(err, &late) || late.Reason != nodeapi.OutcomeUnknown || r.Waiting == 0 || len(r.Evicted) > 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	for _, n := range slices.Backward(nodes) {
		begun := time.Now()
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(begun); took > 10*time.Second { // the store's own timeout is 30 s
			t.Fatalf("closing node %d took %v", n.opts.NodeID, took)
		}
	}
}

// TestTierDuringStalledUpload checks that the daemon keeps running while an upload hangs, so that a
// round ends at its deadline.
func TestTierDuringStalledUpload(t *testing.T) {
	var stalled atomic.Bool
	store := objstore.NewMem(objstore.MemOptions{Now: time.Now, Faults: func(q objstore.Request) objstore.Fault {
		if stalled.Load() && (q.Op == objstore.OpPut || q.Op == objstore.OpBegin || q.Op == objstore.OpPart) {
			return objstore.Fault{Kind: objstore.Stalled}
		}
		return objstore.Fault{}
	}})
	h := &hub{nodes: make(map[uint64]*Node)}
	n := h.openTiered(t, 1, []Founder{{NodeID: 1, RaftAddr: raftAddr(1)}}, store)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	write := func(key string) {
		t.Helper()
		if _, err := n.Write(ctx, put(key, strings.Repeat(key, 100))); err != nil {
			t.Fatal(err)
		}
		if _, err := n.Seal(ctx); err != nil {
			t.Fatal(err)
		}
	}
	write("first")
	if r, err := n.Tier(ctx, false); err != nil || r.Waiting != 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	stalled.Store(true)
	write("second")
	p := n.Driver().BeginTier(false, time.Now().Add(50*time.Millisecond))
	for _, _, done := p.Outcome(); !done; _, _, done = p.Outcome() {
		if ctx.Err() != nil {
			t.Fatal("the round does not end while an upload stalls")
		}
		time.Sleep(time.Millisecond)
	}
	if r, err, _ := p.Outcome(); err == nil || r.Waiting == 0 {
		t.Errorf("%+v, %v", r, err)
	}
}
