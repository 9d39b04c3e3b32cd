package archive_test

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/readonly/buckettest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// memScratch is an in-memory Scratch.
type memScratch struct {
	bytes.Buffer
	open *int
}

func (m *memScratch) ReadAt(p []byte, off int64) (int, error) {
	return bytes.NewReader(m.Bytes()).ReadAt(p, off)
}

func (m *memScratch) Close() error { *m.open--; return nil }

// runCopy runs Copy and checks that every Scratch is closed.
func runCopy(t testing.TB, from, to objstore.Store) (*archive.Copied, error) {
	t.Helper()
	return runCopyWith(t, from, to, archive.CopyOptions{})
}

func runCopyWith(t testing.TB, from, to objstore.Store, o archive.CopyOptions) (*archive.Copied, error) {
	t.Helper()
	open := 0
	o.Retry, o.Parallel, o.Scratch = instantRetry, 1, func() (archive.Scratch, error) {
		open++
		return &memScratch{open: &open}, nil
	}
	sum, err := archive.Copy(context.Background(), from, to, o)
	if open != 0 {
		t.Errorf("%d scratch files are left", open)
	}
	return sum, err
}

// newArchive returns the archive of a real ledger, with one segment too large to copy in memory.
func newArchive(t testing.TB, opts objstore.MemOptions) (*objstore.Mem, *buckettest.Writer) {
	t.Helper()
	s := objstore.NewMem(opts)
	w := buckettest.New(t, s, buckettest.Options{})
	w.Fill(300)
	w.Publish()
	w.Put("large", w.Noise(2<<20))
	w.Publish()
	return s, w
}

func newDirStore(t testing.TB) *objstore.Dir {
	t.Helper()
	d, err := objstore.NewDir(vfs.NewMem(), "store", objstore.DirOptions{})
	testkit.NoError(t, err)
	return d
}

func sameObjects(t testing.TB, a, b objstore.Store) {
	t.Helper()
	names := func(s objstore.Store) []string { return slices.Sorted(maps.Keys(contents(t, s))) }
	if !slices.Equal(names(a), names(b)) {
		t.Fatalf("%q, and the copy has %q", names(a), names(b))
	}
	for _, name := range names(a) {
		x, _, err := objstore.ReadAll(context.Background(), a, name, 1<<30)
		testkit.NoError(t, err)
		y, o, err := objstore.ReadAll(context.Background(), b, name, 1<<30)
		testkit.NoError(t, err)
		if !bytes.Equal(x, y) || o.SHA256 == nil {
			t.Errorf("%s differs", name)
		}
	}
}

// TestCopy copies a bucket to a directory and back. A repeated copy transfers only new objects.
func TestCopy(t *testing.T) {
	from, w := newArchive(t, objstore.MemOptions{})
	to := newDirStore(t)
	sum, err := runCopy(t, from, to)
	testkit.NoError(t, err)
	if sum.Objects < 5 || sum.Bytes < 2<<20 || sum.Present != 0 || len(sum.Failed) != 0 || sum.Published.Version != 2 {
		t.Errorf("%+v", sum)
	}
	sameObjects(t, from, to)
	w.Fill(100)
	w.Publish()
	more, err := runCopy(t, from, to)
	testkit.NoError(t, err)
	if more.Present != sum.Objects || more.Objects == 0 || more.Published.Version != 3 {
		t.Errorf("%+v, then %+v", sum, more)
	}
	back := objstore.NewMem(objstore.MemOptions{})
	if _, err := runCopy(t, to, back); err != nil {
		t.Fatal(err)
	}
	sameObjects(t, from, back)
	if mustRead(t, back) != mustRead(t, from) {
		t.Error("another state is published")
	}
}

// TestCopyInterrupted interrupts a copy at various requests. The target's published state stays
// complete, and the next copy finishes.
func TestCopyInterrupted(t *testing.T) {
	from, w := newArchive(t, objstore.MemOptions{})
	before := w.Publish().State.TreeSize
	for at := int64(0); ; at += 3 {
		end, died := int64(-1), false
		to := objstore.NewMem(objstore.MemOptions{Faults: func(q objstore.Request) objstore.Fault {
			if end >= 0 && q.N >= end {
				died = true
				return objstore.Fault{Kind: objstore.Refused}
			}
			return objstore.Fault{}
		}})
		end = at
		sum, err := runCopy(t, from, to)
		end = -1
		if !died {
			testkit.NoError(t, err)
			if at < 20 {
				t.Fatalf("only %d requests", at)
			}
			return
		}
		if err == nil && len(sum.Failed) == 0 {
			t.Fatalf("request %d failed without an error being reported", at)
		}
		if got := mustRead(t, to); got != 0 && got != before {
			t.Fatalf("request %d: published are %d entries", at, got)
		}
		if _, err := runCopy(t, from, to); err != nil {
			t.Fatalf("request %d: %v", at, err)
		}
		sameObjects(t, from, to)
	}
}

