package objstore_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// fakeArchive models an archive by its object names and tracks which must be kept.
type fakeArchive struct {
	store       *objstore.Mem
	now         time.Time
	lock        bool // all objects are locked
	size        uint64
	made        []publishedState
	full        map[string]bool // complete tiles
	checkpoints map[string]bool // checkpoints
}

// publishedState is a manifest, the tiles at the right edge of its tree, and when it was
// superseded.
type publishedState struct {
	name  string
	size  uint64
	edge  []string
	until time.Time // zero for the newest
}

func newFakeArchive() *fakeArchive {
	s := &fakeArchive{now: time.Unix(1e9, 0), full: map[string]bool{}, checkpoints: map[string]bool{}}
	s.store = objstore.NewMem(objstore.MemOptions{Now: func() time.Time { return s.now }, Retention: time.Hour * 1000})
	return s
}

func (s *fakeArchive) put(key string) error {
	_, err := s.store.Put(context.Background(), key, objstore.BytesBody([]byte(key)), objstore.PutOptions{Sealed: s.lock})
	if errors.Is(err, objstore.ErrExists) {
		return nil
	}
	return err
}

// publish publishes a manifest. Two of the same size come from leaders at different stages of
// compaction.
func (s *fakeArchive) publish(size uint64, which byte) error {
	g := publishedState{name: objstore.ManifestName(size, merkle.Hash{which}), size: size}
	if slices.ContainsFunc(s.made, func(o publishedState) bool { return o.name == g.name }) {
		return nil // a superseded manifest is never published again
	}
	for level, n := 0, size; n > 0; level, n = level+1, n>>merkle.TileHeight {
		t := merkle.Tile{Level: level, Index: n / merkle.TileWidth, Width: merkle.TileWidth}
		if t.Index > 0 {
			t.Index--
			s.full[objstore.TileName(t)] = true
			t.Index++
		}
		if t.Width = int(n % merkle.TileWidth); t.Width > 0 {
			g.edge = append(g.edge, objstore.TileName(t))
		}
	}
	end := objstore.CheckpointNameAt(size)
	s.checkpoints[end] = true
	for _, key := range slices.Concat(g.edge, keysIn(s.full), []string{end, g.name}) {
		if err := s.put(key); err != nil {
			return err
		}
	}
	if n := len(s.made); n > 0 {
		s.made[n-1].until = s.now
	}
	s.made, s.size = append(s.made, g), size
	return nil
}

func keysIn(set map[string]bool) (keys []string) {
	for k := range set {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}

// mustHave returns the keys that must not have been deleted yet.
func (s *fakeArchive) mustHave(age time.Duration) map[string]bool {
	keys := map[string]bool{}
	for _, set := range []map[string]bool{s.full, s.checkpoints} {
		for k := range set {
			keys[k] = true
		}
	}
	for _, g := range s.made {
		for _, k := range g.edge {
			if !s.isFull(k) {
				keys[k] = true
			}
		}
		if g.until.IsZero() || s.now.Sub(g.until) < age {
			keys[g.name] = true
			for _, k := range g.edge {
				keys[k] = true
			}
		}
	}
	return keys
}

// isFull reports whether the named tile is full in the newest state.
func (s *fakeArchive) isFull(name string) bool {
	t, err := objstore.ParseTileName(name)
	return err == nil && merkle.TileWidthAt(t.Level, t.Index, s.size) == merkle.TileWidth
}

// TestSweepManifests checks, for any order of publishing and sweeping, that the newest state is
// complete, as is each earlier one for an hour after it is superseded, and that no partial tile is
// deleted before its full tile exists. Eventually no older manifests or superseded partial tiles
// remain.
func TestSweepManifests(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		s := newFakeArchive()
		sweep := func() map[string]bool {
			var at objstore.SweepCursor
			for done := false; !done; {
				found, err := objstore.Sweep(context.Background(), s.store, objstore.SweepOptions{Published: s.size, Pages: 1,
					Keep: func(string) bool { return true }, Age: time.Hour}, &at)
				if err != nil {
					r.Fatal(err)
				}
				done = found.Done
			}
			left := map[string]bool{}
			for _, k := range keysOf(t, s.store) {
				left[k] = true
			}
			return left
		}
		for range rapid.IntRange(1, 25).Draw(r, "publications") {
			grow := rapid.OneOf(rapid.Just(uint64(0)), rapid.Uint64Range(1, 9), rapid.Uint64Range(1, 400),
				rapid.SampledFrom([]uint64{256, 65536, 65535, 1 << 24}), rapid.Uint64Range(1, 1<<26)).Draw(r, "entries")
			if err := s.publish(max(1, s.size+grow), rapid.Byte().Draw(r, "hash")); err != nil {
				r.Fatal(err)
			}
			s.now = s.now.Add(time.Duration(rapid.SampledFrom([]int{1, 7, 30, 61, 300}).Draw(r, "minutes")) * time.Minute)
			if rapid.Bool().Draw(r, "sweep") {
				left := sweep()
				for k := range s.mustHave(time.Hour) {
					if !left[k] {
						r.Fatalf("%s is gone", k)
					}
				}
			}
		}
		last := s.made[len(s.made)-1]
		s.now = s.now.Add(2 * time.Hour)
		for k := range sweep() {
			g, err := objstore.ParseManifestName(k)
			if err == nil && g.TreeSize < last.size {
				r.Fatalf("%s is left", k)
			}
			if tile, err := objstore.ParseTileName(k); err == nil && tile.Width < merkle.TileWidth && s.isFull(k) {
				r.Fatalf("%s is left", k)
			}
		}
	})
}

