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

// TestSweepSkipsFailures checks that failed deletions do not stop the same sweep from deleting the
// other objects.
func TestSweepSkipsFailures(t *testing.T) {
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
	if !errors.Is(err, objstore.ErrAccessDenied) || !r.Done || r.Deleted != 5 || r.Failed != 15 {
		t.Fatalf("%+v, %v", r, err)
	}
	clear(bad)
	if r, err := objstore.Sweep(t.Context(), store, opts, &at); err != nil || r.Deleted != 15 {
		t.Fatalf("%+v, %v", r, err)
	}
}

// TestSweepStopsWhenStoreFails checks that the sweep gives up early if every deletion fails.
func TestSweepStopsWhenStoreFails(t *testing.T) {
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

// TestSweepWithDefaultRetention checks that a bucket that locks every object, including the clock
// object, can be swept without gaining an object per sweep.
func TestSweepWithDefaultRetention(t *testing.T) {
	now := time.Unix(1e9, 0)
	store := defaultRetentionStore{objstore.NewMem(objstore.MemOptions{Retention: 100 * time.Hour, Now: func() time.Time { return now }})}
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
		t.Fatalf("%d objects were deleted, and %d clock objects remain", deleted, len(left))
	}
}

// defaultRetentionStore simulates a bucket with a default retention.
type defaultRetentionStore struct{ *objstore.Mem }

func (s defaultRetentionStore) Put(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	opts.Sealed = true
	return s.Mem.Put(ctx, key, body, opts)
}

// TestSweepAgeCountsFromRecord checks that a superseded object is kept until its replacement has
// been recorded for long enough. A multipart object's timestamp is only the start of its upload.
func TestSweepAgeCountsFromRecord(t *testing.T) {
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
