package fsck

import (
	"context"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/readonly/buckettest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A finishingStore calls finish before the read that follows its remaining ones.
type finishingStore struct {
	objstore.Store
	finish func()

	mu        sync.Mutex
	remaining int
}

func (s *finishingStore) countRead() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.remaining == 0 {
		s.finish()
	}
	s.remaining--
}

func (s *finishingStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	s.countRead()
	return s.Store.Get(ctx, key, off, n)
}

func (s *finishingStore) Head(ctx context.Context, key string) (objstore.Object, error) {
	s.countRead()
	return s.Store.Head(ctx, key)
}

func TestFirstPublication(t *testing.T) {
	w := buckettest.New(t, objstore.NewMem(objstore.MemOptions{}), buckettest.Options{})
	w.Fill(300)
	p := w.Publish()
	whole := dump(t, w.Store)

	// without returns the archive as it was written age ago, but without some objects.
	without := func(age time.Duration, names ...string) objstore.Store {
		s := objstore.NewMem(objstore.MemOptions{Now: func() time.Time { return time.Now().Add(-age) }})
		for _, name := range slices.Sorted(maps.Keys(whole)) {
			if !slices.Contains(names, name) {
				put(t, s, name, whole[name])
			}
		}
		return s
	}

	// The publication pauses before each of its last steps, and finishes before each read of the check.
	steps := []string{objstore.CheckpointNameAt(p.State.TreeSize), p.Name, objstore.LatestName, objstore.CheckpointName}
	for i := range steps {
		for _, isIncremental := range []bool{false, true} {
			for reads, hasFinished := 0, true; hasFinished; reads++ {
				hasFinished = false
				s := &finishingStore{Store: without(0, steps[i:]...), remaining: reads}
				s.finish = func() {
					for _, name := range steps[i:] {
						put(t, s.Store, name, whole[name])
					}
					hasFinished = true
				}

				var r *Report
				var err error
				if isIncremental {
					r, _, err = CheckIncrementally(t.Context(), BucketOptions{Store: s}, new(State))
				} else {
					r, err = CheckBucket(t.Context(), BucketOptions{Store: s})
				}
				testkit.NoError(t, err)
				if !r.Clean {
					t.Errorf("%s is written after %d reads:%s", steps[i], reads, r.text())
					break
				}
			}
		}
	}

	segment := p.State.Segments[0].Object.Name
	for _, tc := range []struct {
		age        time.Duration
		missing    []string
		kind, lost string
	}{
		{0, []string{objstore.LatestName}, KindPointer, objstore.LatestName},
		{0, []string{objstore.CheckpointName, segment}, KindSegmentMissing, segment},
		{0, []string{objstore.LatestName, objstore.CheckpointName, segment}, KindSegmentMissing, segment},
		{time.Hour, []string{objstore.LatestName, objstore.CheckpointName}, KindPointer, objstore.LatestName},
		{time.Hour, []string{objstore.CheckpointName}, KindCheckpoint, objstore.CheckpointName},
	} {
		if r := checkStore(t, without(tc.age, tc.missing...)); !r.has(Damage, tc.kind, tc.lost) {
			t.Errorf("%v after the publication, without %q:%s", tc.age, tc.missing, r.text())
		}
	}
}