// TestSweepLockedManifests checks that manifests under retention are kept with their tiles, are not
// each tried by every sweep, and are deleted when retention ends.
func TestSweepLockedManifests(t *testing.T) {
	s := newFakeArchive()
	s.lock = true
	for size := uint64(1); size <= 100; size++ {
		if err := s.publish(size, 0); err != nil {
			t.Fatal(err)
		}
		s.now = s.now.Add(time.Minute)
	}
	s.now = s.now.Add(2 * time.Hour)
	before, deletes := keysOf(t, s.store), s.store.Count(objstore.OpDelete)
	opts := objstore.SweepOptions{Published: 100, Keep: func(string) bool { return true }}
	r := sweepAll(t, s.store, opts)
	if got := keysOf(t, s.store); r.Deleted != 0 || r.Locked == 0 || !slices.Equal(got, before) {
		t.Fatalf("%+v, %d of %d objects are left", r, len(got), len(before))
	}
	if n := s.store.Count(objstore.OpDelete) - deletes; n > 50 {
		t.Fatalf("%d deletes were tried", n)
	}
	s.now = s.now.Add(1000 * time.Hour)
	if r = sweepAll(t, s.store, opts); r.Deleted != 99 || r.Locked != 0 {
		t.Fatalf("%+v", r)
	}
	// checkpoints, the newest manifest, and partial tiles with no full tile
	if got := keysOf(t, s.store); len(got) != 100+1+100 {
		t.Fatalf("%q", got)
	}
}

// TestSweepWithoutPublishedSize checks that no manifests are deleted if the published size is
// unknown.
func TestSweepWithoutPublishedSize(t *testing.T) {
	s := newFakeArchive()
	for size := uint64(1); size < 9; size++ {
		if err := s.publish(size, 0); err != nil {
			t.Fatal(err)
		}
	}
	s.now = s.now.Add(1000 * time.Hour)
	before := keysOf(t, s.store)
	if r := sweepAll(t, s.store, objstore.SweepOptions{Keep: func(string) bool { return true }}); r.Deleted != 0 {
		t.Fatalf("%+v", r)
	}
	// Manifests larger than the published size are also kept, since they may be about to be
	// published.
	if r := sweepAll(t, s.store, objstore.SweepOptions{Published: 4, Keep: func(string) bool { return true }}); r.Deleted != 3 {
		t.Fatalf("%+v", r)
	}
	if got := keysOf(t, s.store); len(before)-len(got) != 3 {
		t.Fatalf("%q", got)
	}
}
