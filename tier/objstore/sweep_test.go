package objstore_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// sweepAll runs a sweep to completion, retrying temporary errors.
func sweepAll(t *testing.T, store objstore.Store, opts objstore.SweepOptions) (sum objstore.SweepResult) {
	t.Helper()
	var at objstore.SweepCursor
	for range 200 {
		r, err := objstore.Sweep(t.Context(), store, opts, &at)
		sum.Deleted += r.Deleted
		sum.Bytes += r.Bytes
		sum.Locked += r.Locked
		sum.Foreign += r.Foreign
		sum.Aborted += r.Aborted
		if _, again := objstore.Temporary(err); err != nil && !again {
			t.Fatal(err)
		}
		if r.Done {
			return sum
		}
	}
	t.Fatal("the sweep did not finish")
	return sum
}

func keysOf(t *testing.T, store objstore.Store) (keys []string) {
	t.Helper()
	for after := ""; ; {
		page, err := store.List(t.Context(), "", after, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range page.Objects {
			keys = append(keys, o.Key)
		}
		if after = page.Next; after == "" {
			return keys
		}
	}
}

func put(t *testing.T, store objstore.Store, key string, sealed bool) {
	t.Helper()
	if _, err := store.Put(t.Context(), key, objstore.BytesBody([]byte(key)), objstore.PutOptions{Sealed: sealed}); err != nil {
		t.Fatal(err)
	}
}

func TestSweep(t *testing.T) {
	now := time.Unix(1e9, 0)
	var fault func(objstore.Request) objstore.Fault
	store := objstore.NewMem(objstore.MemOptions{PartBytes: 1 << 10, Now: func() time.Time { return now },
		Sleep: func(ctx context.Context, _ time.Duration) error { return ctx.Err() },
		Faults: func(q objstore.Request) objstore.Fault {
			if fault != nil {
				return fault(q)
			}
			return objstore.Fault{}
		}})
	kept := make(map[string]bool)
	for i := range uint64(2300) { // several pages
		name := objstore.SegmentName(i, i, merkle.Hash{byte(i)})
		put(t, store, name, true)
		kept[name] = i%2 == 0
	}
	others := []string{"checkpoint", "ledger.json", "segments/mine.txt", objstore.ManifestName(1, merkle.Hash{1}), "tiles/tile/0/000",
		"scratch/mine.txt", "scratch/owner", "scratch/keys/keyring/00000001", "scratch/node-1/segments/a.seg"}
	for _, name := range others {
		put(t, store, name, false)
	}
	for _, probe := range []string{"clock-00000000000000ff", "mend-1-ff-a.seg", "rewind", "take-over",
		"node-1-00000000000000ff/put", "init-" + rand.Text() + "/range", rand.Text() + "/parts"} {
		put(t, store, objstore.ScratchPrefix+probe, false)
	}
	fault = func(q objstore.Request) objstore.Fault { // an upload that was never completed
		if q.Op == objstore.OpComplete || q.Op == objstore.OpAbort {
			return objstore.Fault{Kind: objstore.Overloaded}
		}
		return objstore.Fault{}
	}
	if _, err := store.Put(t.Context(), objstore.SegmentName(9, 10, merkle.Hash{}), objstore.BytesBody(make([]byte, 5000)),
		objstore.PutOptions{}); err == nil {
		t.Fatal("the upload was completed")
	}
	fault = nil
	opts := objstore.SweepOptions{Keep: func(name string) bool { return kept[name] }, Pages: 1}
	now = now.Add(59 * time.Minute)
	if r := sweepAll(t, store, opts); r.Deleted != 0 || r.Aborted != 0 {
		t.Fatalf("recent objects were deleted: %+v", r)
	}
	now = now.Add(2 * time.Minute)
	young := objstore.SegmentName(5000, 5000, merkle.Hash{})
	put(t, store, young, true)
	fault = objstore.FaultMix{Overloaded: .01, AnswerLost: .01, Stalled: .01}.Draw(3)
	r := sweepAll(t, store, opts)
	fault = nil
	if r.Aborted == 0 || r.Foreign == 0 {
		t.Fatalf("%+v", r)
	}
	want := append([]string{young}, others...)
	for name, keep := range kept {
		if keep {
			want = append(want, name)
		}
	}
	slices.Sort(want)
	now = now.Add(2 * time.Hour)
	kept[young] = true
	sweepAll(t, store, opts) // remove scratch objects left by faults in the previous sweep
	if got := keysOf(t, store); !slices.Equal(got, want) {
		t.Fatalf("%d objects are left, want %d", len(got), len(want))
	}
	uploads, err := store.Uploads(t.Context(), "", objstore.Upload{}, 0)
	if err != nil || len(uploads.Uploads) != 0 {
		t.Fatal(uploads, err)
	}
}

// TestSweepLeavesOwnUploads checks that a process does not abort its own upload, however old.
// Abandoned uploads of the same key are aborted after it finishes.
func TestSweepLeavesOwnUploads(t *testing.T) {
	now, fail, busy := time.Unix(1e9, 0), true, ""
	name := objstore.SegmentName(0, 9, merkle.Hash{1})
	store := objstore.NewMem(objstore.MemOptions{PartBytes: 1 << 10, Now: func() time.Time { return now },
		Sleep: func(ctx context.Context, _ time.Duration) error { return ctx.Err() },
		Faults: func(q objstore.Request) objstore.Fault {
			if fail && (q.Op == objstore.OpComplete || q.Op == objstore.OpAbort) {
				return objstore.Fault{Kind: objstore.Overloaded}
			}
			return objstore.Fault{}
		}})
	body := objstore.BytesBody(make([]byte, 5000))
	if _, err := store.Put(t.Context(), name, body, objstore.PutOptions{}); err == nil {
		t.Fatal("the upload was completed")
	}
	opts := objstore.SweepOptions{Keep: func(string) bool { return true }, Uploading: func(key string) bool { return key == busy }}
	fail, busy = false, name
	body.Bytes = readerAt(func(p []byte, off int64) (int, error) {
		if off == 2<<10 {
			now = now.Add(2 * time.Hour)
			if r := sweepAll(t, store, opts); r.Aborted != 0 {
				t.Errorf("%d uploads were aborted while one was in progress", r.Aborted)
			}
		}
		return len(p), nil
	})
	if _, err := store.Put(t.Context(), name, body, objstore.PutOptions{}); err != nil || now.Equal(time.Unix(1e9, 0)) {
		t.Fatal(now, err)
	}
	if busy = ""; sweepAll(t, store, opts).Aborted != 1 {
		t.Fatal("the abandoned upload was not aborted")
	}
}

// readerAt adapts a function to io.ReaderAt.
type readerAt func(p []byte, off int64) (int, error)

func (f readerAt) ReadAt(p []byte, off int64) (int, error) { return f(p, off) }

// TestSweepLocked checks that objects under retention are not errors and are retried by the next
// sweep.
func TestSweepLocked(t *testing.T) {
	now := time.Unix(1e9, 0)
	store := objstore.NewMem(objstore.MemOptions{Retention: 24 * time.Hour, Now: func() time.Time { return now }})
	for i := range uint64(2300) { // several pages
		put(t, store, objstore.SegmentName(i, i, merkle.Hash{}), true)
	}
	opts := objstore.SweepOptions{Keep: func(string) bool { return false }}
	now = now.Add(2 * time.Hour)
	if r := sweepAll(t, store, opts); r.Locked != 2300 || r.Deleted != 0 {
		t.Fatalf("%+v", r)
	}
	now = now.Add(23 * time.Hour)
	if r := sweepAll(t, store, opts); r.Locked != 0 || r.Deleted != 2300 {
		t.Fatalf("%+v", r)
	}
}

// TestSweepSupersededObjects checks that a superseded object is deleted only when its replacement
// exists and is old enough.
func TestSweepSupersededObjects(t *testing.T) {
	now := time.Unix(1e9, 0)
	store := objstore.NewMem(objstore.MemOptions{Now: func() time.Time { return now }})
	merged := objstore.SegmentName(0, 9, merkle.Hash{1})
	for i := range uint64(10) {
		put(t, store, objstore.SegmentName(i, i, merkle.Hash{}), true)
	}
	asked := 0
	opts := objstore.SweepOptions{Keep: func(name string) bool { return name == merged },
		Instead: func(string) string { asked++; return merged }}
	for _, step := range []struct {
		after time.Duration
		gone  int
	}{{0, 0}, {24 * time.Hour, 0}, {30 * time.Minute, 0}, {31 * time.Minute, 10}} {
		now = now.Add(step.after)
		if r := sweepAll(t, store, opts); r.Deleted != step.gone {
			t.Fatalf("%+v", r)
		}
		if step.after == 24*time.Hour {
			put(t, store, merged, true)
		}
	}
	if asked == 0 {
		t.Fatal("Instead was not called")
	}
}

// TestSweepCallsKeepBeforeDelete checks that Keep is consulted immediately before each deletion.
func TestSweepCallsKeepBeforeDelete(t *testing.T) {
	now := time.Unix(1e9, 0)
	deleted := 0
	store := objstore.NewMem(objstore.MemOptions{Now: func() time.Time { return now }, Faults: func(q objstore.Request) objstore.Fault {
		if q.Op == objstore.OpDelete {
			deleted++
		}
		return objstore.Fault{}
	}})
	for i := range uint64(10) {
		put(t, store, objstore.SegmentName(i, i, merkle.Hash{}), true)
	}
	now = now.Add(2 * time.Hour)
	asked := 0
	r, err := objstore.Sweep(t.Context(), store, objstore.SweepOptions{Keep: func(name string) bool {
		asked++
		return asked > 3 // recorded after the sweep started
	}}, new(objstore.SweepCursor))
	if err != nil || r.Deleted != 3 || deleted != 3+1 || len(keysOf(t, store)) != 7 {
		t.Fatal(fmt.Sprintf("%+v, %d deletions", r, deleted), err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := objstore.Sweep(ctx, store, objstore.SweepOptions{Keep: func(string) bool { return false }},
		new(objstore.SweepCursor)); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
}