// TestCopyCorruptObject checks that a corrupt object is reported, the others are copied, and
// nothing that needs it is published.
func TestCopyCorruptObject(t *testing.T) {
	from, _ := newArchive(t, objstore.MemOptions{})
	var bad string
	for name := range contents(t, from) {
		if strings.HasPrefix(name, objstore.SegmentPrefix) {
			bad = name
		}
	}
	from.Tamper(bad, func(b []byte) []byte { b[len(b)/2] ^= 1; return b })
	to := newDirStore(t)
	sum, err := runCopy(t, from, to)
	testkit.NoError(t, err)
	if len(sum.Failed) != 1 || sum.Failed[0].Object != bad || !errors.As(sum.Failed[0].Err, new(*vfs.CorruptError)) || sum.Published.Version != 0 {
		t.Errorf("%+v", sum)
	}
	if got := mustRead(t, to); got != 0 {
		t.Errorf("%d entries are published", got)
	}
	// all but the corrupt object, latest and checkpoint
	if had, has := len(contents(t, from)), len(contents(t, to)); has != had-3 {
		t.Errorf("%d of %d objects are there", has, had)
	}
	testkit.NoError(t, from.Delete(context.Background(), bad))
	if _, err := runCopy(t, from, to); !errors.As(err, new(*vfs.CorruptError)) || !strings.Contains(err.Error(), bad) {
		t.Errorf("an object that is gone: %v", err)
	}
}

// TestCopyReadsBack checks that corruption is detected when the first read-back fails and the retry
// returns bad data.
func TestCopyReadsBack(t *testing.T) {
	from, _ := newArchive(t, objstore.MemOptions{})
	away := make(map[string]bool)
	to := objstore.NewMem(objstore.MemOptions{Faults: func(q objstore.Request) objstore.Fault {
		if q.Op != objstore.OpGet || !strings.HasPrefix(q.Key, objstore.SegmentPrefix) {
			return objstore.Fault{}
		}
		if !away[q.Key] {
			away[q.Key] = true
			return objstore.Fault{Kind: objstore.Overloaded}
		}
		return objstore.Fault{Kind: objstore.Flipped, At: 1000}
	}})
	sum, err := runCopy(t, from, to)
	testkit.NoError(t, err)
	if len(away) == 0 || len(sum.Failed) != len(away) || sum.Published.Version != 0 {
		t.Errorf("%d objects are corrupt: %+v", len(away), sum)
	}
}

// TestCopyObjectDeletedAfterListing checks that an object deleted after listing prevents publishing
// if it is needed, and is ignored otherwise.
func TestCopyObjectDeletedAfterListing(t *testing.T) {
	from, _ := newArchive(t, objstore.MemOptions{})
	names := slices.Sorted(maps.Keys(contents(t, from)))
	first := func(prefix string) string {
		return names[slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, prefix) })]
	}
	to, swept := newDirStore(t), first(objstore.ManifestPrefix) // the previous state's manifest
	sum, err := runCopy(t, vanishingStore{from, swept}, to)
	testkit.NoError(t, err)
	if len(sum.Failed) != 0 || sum.Published.Version != 2 || len(contents(t, to)) != len(names)-1 {
		t.Errorf("swept object: %+v", sum)
	}

	p, err := archive.Read(t.Context(), from)
	testkit.NoError(t, err)
	partialTile := objstore.TileName(archive.PartialTiles(p.State.TreeSize)[0])
	fullTile := objstore.TileName(merkle.Tile{Width: merkle.TileWidth})
	for _, needed := range []string{first(objstore.SegmentPrefix), partialTile, fullTile} {
		to := newDirStore(t)
		sum, err = runCopy(t, vanishingStore{from, needed}, to)
		testkit.NoError(t, err)
		isReported := len(sum.Failed) == 1 && sum.Failed[0].Object == needed && vfs.IsCorrupt(sum.Failed[0].Err)
		if !isReported || sum.Published.Version != 0 || mustRead(t, to) != 0 {
			t.Errorf("needed object %s: %+v", needed, sum)
		}
	}
}

