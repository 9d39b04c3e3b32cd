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

// shelves is a store with objects of 64 KiB, of which a test can bend the gets of each.
type shelves struct {
	*objstore.Mem
	bend func(ctx context.Context, key string) error

	mu   sync.Mutex
	gets int // guarded by mu
}

func (s *shelves) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	s.mu.Lock()
	s.gets++
	s.mu.Unlock()
	if err := s.bend(ctx, key); err != nil {
		return nil, err
	}
	return s.Mem.Get(ctx, key, off, n)
}

const shelvedBytes = 64 << 10

// newShelves opens n objects of such a store.
func newShelves(t *testing.T, n int, opts objstore.RangesOptions, bend func(context.Context, string) error,
) (*shelves, *objstore.Ranges, []*objstore.Cold) {
	t.Helper()
	s := &shelves{Mem: objstore.NewMem(objstore.MemOptions{}), bend: bend}
	opts.HedgeShare, opts.AheadBytes = -1, -1
	r := objstore.NewRanges(s, opts)
	data := make([]byte, shelvedBytes)
	var cold []*objstore.Cold
	for i := range n {
		o := objstore.SealedObject{Name: fmt.Sprintf("segments/%d", i), Bytes: shelvedBytes, SHA256: sha256.Sum256(data),
			MetaOffset: shelvedBytes}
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

// TestFailingObjects: of ten objects some fail, in whatever way, and are read all the time. The others are read all the
// same, and those that fail are not asked for each time.
func TestFailingObjects(t *testing.T) {
	for name, x := range map[string]struct {
		failing int
		bend    func(ctx context.Context) error
	}{
		"refused":         {9, func(context.Context) error { return &objstore.Error{Op: "get", Err: objstore.ErrRefused} }},
		"unreadable file": {9, func(context.Context) error { return &objstore.Error{Op: "get", Err: syscall.EIO} }},
		"overloaded":      {4, func(context.Context) error { return overloaded() }},
		"stalled":         {4, func(ctx context.Context) error { return after(ctx, time.Hour) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				well := fmt.Sprintf("segments/%d", x.failing)
				s, r, cold := newShelves(t, x.failing+1, objstore.RangesOptions{}, func(ctx context.Context, key string) error {
					if key == well {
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
						t.Errorf("another object: %v", err)
					}
				}
				wg.Wait()
				synctest.Wait() // for requests that were given up
				if r.Failing() == nil {
					t.Error("it is not said that reads of some objects fail")
				}
				if s.gets > 60+x.failing*40 {
					t.Errorf("%d requests in a minute, of which 60 were for what can be read", s.gets)
				}
			})
		})
	}
}

// TestCircuitOfTheStore: a store that is down is found to be by reads of a few objects, and the others are not asked for.
func TestCircuitOfTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r, cold := newShelves(t, 100, objstore.RangesOptions{Attempts: 1}, func(context.Context, string) error { return overloaded() })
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

// TestCrowdedReads: reads that are late because they waited for the requests of others say nothing of the store.
func TestCrowdedReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := true
		s, r, cold := newShelves(t, 40, objstore.RangesOptions{InFlight: 2, Deadline: 3 * time.Second, Attempts: 1},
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
		synctest.Wait() // for requests that were given up
		if err := r.Failing(); err != nil {
			t.Errorf("the store answers %d requests, and is said to fail: %v", s.gets, err)
		}
		slow = false
		for _, c := range cold {
			if _, err := c.ReadAt(make([]byte, 100), 0); err != nil {
				t.Fatal(err)
			}
		}
	})
}
