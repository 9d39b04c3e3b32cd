package objstore_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// testStore holds one 4 MiB object and lets a test intercept each Get.
type testStore struct {
	*objstore.Mem
	data   []byte
	object objstore.SealedObject

	mu          sync.Mutex
	gets        int                                               // mu guards this and the fields below
	inFlight    int                                               // gets in flight
	maxInFlight int                                               // peak of inFlight
	intercept   func(ctx context.Context, n int, off int64) error // optional; n numbers the gets from 1
}

func newTestStore(t *testing.T) *testStore {
	t.Helper()
	s := &testStore{Mem: objstore.NewMem(objstore.MemOptions{}), data: make([]byte, 4<<20)}
	rand.NewChaCha8([32]byte{9}).Read(s.data)
	s.object = objstore.SealedObject{Name: "segments/x", Bytes: int64(len(s.data)), SHA256: sha256.Sum256(s.data),
		MetaOffset: 3 << 20}
	if _, err := s.Put(t.Context(), s.object.Name, objstore.BytesBody(s.data), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *testStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	s.mu.Lock()
	s.gets++
	number, intercept := s.gets, s.intercept
	s.inFlight++
	s.maxInFlight = max(s.maxInFlight, s.inFlight)
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		s.inFlight--
		s.mu.Unlock()
	}()
	if intercept != nil {
		if err := intercept(ctx, number, off); err != nil {
			return nil, err
		}
	}
	return s.Mem.Get(ctx, key, off, n)
}

func (s *testStore) setIntercept(intercept func(ctx context.Context, n int, off int64) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.intercept, s.gets = intercept, 0
}

func (s *testStore) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.gets
}

func (s *testStore) open(t *testing.T, opts objstore.RangesOptions) (*objstore.Ranges, *objstore.Cold) {
	t.Helper()
	r := objstore.NewRanges(s, opts)
	cold, err := r.Open(s.object, bytes.NewReader(s.data[s.object.MetaOffset:]))
	if err != nil {
		t.Fatal(err)
	}
	return r, cold
}

// read reads n bytes at off and fails the test if they are wrong.
func (s *testStore) read(t *testing.T, cold *objstore.Cold, off, n int64) error {
	p := make([]byte, n)
	got, err := cold.ReadAt(p, off)
	if err == nil && (int64(got) != n || !bytes.Equal(p, s.data[off:off+n])) {
		t.Errorf("wrong bytes at %d", off)
	}
	return err
}

func overloaded() error { return &objstore.Error{Op: "get", Temporary: true, Err: errors.New("503")} }

// after simulates a slow response by waiting for d.
func after(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return objstore.ContextError("get", "", ctx.Err())
	}
}