// TestCopyKeepsTileThatSourceHasLost checks that a copy succeeds if an earlier one has saved the tile.
func TestCopyKeepsTileThatSourceHasLost(t *testing.T) {
	from, w := newArchive(t, objstore.MemOptions{})
	to := newDirStore(t)
	_, err := runCopy(t, from, to)
	testkit.NoError(t, err)
	w.Fill(10)
	size := w.Publish().State.TreeSize
	testkit.NoError(t, from.Delete(t.Context(), objstore.TileName(merkle.Tile{Width: merkle.TileWidth})))

	sum, err := runCopy(t, from, to)
	testkit.NoError(t, err)
	if len(sum.Failed) != 0 || sum.Published.TreeSize != size {
		t.Errorf("%+v", sum)
	}
}

// TestCopyOfLostLatest checks that the loss is reported, and that the other objects are still saved.
func TestCopyOfLostLatest(t *testing.T) {
	from, _ := newArchive(t, objstore.MemOptions{})
	earlier := newDirStore(t)
	_, err := runCopy(t, from, earlier)
	testkit.NoError(t, err)
	testkit.NoError(t, from.Delete(t.Context(), objstore.LatestName))

	to := newDirStore(t)
	sum, err := runCopy(t, from, to)
	testkit.NoError(t, err)
	isReported := len(sum.Failed) == 1 && sum.Failed[0].Object == objstore.LatestName && vfs.IsCorrupt(sum.Failed[0].Err)
	if !isReported || mustRead(t, to) != 0 {
		t.Errorf("%+v", sum)
	}
	// all but the checkpoint pointer
	if had, has := len(contents(t, from)), len(contents(t, to)); has != had-1 {
		t.Errorf("%d of %d objects are there", has, had)
	}

	if _, err := runCopy(t, from, earlier); !vfs.IsCorrupt(err) {
		t.Errorf("a target that has a publication: %v", err)
	}

	sum, err = runCopyWith(t, from, newDirStore(t), archive.CopyOptions{SegmentsOnly: true})
	if err != nil || len(sum.Failed) != 0 {
		t.Errorf("only the segments: %+v, %v", sum, err)
	}
}

// TestCopyDuringFirstPublication copies an archive before each write of its first publication.
func TestCopyDuringFirstPublication(t *testing.T) {
	from := objstore.NewMem(objstore.MemOptions{})
	source := &observedStore{Store: from}
	w := buckettest.New(t, source, buckettest.Options{})
	w.Fill(300)

	var written []string
	source.beforePut = func(key string) {
		if _, err := archive.ReadIdentity(t.Context(), from); errors.Is(err, objstore.ErrNotFound) {
			return // the store is no archive yet
		}
		written = append(written, key)
		sum, err := runCopy(t, from, newDirStore(t))
		if err != nil || len(sum.Failed) != 0 {
			t.Errorf("before %s: %+v, %v", key, sum, err)
		}
	}
	w.Publish()
	if !slices.Contains(written, objstore.LatestName) {
		t.Errorf("no copy ran between the manifest and latest: %q", written)
	}
}

// TestCopyOvertakenByFirstPublication completes the first publication after the copy has missed latest.
func TestCopyOvertakenByFirstPublication(t *testing.T) {
	from := objstore.NewMem(objstore.MemOptions{})
	w := buckettest.New(t, from, buckettest.Options{})
	w.Fill(300)
	w.Publish()
	for _, pointer := range []string{objstore.CheckpointName, objstore.LatestName} {
		testkit.NoError(t, from.Delete(t.Context(), pointer))
	}

	source := &observedStore{Store: from}
	source.beforeHead = func(key string) {
		if key == objstore.CheckpointName {
			w.Publish()
		}
	}
	sum, err := runCopy(t, source, newDirStore(t))
	if err != nil || len(sum.Failed) != 0 || sum.Published.Version != 1 {
		t.Errorf("%+v, %v", sum, err)
	}
}

// observedStore calls its hooks, if set, one at a time.
type observedStore struct {
	objstore.Store
	mu                    sync.Mutex
	beforePut, beforeHead func(key string)
}

