package fsck

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/readonly/buckettest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A nightlyStore runs incremental checks of itself, and records their reads.
type nightlyStore struct {
	objstore.Store
	t    *testing.T
	disk *vfs.Mem

	mu      sync.Mutex
	bytes   int               // read by the last run
	wasRead map[string][]bool // for each byte of the objects that a test watches
}

func newNightlyStore(t *testing.T) *nightlyStore {
	return &nightlyStore{Store: objstore.NewMem(objstore.MemOptions{}), t: t, disk: vfs.NewMem(), wasRead: map[string][]bool{}}
}

func (s *nightlyStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	r, err := s.Store.Get(ctx, key, off, n)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bytes += int(r.Length)
	if marks := s.wasRead[key]; marks != nil {
		copy(marks[off:], slices.Repeat([]bool{true}, int(r.Length)))
	}
	return r, nil
}

func (s *nightlyStore) List(ctx context.Context, prefix, after string, limit int) (objstore.Page, error) {
	if prefix == "" || strings.HasPrefix(prefix, objstore.TilePrefix) {
		s.t.Errorf("the listing of %q includes tiles", prefix)
	}
	return s.Store.List(ctx, prefix, after, limit)
}

func (s *nightlyStore) run() *Report {
	s.t.Helper()
	s.bytes = 0
	last, err := LoadState(s.disk, "state")
	testkit.NoError(s.t, err)
	r, next, err := CheckIncrementally(s.t.Context(), BucketOptions{Store: s}, last)
	testkit.NoError(s.t, err)
	if next != nil {
		s.save(next)
	}
	return r
}

func (s *nightlyStore) save(state *State) {
	s.t.Helper()
	data, err := state.Encode()
	testkit.NoError(s.t, err)
	testkit.NoError(s.t, vfs.WriteFileAtomic(s.disk, ".", "state", data))
}

func (s *nightlyStore) runClean() *Report {
	s.t.Helper()
	r := s.run()
	if !r.Clean {
		s.t.Fatalf("it is not clean:%s", r.text())
	}
	return r
}

func (s *nightlyStore) replaceAll(objects map[string][]byte) {
	for name := range dump(s.t, s.Store) {
		drop(s.t, s.Store, name)
	}
	copyTo(s.t, s.Store, objects)
}

func TestRotationReadsEveryByteInSmallShares(t *testing.T) {
	for _, segments := range []int{1, 48} {
		s := newNightlyStore(t)
		w := buckettest.New(t, s.Store, buckettest.Options{})
		for range segments {
			w.Fill(72_000 / segments) // three levels of tiles
			w.Publish()
		}
		s.runClean()
		total, most := 0, 0
		for name, data := range dump(t, s.Store) {
			s.wasRead[name] = make([]bool, len(data))
			total += len(data)
		}
		var reported int64
		var last *Coverage
		for range shareCount {
			last = s.runClean().Incremental
			reported += last.OldBytesRead
			most = max(most, s.bytes)
		}
		t.Logf("%d segments: a run reads up to %d of %d bytes", segments, most, total)
		if most > total/50 || reported != last.OldBytes {
			t.Errorf("want at most 2%% per run; the rotation reports %d of %d bytes", reported, last.OldBytes)
		}
		for name, marks := range s.wasRead {
			if at := slices.Index(marks, false); at >= 0 {
				t.Errorf("byte %d of %s was not read", at, name)
			}
		}
	}
}

func TestIncrementalCheckFollowsGrowthAndCompaction(t *testing.T) {
	s := newNightlyStore(t)
	w := buckettest.New(t, s.Store, buckettest.Options{})
	var size uint64
	for night := range 7 {
		if night%3 == 2 {
			w.Compact()
		}
		w.Fill(300)
		p := w.Publish()
		r := s.runClean()
		wantRead := p.Checkpoint.Size - size
		if night%3 == 2 {
			wantRead = p.Checkpoint.Size
		}
		if r.Incremental.SinceSize != size || r.Checked.Entries != wantRead || r.Root != p.Checkpoint.Root.String() {
			t.Errorf("night %d: %+v, %+v; want %d entries read", night, r, r.Incremental, wantRead)
		}
		size = p.Checkpoint.Size
	}
}