func TestColdBoundary(t *testing.T) {
	s := newTestStore(t)
	r, cold := s.open(t, objstore.RangesOptions{})
	defer r.Close()
	at := s.object.MetaOffset
	for _, c := range []struct{ off, n, requests int64 }{
		{0, 10, 1}, {at - 10, 10, 1}, {at - 10, 20, 1}, {at, 10, 0},
		{int64(len(s.data)) - 1, 1, 0}, {0, int64(len(s.data)), 1},
	} {
		s.setIntercept(nil)
		if err := s.read(t, cold, c.off, c.n); err != nil || int64(s.count()) != c.requests {
			t.Fatalf("%+v: %v, %d requests", c, err, s.count())
		}
	}
	if n, err := cold.ReadAt(make([]byte, 10), int64(len(s.data))-3); n != 3 || err == nil {
		t.Fatal(n, err)
	}
	if n, err := cold.ReadAt(make([]byte, 10), int64(len(s.data))); n != 0 || err == nil {
		t.Fatal(n, err)
	}
	remote, err := r.Open(s.object, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.read(t, remote, at-5, 100); err != nil {
		t.Fatal(err)
	}
}

func TestSingleFlight(t *testing.T) {
	s := newTestStore(t)
	synctest.Test(t, func(t *testing.T) {
		r, cold := s.open(t, objstore.RangesOptions{})
		defer r.Close()
		s.setIntercept(func(ctx context.Context, _ int, _ int64) error { return after(ctx, time.Second) })
		var wg sync.WaitGroup
		for range 50 {
			wg.Go(func() {
				if err := s.read(t, cold, 4096, 16<<10); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		if s.count() != 1 {
			t.Fatalf("%d requests for one range", s.count())
		}
	})
}

// TestJoinedDeadline checks that a read that joins another's request keeps its own deadline.
func TestJoinedDeadline(t *testing.T) {
	s := newTestStore(t)
	synctest.Test(t, func(t *testing.T) {
		r, cold := s.open(t, objstore.RangesOptions{})
		defer r.Close()
		s.setIntercept(func(ctx context.Context, n int, _ int64) error {
			if n == 1 {
				return after(ctx, time.Hour)
			}
			return nil
		})
		var wg sync.WaitGroup
		wg.Go(func() {
			var u *objstore.UnavailableError
			if err := s.read(t, cold, 0, 100); !errors.As(err, &u) || !u.Timeout {
				t.Error(err)
			}
		})
		time.Sleep(8 * time.Second)
		begun := time.Now()
		if err := s.read(t, cold, 0, 100); err != nil {
			t.Error(err)
		}
		if took := time.Since(begun); took > 3*time.Second {
			t.Error("took", took)
		}
		wg.Wait()
	})
}

// TestDeadline checks that reads return at their deadline when the store hangs, even if it ignores
// cancellation.
func TestDeadline(t *testing.T) {
	for name, deaf := range map[string]bool{"stalls": false, "deaf": true} {
		t.Run(name, func(t *testing.T) {
			s := newTestStore(t)
			synctest.Test(t, func(t *testing.T) {
				r, cold := s.open(t, objstore.RangesOptions{Deadline: 3 * time.Second, InFlight: 4})
				s.setIntercept(func(ctx context.Context, _ int, _ int64) error {
					if deaf {
						time.Sleep(time.Minute)
						return nil
					}
					return after(ctx, time.Hour)
				})
				var wg sync.WaitGroup
				for i := range int64(20) { // more than InFlight; queueing counts toward the deadline
					wg.Go(func() {
						begun := time.Now()
						err := s.read(t, cold, i*100, 100)
						var u *objstore.UnavailableError
						if !errors.As(err, &u) || !u.Timeout || u.Object != s.object.Name || !errors.Is(err, context.DeadlineExceeded) {
							t.Error(err)
						}
						if took := time.Since(begun); took != 3*time.Second {
							t.Error("took", took)
						}
					})
				}
				wg.Wait()
				r.Close()
				if s.maxInFlight > 4 {
					t.Errorf("%d requests at one time", s.maxInFlight)
				}
			})
		})
	}
}

func TestHedge(t *testing.T) {
	s := newTestStore(t)
	synctest.Test(t, func(t *testing.T) {
		r, cold := s.open(t, objstore.RangesOptions{})
		defer r.Close()
		var cancelled, extra atomic.Int64
		slow := func(n int) bool { return n%10 == 7 }
		s.setIntercept(func(ctx context.Context, n int, _ int64) error {
			if n > 200 && slow(n) {
				err := after(ctx, time.Hour)
				if errors.Is(ctx.Err(), context.Canceled) {
					cancelled.Add(1)
				}
				return err // the loser's error must not reach the caller
			}
			return after(ctx, 30*time.Millisecond)
		})
		for i := range int64(200) {
			if err := s.read(t, cold, i*1000, 1000); err != nil {
				t.Fatal(err)
			}
		}
		if s.count() != 200 {
			t.Fatalf("%d requests for 200 reads that are all as quick", s.count())
		}
		failed := 0
		for i := range int64(100) {
			before, begun := s.count(), time.Now()
			err := s.read(t, cold, (1000+i)*1000, 1000)
			extra.Add(int64(s.count() - before - 1))
			var u *objstore.UnavailableError
			switch {
			case err == nil && time.Since(begun) > 200*time.Millisecond:
				t.Fatal("took", time.Since(begun))
			case err != nil && (!errors.As(err, &u) || !u.Timeout):
				t.Fatal(err)
			case err != nil:
				failed++ // the hedging budget is exhausted
			}
		}
		synctest.Wait()
		if extra.Load() < 4 || extra.Load() > 4+5+1 {
			t.Fatalf("%d second requests for 100 reads", extra.Load())
		}
		if cancelled.Load() != extra.Load() || failed > 6 {
			t.Fatalf("%d losers were cancelled, of %d; %d reads failed", cancelled.Load(), extra.Load(), failed)
		}
	})
}

// TestHedgeError checks that when either request fails first, the other's result is used.
func TestHedgeError(t *testing.T) {
	for name, bad := range map[string]int{"the second fails": 1, "the first fails": 0} {
		t.Run(name, func(t *testing.T) {
			s := newTestStore(t)
			synctest.Test(t, func(t *testing.T) {
				r, cold := s.open(t, objstore.RangesOptions{Attempts: 1})
				defer r.Close()
				for i := range int64(100) {
					if err := s.read(t, cold, i*1000, 1000); err != nil {
						t.Fatal(err)
					}
				}
				s.setIntercept(func(ctx context.Context, n int, _ int64) error {
					if n-1 == bad {
						if err := after(ctx, time.Second/10); err != nil {
							return err
						}
						return overloaded()
					}
					return after(ctx, time.Second)
				})
				if err := s.read(t, cold, 0, 1000); err != nil || s.count() != 2 {
					t.Fatal(err, s.count())
				}
			})
		})
	}
}

func TestCircuit(t *testing.T) {
	s := newTestStore(t)
	synctest.Test(t, func(t *testing.T) {
		r, cold := s.open(t, objstore.RangesOptions{})
		defer r.Close()
		s.setIntercept(func(context.Context, int, int64) error { return overloaded() })
		var longest time.Duration
		begun, last := time.Now(), 0
		for i := int64(0); time.Since(begun) < 5*time.Minute; i++ { // a read every 10 ms for five minutes
			at := time.Now()
			err := s.read(t, cold, i%3000*1000, 1000)
			if !errors.Is(err, objstore.ErrUnavailable) {
				t.Fatal(err)
			}
			if s.count() == last {
				longest = max(longest, time.Since(at))
			}
			last = s.count()
			time.Sleep(10 * time.Millisecond)
		}
		if s.count() > 150 {
			t.Errorf("%d requests to a store that is down for five minutes", s.count())
		}
		if longest > 0 {
			t.Errorf("a rejected read took %v", longest)
		}
		if err := r.Failing(); err == nil {
			t.Error("Failing returned nil while reads fail")
		}
		s.setIntercept(nil)
		back := time.Now()
		for s.read(t, cold, 0, 1000) != nil {
			time.Sleep(10 * time.Millisecond)
		}
		if took := time.Since(back); took > 4*time.Second {
			t.Errorf("reads came back %v after the store", took)
		}
		for i := range int64(100) {
			if err := s.read(t, cold, i*1000, 1000); err != nil {
				t.Fatal(err)
			}
		}
		if err := r.Failing(); err != nil {
			t.Errorf("Failing returned an error after recovery: %v", err)
		}
		s.setIntercept(func(context.Context, int, int64) error { return overloaded() })
		for range 5 {
			_ = s.read(t, cold, 0, 1000)
		}
		fails := r.Failing() != nil
		if time.Sleep(2 * time.Minute); !fails || r.Failing() != nil {
			t.Errorf("reads that failed long ago: %v, then %v", fails, r.Failing())
		}
	})
}

// TestReadsRetryWithinABudget checks that the budget limits retries when two of three requests
// fail, which is too few in a row to open the breaker.
func TestReadsRetryWithinABudget(t *testing.T) {
	s := newTestStore(t)
	synctest.Test(t, func(t *testing.T) {
		r, cold := s.open(t, objstore.RangesOptions{HedgeShare: -1})
		defer r.Close()
		s.setIntercept(func(_ context.Context, n int, _ int64) error {
			if n%3 == 0 {
				return nil
			}
			return overloaded()
		})
		const reads = 600
		came := 0
		for i := range int64(reads) {
			if s.read(t, cold, i*1000, 1000) == nil {
				came++
			}
		}
		// A burst of ten, plus one per ten successes.
		if most := reads + 10 + came/10 + 1; s.count() > most || came < reads/4 {
			t.Errorf("%d requests for %d reads, %d of which succeeded; at most %d", s.count(), reads, came, most)
		}
	})
}

// TestCircuitProbeStalls checks that a hung probe does not block reads after the store recovers.
func TestCircuitProbeStalls(t *testing.T) {
	s := newTestStore(t)
	synctest.Test(t, func(t *testing.T) {
		r, cold := s.open(t, objstore.RangesOptions{Attempts: 1})
		defer r.Close()
		s.setIntercept(func(context.Context, int, int64) error { return overloaded() })
		for range 5 {
			_ = s.read(t, cold, 0, 1000)
		}
		time.Sleep(time.Second)
		s.setIntercept(func(ctx context.Context, n int, _ int64) error {
			if n == 1 {
				return after(ctx, time.Hour)
			}
			return nil
		})
		go s.read(t, cold, 0, 1000)
		synctest.Wait()
		begun := time.Now()
		for s.read(t, cold, 5000, 1000) != nil {
			time.Sleep(10 * time.Millisecond)
		}
		if took := time.Since(begun); took > time.Second {
			t.Fatal("took", took)
		}
	})
}

func TestRetries(t *testing.T) {
	s := newTestStore(t)
	synctest.Test(t, func(t *testing.T) {
		r, cold := s.open(t, objstore.RangesOptions{})
		defer r.Close()
		s.setIntercept(func(_ context.Context, n int, _ int64) error {
			if n < 3 {
				return overloaded()
			}
			return nil
		})
		if err := s.read(t, cold, 0, 1000); err != nil || s.count() != 3 {
			t.Fatal(err, s.count())
		}
		s.setIntercept(func(context.Context, int, int64) error { return &objstore.Error{Err: objstore.ErrAccessDenied} })
		err := s.read(t, cold, 0, 1000)
		if !errors.Is(err, objstore.ErrAccessDenied) || !errors.Is(err, objstore.ErrUnavailable) || s.count() != 1 {
			t.Fatal(err, s.count())
		}
	})
}

func TestReadAhead(t *testing.T) {
	s := newTestStore(t)
	synctest.Test(t, func(t *testing.T) {
		r, cold := s.open(t, objstore.RangesOptions{AheadBytes: 2 << 20})
		defer r.Close()
		s.setIntercept(func(ctx context.Context, n int, _ int64) error { return after(ctx, 100*time.Millisecond) })
		begun := time.Now()
		cold.Prefetch(0, 3<<20) // one chunk more than fits
		for off := int64(0); off < 2<<20; off += 10_000 {
			if err := s.read(t, cold, off, min(10_000, 2<<20-off)); err != nil {
				t.Fatal(err)
			}
		}
		if s.count() != 2 || time.Since(begun) != 100*time.Millisecond {
			t.Fatalf("%d requests, %v", s.count(), time.Since(begun))
		}
		if err := s.read(t, cold, 2<<20, 1000); err != nil || s.count() != 3 {
			t.Fatal(err, s.count())
		}
		cold.Prefetch(2<<20, 1<<20) // consumed chunks are evicted immediately
		synctest.Wait()
		if s.count() != 4 {
			t.Fatal(s.count())
		}
		// If a chunk fails or stalls, the reader makes its own request.
		time.Sleep(time.Minute)
		s.setIntercept(func(ctx context.Context, n int, _ int64) error {
			switch n {
			case 1:
				return overloaded()
			case 2:
				return after(ctx, time.Hour)
			}
			return nil
		})
		cold.Prefetch(0, 1000)
		synctest.Wait()
		cold.Prefetch(5000, 1000)
		synctest.Wait()
		begun = time.Now()
		if err := s.read(t, cold, 0, 1000); err != nil || time.Since(begun) != 0 {
			t.Fatal(err, time.Since(begun))
		}
		if err := s.read(t, cold, 5000, 1000); err != nil || time.Since(begun) > 6*time.Second {
			t.Fatal(err, time.Since(begun))
		}
	})
}

// TestReadAheadFetchesBytesOnce announces a range that contains chunks announced earlier in
// descending order. A second copy of a chunk would never be read, and would occupy memory.
func TestReadAheadFetchesBytesOnce(t *testing.T) {
	s := newTestStore(t)
	synctest.Test(t, func(t *testing.T) {
		r, cold := s.open(t, objstore.RangesOptions{AheadBytes: 4000})
		defer r.Close()
		cold.Prefetch(3000, 1000)
		cold.Prefetch(1000, 1000)
		if !cold.Prefetch(0, 4000) {
			t.Fatal("the range did not fit in a buffer of its own size")
		}
		if err := s.read(t, cold, 0, 4000); err != nil || s.count() != 4 {
			t.Fatalf("%d requests, want 4: %v", s.count(), err)
		}
	})
}

// TestReadAheadReusesBuffers checks that a consumed chunk's buffer is reused only after its loans
// are returned.
func TestReadAheadReusesBuffers(t *testing.T) {
	s := newTestStore(t)
	synctest.Test(t, func(t *testing.T) {
		r, cold := s.open(t, objstore.RangesOptions{AheadBytes: 2 << 20})
		defer r.Close()
		lend := func(at int64) ([]byte, segfile.Loan) {
			t.Helper()
			if !cold.Prefetch(at, 1<<20) {
				t.Fatal("prefetch did not fit")
			}
			synctest.Wait()
			b, loan := cold.Lend(at, 1<<20)
			if loan == nil || !bytes.Equal(b, s.data[at:at+1<<20]) {
				t.Fatalf("at %d: %d bytes, %v", at, len(b), loan)
			}
			return b, loan
		}
		if b, loan := cold.Lend(0, 10); loan != nil {
			t.Fatal("lent a range that was not prefetched", len(b))
		}
		first, loan := lend(0)
		second, other := lend(1 << 20)
		third, last := lend(2 << 20) // evicts the first chunk while it is on loan
		if !bytes.Equal(first, s.data[:1<<20]) || &third[0] == &first[0] {
			t.Fatal("a lent buffer was overwritten")
		}
		loan.Return()
		other.Return()
		last.Return()
		again, loan := lend(0)
		defer loan.Return()
		if &again[0] != &first[0] && &again[0] != &second[0] {
			t.Error("buffers of evicted chunks were not reused")
		}
		if b, loan := cold.Lend(0, 1<<20+1); loan != nil {
			t.Error("lent a range that spans two chunks", len(b))
		}
	})
}

// TestCloseRanges checks that Close fails reads in flight and later reads.
func TestCloseRanges(t *testing.T) {
	s := newTestStore(t)
	synctest.Test(t, func(t *testing.T) {
		r, cold := s.open(t, objstore.RangesOptions{})
		s.setIntercept(func(ctx context.Context, _ int, _ int64) error { return after(ctx, time.Hour) })
		begun := time.Now()
		cold.Prefetch(1<<20, 1<<20)
		var wg sync.WaitGroup
		for i := range int64(10) {
			wg.Go(func() {
				at := i / 2 * 100
				if i == 9 {
					at = 1<<20 + 5 // waits for a prefetched chunk
				}
				if err := s.read(t, cold, at, 100); !errors.Is(err, objstore.ErrUnavailable) {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		r.Close()
		wg.Wait()
		if err := s.read(t, cold, 0, 100); !errors.Is(err, objstore.ErrUnavailable) {
			t.Error(err)
		}
		cold.Prefetch(0, 100)
		if time.Since(begun) != 0 {
			t.Error("took", time.Since(begun))
		}
	})
}