func (s *observedStore) callHook(hook func(string), key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if hook != nil {
		hook(key)
	}
}

func (s *observedStore) Head(ctx context.Context, key string) (objstore.Object, error) {
	s.callHook(s.beforeHead, key)
	return s.Store.Head(ctx, key)
}

func (s *observedStore) Put(ctx context.Context, key string, body objstore.Body, o objstore.PutOptions) (objstore.Object, error) {
	s.callHook(s.beforePut, key)
	return s.Store.Put(ctx, key, body, o)
}

// vanishingStore lists an object that no longer exists.
type vanishingStore struct {
	objstore.Store
	name string
}

func (g vanishingStore) Head(ctx context.Context, key string) (objstore.Object, error) {
	if key == g.name {
		return objstore.Object{}, &objstore.Error{Op: "head", Key: key, Err: objstore.ErrNotFound}
	}
	return g.Store.Head(ctx, key)
}

// TestCopySegments checks that SegmentsOnly, for a cluster that lost its archive to another, copies
// the entries but no published state.
func TestCopySegments(t *testing.T) {
	from, _ := newArchive(t, objstore.MemOptions{})
	to := newDirStore(t)
	if _, err := runCopyWith(t, from, to, archive.CopyOptions{SegmentsOnly: true}); err != nil {
		t.Fatal(err)
	}
	want := 1 // ledger.json
	for name := range contents(t, from) {
		if strings.HasPrefix(name, objstore.SegmentPrefix) {
			want++
		}
	}
	if has := contents(t, to); len(has) != want || mustRead(t, to) != 0 {
		t.Errorf("%q", slices.Sorted(maps.Keys(has)))
	}
}

// TestCopyRejected checks that Copy does not overwrite a newer archive or another ledger's.
func TestCopyRejected(t *testing.T) {
	from, w := newArchive(t, objstore.MemOptions{})
	to := objstore.NewMem(objstore.MemOptions{})
	if _, err := runCopy(t, from, to); err != nil {
		t.Fatal(err)
	}
	w.Fill(10)
	w.Publish()
	was := contents(t, from)
	if _, err := runCopy(t, to, from); !errors.Is(err, archive.ErrBehind) {
		t.Errorf("source and target swapped: %v", err)
	}
	if _, err := runCopy(t, newClaimedStore(t, objstore.MemOptions{}), from); !errors.As(err, new(*archive.ForeignError)) {
		t.Errorf("another ledger's: %v", err)
	}
	if _, err := runCopy(t, objstore.NewMem(objstore.MemOptions{}), from); !errors.Is(err, objstore.ErrNotFound) {
		t.Errorf("an empty store: %v", err)
	}
	if !maps.Equal(was, contents(t, from)) {
		t.Error("it was changed")
	}
}

func TestCopySegmentsIntoPublishedArchive(t *testing.T) {
	from, _ := newArchive(t, objstore.MemOptions{})
	to := newDirStore(t)
	_, err := runCopy(t, from, to)
	testkit.NoError(t, err)
	for name := range contents(t, to) {
		if strings.HasPrefix(name, objstore.SegmentPrefix) {
			testkit.NoError(t, to.Delete(t.Context(), name))
		}
	}
	_, err = runCopyWith(t, from, to, archive.CopyOptions{SegmentsOnly: true})
	testkit.NoError(t, err)
	sameObjects(t, from, to)
}

// TestCopyOmitsALaterPublication publishes between the copy's read of latest and its listing.
func TestCopyOmitsALaterPublication(t *testing.T) {
	from, w := newArchive(t, objstore.MemOptions{})
	to := &observedStore{Store: newDirStore(t)}
	var later *archive.Published
	to.beforePut = func(string) { // The first object is the target's identity.
		if later == nil {
			w.Fill(10)
			later = w.Publish()
		}
	}

	sum, err := runCopy(t, from, to)
	testkit.NoError(t, err)
	if len(sum.Failed) != 0 || sum.Published.Version == 0 || sum.Published.TreeSize >= later.State.TreeSize {
		t.Fatalf("%+v", sum)
	}
	for _, name := range []string{later.Name, objstore.CheckpointNameAt(later.State.TreeSize)} {
		if _, err := to.Head(t.Context(), name); !errors.Is(err, objstore.ErrNotFound) {
			t.Errorf("%s: got %v, want it left out", name, err)
		}
	}
}