func TestIncrementalCheckFindsCorruption(t *testing.T) {
	b := makeBucket(t, objstore.NewMem(objstore.MemOptions{}), 1)
	whole := dump(t, b.store)
	for name, data := range whole {
		corrupt := bytes.Clone(data)
		corrupt[len(data)-9] ^= 0x80
		if strings.HasPrefix(name, objstore.CheckpointName) {
			corrupt = reroot(data)
		}
		s := newNightlyStore(t)
		s.replaceAll(b.was)
		s.runClean()
		s.replaceAll(whole)
		put(t, s.Store, name, corrupt)
		runs := 1
		if bytes.Equal(b.was[name], data) {
			runs = shareCount
		}
		for range runs - 1 {
			if !s.run().Clean {
				break // The next run must repeat the finding.
			}
		}
		if s.run().Damaged == 0 {
			t.Errorf("%d runs miss the corruption of %s", runs, name)
		}
		put(t, s.Store, name, data)
		s.runClean()
	}
}

func TestIncrementalCheckFindsLossesImmediately(t *testing.T) {
	s := newNightlyStore(t)
	b := makeBucket(t, s.Store, 1)
	s.runClean()
	want := func(kind string) {
		t.Helper()
		r := s.run()
		if r.Clean || !slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Kind == kind }) {
			t.Errorf("no finding is of the kind %s:%s", kind, r.text())
		}
	}
	drop(t, s.Store, b.State.Segments[0].Object.Name)
	want(KindSegmentMissing)
	s.replaceAll(b.was)
	want(KindHistory)
	s.replaceAll(map[string][]byte{objstore.LedgerName: b.was[objstore.LedgerName]})
	want(KindHistory)
	s.replaceAll(nil)
	fork := buckettest.New(t, s.Store, buckettest.Options{ClusterSeed: 1})
	fork.Fill(1000)
	fork.Publish()
	want(KindHistory)
}

// The newest segment has no record yet, so only the ledger tree shows that it was replaced.
func TestIncrementalCheckComparesSegmentsWithTree(t *testing.T) {
	s := newNightlyStore(t)
	b := makeBucket(t, s.Store, 1)
	other := makeBucket(t, objstore.NewMem(objstore.MemOptions{}), 2)
	foreign := other.State.Segments[2]
	put(t, s.Store, foreign.Object.Name, dump(t, other.store)[foreign.Object.Name])
	b.State.Segments[2] = foreign
	republish(t, s.Store, b.State, b)
	r := s.run()
	if !strings.Contains(r.text(), "not those of the ledger tree") {
		t.Errorf("findings:%s", r.text())
	}
}

func TestTileTreeDropsTiles(t *testing.T) {
	b := makeBucket(t, objstore.NewMem(objstore.MemOptions{}), 1)
	c := newBucketChecker(t.Context(), BucketOptions{Store: b.store})
	c.state = b.State
	tree := openTileTree(c)
	tree.kept = 1
	for _, index := range []uint64{0, 1, 0} {
		if n := len(tree.read(0, index)); n != merkle.TileWidth || len(tree.full) != 1 {
			t.Errorf("tile %d has %d hashes, and %d tiles are kept", index, n, len(tree.full))
		}
	}
}

func TestUnusableStateFile(t *testing.T) {
	s := newNightlyStore(t)
	makeBucket(t, s.Store, 1)
	s.save(&State{Archive: "another", Runs: 3, Size: 5})
	saved, err := vfs.ReadFile(s.disk, "state", maxStateBytes)
	testkit.NoError(t, err)
	if r := s.runClean(); r.Notices != 1 || r.Checked.Entries != r.Entries {
		t.Errorf("with another archive's state: %+v", r)
	}
	for i := 1; i < len(saved); i++ {
		flipped := bytes.Clone(saved)
		flipped[i] ^= 1
		for _, data := range [][]byte{flipped, saved[:i]} {
			testkit.NoError(t, vfs.WriteFileAtomic(s.disk, ".", "state", data))
			if _, err := LoadState(s.disk, "state"); err == nil {
				t.Fatalf("corruption at byte %d is accepted", i)
			}
		}
	}
}
