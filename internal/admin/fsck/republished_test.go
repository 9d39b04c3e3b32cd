package fsck

import (
	"context"
	"slices"
	"testing"
	"time"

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

// A pausedStore leaves out the updates of some pointers, like a publisher that has yet to make them.
type pausedStore struct {
	objstore.Store
	pointers []string
}

func (s *pausedStore) Replace(ctx context.Context, key string, body objstore.Body, etag string, o objstore.PutOptions) (objstore.Object, error) {
	if slices.Contains(s.pointers, key) {
		return s.Head(ctx, key)
	}
	return s.Store.Replace(ctx, key, body, etag, o)
}

// A pointer lags during each publication. It is stale only if that lasts, or if it was written last.
func TestLaggingPointers(t *testing.T) {
	for name, tc := range map[string]struct {
		pointers   []string
		age        time.Duration
		isRestored bool
		isClean    bool
	}{
		"before latest":         {pointers: []string{objstore.LatestName, objstore.CheckpointName}, isClean: true},
		"before the checkpoint": {pointers: []string{objstore.CheckpointName}, isClean: true},
		"interrupted":           {pointers: []string{objstore.LatestName, objstore.CheckpointName}, age: time.Hour},
		"interrupted later":     {pointers: []string{objstore.CheckpointName}, age: time.Hour},
		"restored":              {pointers: []string{objstore.LatestName, objstore.CheckpointName}, isRestored: true},
	} {
		t.Run(name, func(t *testing.T) {
			now := time.Now().Add(-tc.age)
			s := &pausedStore{Store: objstore.NewMem(objstore.MemOptions{Now: func() time.Time { return now }})}
			w := buckettest.New(t, s, buckettest.Options{})
			w.Fill(20)
			w.Publish()
			s.pointers = tc.pointers
			w.Fill(20)
			w.Publish()
			if tc.isRestored {
				now = now.Add(time.Second)
				put(t, s, objstore.LatestName, dump(t, s)[objstore.LatestName])
			}

			if r := checkStore(t, s); r.Clean != tc.isClean {
				t.Errorf("the source:%s", r.text())
			}

			// The copy gets its pointers last, and is checked long after. It completes a publication
			// whose latest has moved.
			copied := objstore.NewMem(objstore.MemOptions{})
			_, err := archive.Copy(t.Context(), s, copied, archive.CopyOptions{})
			testkit.NoError(t, err)
			if r := checkStore(t, copied); r.Clean != (tc.isClean || len(tc.pointers) == 1) {
				t.Errorf("the copy:%s", r.text())
			}
		})
	}
}
