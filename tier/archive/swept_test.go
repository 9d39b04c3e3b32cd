package archive_test

import (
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

func TestIsSwept(t *testing.T) {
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
		if got := archive.IsSwept(t.Context(), vanishingStore{w.Store, name}, name); got != want {
			t.Errorf("%s is missing; swept: %t", name, got)
		}
	}

	w.Fill(20)
	w.Publish()
	if archive.IsSwept(t.Context(), w.Store, now.Name) {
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
	if !errors.Is(err, archive.ErrSwept) || vfs.IsCorrupt(err) {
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
