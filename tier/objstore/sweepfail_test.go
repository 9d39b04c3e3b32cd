package objstore_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// TestSweepPastFailures: the store refuses to delete some objects, or never answers for them. All others go, in one sweep.
func TestSweepPastFailures(t *testing.T) {
	now := time.Unix(1e9, 0)
	bad := map[string]objstore.FaultKind{}
	store := objstore.NewMem(objstore.MemOptions{Now: func() time.Time { return now }, Faults: func(q objstore.Request) objstore.Fault {
		if q.Op == objstore.OpDelete {
			return objstore.Fault{Kind: bad[q.Key]}
		}
		return objstore.Fault{}
	}})
	for i := range uint64(20) {
		name := objstore.SegmentName(i, i, merkle.Hash{})
		put(t, store, name, true)
		if i < 12 {
			bad[name] = objstore.Refused
		} else if i < 15 {
			bad[name] = objstore.Overloaded
		}
	}
	now = now.Add(2 * time.Hour)
	opts := objstore.SweepOptions{Keep: func(string) bool { return false }}
	var at objstore.SweepCursor
	r, err := objstore.Sweep(t.Context(), store, opts, &at)
	if !errors.Is(err, objstore.ErrRefused) || !r.Done || r.Deleted != 5 || r.Failed != 15 {
		t.Fatalf("%+v, %v", r, err)
	}
	clear(bad)
	if r, err := objstore.Sweep(t.Context(), store, opts, &at); err != nil || r.Deleted != 15 {
		t.Fatalf("%+v, %v", r, err)
	}
}

// TestSweepStopsWithTheStore: a store that fails at everything is not asked for all.
func TestSweepStopsWithTheStore(t *testing.T) {
	now := time.Unix(1e9, 0)
	store := objstore.NewMem(objstore.MemOptions{Now: func() time.Time { return now }, Faults: func(q objstore.Request) objstore.Fault {
		if q.Op == objstore.OpDelete && strings.HasPrefix(q.Key, objstore.SegmentPrefix) {
			return objstore.Fault{Kind: objstore.Overloaded}
		}
		return objstore.Fault{}
	}})
	for i := range uint64(100) {
		put(t, store, objstore.SegmentName(i, i, merkle.Hash{}), true)
	}
	now = now.Add(2 * time.Hour)
	var at objstore.SweepCursor
	r, err := objstore.Sweep(t.Context(), store, objstore.SweepOptions{Keep: func(string) bool { return false }}, &at)
	if _, again := objstore.Temporary(err); !again || r.Failed != objstore.StoreFails || r.Done {
		t.Fatalf("%+v, %v", r, err)
	}
}

// TestSweepWithDefaultRetention: a bucket that locks whatever is put, what the sweep reads the clock from too, is swept, and does not
// get an object more from every sweep.
func TestSweepWithDefaultRetention(t *testing.T) {
	now := time.Unix(1e9, 0)
	store := sealing{objstore.NewMem(objstore.MemOptions{Retention: 100 * time.Hour, Now: func() time.Time { return now }})}
	put(t, store, objstore.SegmentName(0, 9, merkle.Hash{}), false)
	now = now.Add(101 * time.Hour)
	opts := objstore.SweepOptions{Keep: func(string) bool { return false }, Now: func() time.Time { return now.Add(-time.Hour) }}
	var at objstore.SweepCursor
	deleted := 0
	for range 4 * 72 { // three days
		r, err := objstore.Sweep(t.Context(), store, opts, &at)
		if err != nil {
			t.Fatal(err)
		}
		deleted += r.Deleted
		now = now.Add(15 * time.Minute)
	}
	left := slices.DeleteFunc(keysOf(t, store), func(key string) bool { return !strings.HasPrefix(key, objstore.ScratchPrefix) })
	if deleted != 1 || len(left) > 3 {
		t.Fatalf("%d objects are deleted, and %d are left of the sweeps", deleted, len(left))
	}
}

// sealing is a store over a bucket with a default retention.
type sealing struct{ *objstore.Mem }

func (s sealing) Put(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	opts.Sealed = true
	return s.Mem.Put(ctx, key, body, opts)
}

// TestSweepCountsFromTheRecord: the time of an object that was made of parts is when that began. What it takes the place of stays
// until it has been recorded for long enough.
func TestSweepCountsFromTheRecord(t *testing.T) {
	now := time.Unix(1e9, 0)
	store := objstore.NewMem(objstore.MemOptions{Now: func() time.Time { return now }})
	merged, recorded := objstore.SegmentName(0, 9, merkle.Hash{1}), 10*time.Minute
	put(t, store, merged, true)
	put(t, store, objstore.SegmentName(0, 4, merkle.Hash{}), true)
	now = now.Add(5 * time.Hour)
	opts := objstore.SweepOptions{Keep: func(name string) bool { return name == merged }, Instead: func(string) string { return merged },
		Known: func(string) time.Duration { return recorded }}
	if r := sweepAll(t, store, opts); r.Deleted != 0 {
		t.Fatalf("%+v", r)
	}
	recorded = time.Hour
	if r := sweepAll(t, store, opts); r.Deleted != 1 {
		t.Fatalf("%+v", r)
	}
}
