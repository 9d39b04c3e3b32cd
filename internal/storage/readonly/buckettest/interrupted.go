package buckettest

import (
	"context"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// An interruptedStore calls a function before one of its reads. No other read overlaps with that function.
type interruptedStore struct {
	objstore.Store
	interrupt func()

	mu        sync.Mutex
	remaining int // the reads before the interruption
}

func (s *interruptedStore) countRead() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.remaining == 0 {
		s.interrupt()
	}
	s.remaining--
}

func (s *interruptedStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	s.countRead()
	return s.Store.Get(ctx, key, off, n)
}

func (s *interruptedStore) Head(ctx context.Context, key string) (objstore.Object, error) {
	s.countRead()
	return s.Store.Head(ctx, key)
}

func (s *interruptedStore) List(ctx context.Context, prefix, after string, limit int) (objstore.Page, error) {
	s.countRead()
	return s.Store.List(ctx, prefix, after, limit)
}

// SweepAtEveryRead calls read once for each request that it makes to an archive of two publications. Each call
// gets a new archive, whose ledger runs Writer.PublishAndSweep just before that request. first is the newest
// publication when the call begins.
func SweepAtEveryRead(t *testing.T, read func(t *testing.T, s objstore.Store, first *archive.Published)) {
	for reads, wasSwept := 0, true; wasSwept && !t.Failed(); reads++ {
		t.Run("", func(t *testing.T) {
			w := New(t, objstore.NewMem(objstore.MemOptions{}), Options{})
			w.Fill(20)
			w.Publish()
			w.Fill(20)
			first := w.Publish()

			wasSwept = false
			sweep := func() {
				w.PublishAndSweep()
				wasSwept = true
			}
			read(t, &interruptedStore{Store: w.Store, interrupt: sweep, remaining: reads}, first)
			if reads == 0 && !wasSwept {
				t.Fatal("the archive was not read")
			}
		})
	}
}
