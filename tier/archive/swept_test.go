package archive_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/readonly/buckettest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

func TestCheckSwept(t *testing.T) {
	w := buckettest.New(t, objstore.NewMem(objstore.MemOptions{}), buckettest.Options{})
	w.Fill(20)
	first := w.Publish()
	now := w.PublishAndSweep()

	for name, want := range map[string]bool{
		first.Name:                          true,
		first.State.Segments[0].Object.Name: true,
		objstore.TileName(archive.PartialTiles(first.State.TreeSize)[0]): true,
		archive.WindowPart{}.Name():                                      true,

		now.Name:                          false,
		now.State.Segments[0].Object.Name: false,
		objstore.SegmentName(0, now.State.TreeSize, merkle.Hash{}):     false,
		objstore.TileName(archive.PartialTiles(now.State.TreeSize)[0]): false,
		objstore.TileName(merkle.Tile{Index: 1, Width: 1}):             false,
		objstore.TileName(merkle.Tile{Width: merkle.TileWidth}):        false,
		objstore.CheckpointNameAt(first.State.TreeSize):                false,
	} {
		err := archive.CheckSwept(t.Context(), vanishingStore{w.Store, name}, name)
		if errors.Is(err, objstore.ErrSwept) != want || (err != nil) != want {
			t.Errorf("%s is missing: %v", name, err)
		}
	}

	w.Fill(20)
	w.Publish()
	if archive.CheckSwept(t.Context(), w.Store, now.Name) != nil {
		t.Error("a superseded manifest that still exists counts as swept")
	}
}

func TestReadContinuesAfterSweep(t *testing.T) {
	buckettest.SweepAtEveryRead(t, func(t *testing.T, s objstore.Store, _ *archive.Published) {
		_, err := archive.Read(t.Context(), s)
		testkit.NoError(t, err)
	})
}

func TestFollowGivesUpWithoutCallingTheArchiveCorrupt(t *testing.T) {
	w := buckettest.New(t, objstore.NewMem(objstore.MemOptions{}), buckettest.Options{})
	w.Fill(20)
	w.Publish()

	err := archive.Follow(t.Context(), w.Store, func() error {
		latest, err := archive.ReadLatest(t.Context(), w.Store)
		testkit.NoError(t, err)
		w.PublishAndSweep()
		_, err = archive.ReadVersion(t.Context(), w.Store, latest)
		return err
	})
	if !errors.Is(err, objstore.ErrSwept) || vfs.IsCorrupt(err) {
		t.Error(err)
	}
}

func TestCopyContinuesAfterSweep(t *testing.T) {
	buckettest.SweepAtEveryRead(t, func(t *testing.T, from objstore.Store, _ *archive.Published) {
		to := objstore.NewMem(objstore.MemOptions{})
		sum, err := runCopy(t, from, to)
		testkit.NoError(t, err)
		p, err := archive.Read(t.Context(), to)
		testkit.NoError(t, err)

		copied := contents(t, to)
		needed := []string{p.Name}
		for _, g := range p.State.Segments {
			needed = append(needed, g.Object.Name)
		}
		for _, tile := range archive.PartialTiles(p.State.TreeSize) {
			needed = append(needed, objstore.TileName(tile))
		}
		for _, name := range needed {
			if _, ok := copied[name]; !ok {
				t.Errorf("the copy lacks %s: %+v", name, sum)
			}
		}
	})
}

func TestCopyOfSegmentsContinuesAfterSweep(t *testing.T) {
	buckettest.SweepAtEveryRead(t, func(t *testing.T, from objstore.Store, first *archive.Published) {
		to := objstore.NewMem(objstore.MemOptions{})
		_, err := runCopyWith(t, from, to, archive.CopyOptions{SegmentsOnly: true})
		testkit.NoError(t, err)

		hasEntry := make([]bool, first.State.TreeSize)
		for name := range contents(t, to) {
			if g, err := objstore.ParseSegmentName(name); err == nil {
				for seq := g.FirstSeq; seq <= min(g.LastSeq, first.State.TreeSize-1); seq++ {
					hasEntry[seq] = true
				}
			}
		}
		if seq := slices.Index(hasEntry, false); seq >= 0 {
			t.Errorf("the copy lacks entry %d", seq)
		}
	})
}

// A hookedStore calls a function before each Get, which may fail it.
type hookedStore struct {
	objstore.Store
	beforeGet func(key string) error
}

func (s hookedStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	if err := s.beforeGet(key); err != nil {
		return nil, err
	}
	return s.Store.Get(ctx, key, off, n)
}

// A swept segment is not lost just because the manifest that replaces it cannot be read.
func TestSweptSegmentWithoutTheNewerManifest(t *testing.T) {
	w := buckettest.New(t, objstore.NewMem(objstore.MemOptions{}), buckettest.Options{})
	w.Fill(20)
	missing := &vfs.CorruptError{File: w.Store.Name() + "/" + w.Publish().State.Segments[0].Object.Name}
	denied := errors.New("access denied")

	for want, interfere := range map[error]func() error{
		denied:            func() error { return denied },
		objstore.ErrSwept: func() error { w.PublishAndSweep(); return nil },
	} {
		newer := w.PublishAndSweep()
		s := hookedStore{w.Store, func(key string) error {
			if key == newer.Name {
				return interfere()
			}
			return nil
		}}
		if err := archive.ExplainSwept(t.Context(), s, missing); !errors.Is(err, want) || vfs.IsCorrupt(err) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}
