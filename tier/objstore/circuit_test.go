package objstore_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// multiObjectStore holds 64 KiB objects and lets a test intercept each Get.
type multiObjectStore struct {
	*objstore.Mem
	intercept func(ctx context.Context, key string) error

	mu   sync.Mutex
	gets int // guarded by mu
}

func (s *multiObjectStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	s.mu.Lock()
	s.gets++
	s.mu.Unlock()
	if err := s.intercept(ctx, key); err != nil {
		return nil, err
	}
	return s.Mem.Get(ctx, key, off, n)
}

const testObjectBytes = 64 << 10

// newMultiObjectStore creates a store with n objects and opens them.
func newMultiObjectStore(t *testing.T, n int, opts objstore.RangesOptions, intercept func(context.Context, string) error,
) (*multiObjectStore, *objstore.Ranges, []*objstore.Cold) {
	t.Helper()
	s := &multiObjectStore{Mem: objstore.NewMem(objstore.MemOptions{}), intercept: intercept}
	opts.HedgeShare, opts.AheadBytes = -1, -1
	r := objstore.NewRanges(s, opts)
	data := make([]byte, testObjectBytes)
	var cold []*objstore.Cold
	for i := range n {
		o := objstore.SealedObject{Name: fmt.Sprintf("segments/%d", i), Bytes: testObjectBytes, SHA256: sha256.Sum256(data),
			MetaOffset: testObjectBytes}
		if _, err := s.Put(t.Context(), o.Name, objstore.BytesBody(data), objstore.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		c, err := r.Open(o, nil)
		if err != nil {
			t.Fatal(err)
		}
		cold = append(cold, c)
	}
	return s, r, cold
}

// TestFailingObjects checks that objects that keep failing are not requested on every read and do
// not affect reads of a healthy object.
func TestFailingObjects(t *testing.T) {
	for name, x := range map[string]struct {
		failing int
		bend    func(ctx context.Context) error
	}{
		"rejected":        {9, func(context.Context) error { return &objstore.Error{Op: "get", Err: objstore.ErrAccessDenied} }},
		"unreadable file": {9, func(context.Context) error { return &objstore.Error{Op: "get", Err: syscall.EIO} }},
		"overloaded":      {4, func(context.Context) error { return overloaded() }},
		"stalled":         {4, func(ctx context.Context) error { return after(ctx, time.Hour) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				healthy := fmt.Sprintf("segments/%d", x.failing)
				s, r, cold := newMultiObjectStore(t, x.failing+1, objstore.RangesOptions{}, func(ctx context.Context, key string) error {
					if key == healthy {
						return nil
					}
					return x.bend(ctx)
				})
				defer r.Close()
				var wg sync.WaitGroup
				for range 60 {
					for range 10 {
						for _, c := range cold[:x.failing] {
							wg.Go(func() {
								if _, err := c.ReadAt(make([]byte, 100), 0); !errors.Is(err, objstore.ErrUnavailable) {
									t.Error(err)
								}
							})
						}
						time.Sleep(100 * time.Millisecond)
					}
					if _, err := cold[x.failing].ReadAt(make([]byte, 100), 0); err != nil {
						t.Errorf("healthy object: %v", err)
					}
				}
				wg.Wait()
				synctest.Wait() // wait for abandoned requests
				if r.Failing() == nil {
					t.Error("Failing returned nil while some objects fail")
				}
				if s.gets > 60+x.failing*40 {
					t.Errorf("%d requests in a minute, of which 60 were for the healthy object", s.gets)
				}
			})
		})
	}
}

// TestStoreCircuitBreaker checks that failures on a few objects open the store's breaker, so that
// the rest are not requested.
func TestStoreCircuitBreaker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r, cold := newMultiObjectStore(t, 100, objstore.RangesOptions{Attempts: 1}, func(context.Context, string) error { return overloaded() })
		defer r.Close()
		for _, c := range cold {
			if _, err := c.ReadAt(make([]byte, 100), 0); !errors.Is(err, objstore.ErrUnavailable) {
				t.Fatal(err)
			}
		}
		if s.gets > 5 {
			t.Errorf("%d requests for objects of a store that is down", s.gets)
		}
	})
}

// TestQueuedReads checks that reads that time out in the queue do not count as store failures.
func TestQueuedReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := true
		s, r, cold := newMultiObjectStore(t, 40, objstore.RangesOptions{InFlight: 2, Deadline: 3 * time.Second, Attempts: 1},
			func(ctx context.Context, _ string) error {
				if slow {
					return after(ctx, 2*time.Second)
				}
				return nil
			})
		defer r.Close()
		var wg sync.WaitGroup
		for _, c := range cold {
			wg.Go(func() { _, _ = c.ReadAt(make([]byte, 100), 0) })
		}
		wg.Wait()
		synctest.Wait() // wait for abandoned requests
		if err := r.Failing(); err != nil {
			t.Errorf("the store served %d requests but is reported as failing: %v", s.gets, err)
		}
		slow = false
		for _, c := range cold {
			if _, err := c.ReadAt(make([]byte, 100), 0); err != nil {
				t.Fatal(err)
			}
		}
	})
}
