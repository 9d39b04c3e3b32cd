package fsck

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/readonly/buckettest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestSweepAtAnyMomentIsNoDamage(t *testing.T) {
	buckettest.SweepAtEveryRead(t, func(t *testing.T, s objstore.Store, first *archive.Published) {
		r, err := CheckBucket(t.Context(), BucketOptions{Store: s})
		testkit.NoError(t, err)
		if !r.Clean || r.Entries < first.State.TreeSize || r.Root == "" {
			t.Errorf("%d entries with the root %q:%s", r.Entries, r.Root, r.text())
		}
	})
}

func TestSweepAtAnyMomentOfAnIncrementalCheck(t *testing.T) {
	buckettest.SweepAtEveryRead(t, func(t *testing.T, s objstore.Store, first *archive.Published) {
		r, _, err := CheckIncrementally(t.Context(), BucketOptions{Store: s}, new(State))
		testkit.NoError(t, err)
		if !r.Clean || r.Entries < first.State.TreeSize || r.Root == "" {
			t.Errorf("%d entries with the root %q:%s", r.Entries, r.Root, r.text())
		}
	})
}

// A publication during the check excuses no object that the archive still needs.
func TestLossDuringSweepIsDamage(t *testing.T) {
	w := buckettest.New(t, objstore.NewMem(objstore.MemOptions{}), buckettest.Options{})
	w.Fill(20)
	first := w.Publish()
	tile := objstore.TileName(archive.PartialTiles(first.State.TreeSize)[0])

	r := checkStore(t, &hookedStore{Store: w.Store, do: func() {
		w.Fill(20) // The tile does not become full.
		w.Publish()
		drop(t, w.Store, tile)
	}})
	if !r.has(Damage, KindTile, tile) {
		t.Error(r.text())
	}
}
