package subject

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/base/stepwise"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A hungStore ignores the context of a read, as a network mount does.
type hungStore struct {
	objstore.Store
	resumed chan struct{}
}

func (s hungStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	<-s.resumed
	return s.Store.Get(ctx, key, off, n)
}

func (s hungStore) List(ctx context.Context, prefix, after string, limit int) (objstore.Page, error) {
	<-s.resumed
	return s.Store.List(ctx, prefix, after, limit)
}

func TestReadsFailFastWhileStoreHangs(t *testing.T) {
	l, objects := newMemLedger(), newMemStore()
	v := newMember(t, l, objects).write("alice", "1")
	m := newMember(t, l, objects)
	synctest.Test(t, func(t *testing.T) {
		hung := hungStore{objects, make(chan struct{})}
		m.t, m.store.objects, m.loading = t, hung, make(semaphore, 1)
		for i := range 4 * objstore.StoreFails {
			began, limit := time.Now(), readTimeout
			if i >= objstore.StoreFails {
				limit = slowTime
			}
			if _, err := m.readKey(t.Context(), v.envelope.Key); !errors.Is(err, errHung) || time.Since(began) > limit+cancelTime {
				t.Fatalf("read %d: %v after %v", i, err, time.Since(began))
			}
			time.Sleep(time.Second)
		}
		if m.Failing() == nil {
			t.Error("the failure is not reported")
		}
		close(hung.resumed)
		time.Sleep(readTimeout)
		if _, err := m.readKey(t.Context(), v.envelope.Key); err != nil || m.Failing() != nil {
			t.Errorf("after the store has resumed: %v, %v", err, m.Failing())
		}
	})
}

// TestQueueIsNoFailureOfTheStore sends a healthy store more changes than it can make within their timeout.
func TestQueueIsNoFailureOfTheStore(t *testing.T) {
	m := newMember(t, newMemLedger(), newMemStore())
	synctest.Test(t, func(t *testing.T) {
		const latency = 1500 * time.Millisecond
		change := func(o quota.Origin) (took time.Duration, _ error) {
			began := time.Now()
			err := m.store.do(quota.WithOrigin(t.Context(), o), func(ctx context.Context) error {
				return stepwise.Sleep(ctx, latency)
			})
			return time.Since(began), err
		}
		var load sync.WaitGroup
		var rejected atomic.Int64
		for range 20 * writeSlots {
			load.Go(func() {
				took, err := change(quota.Origin{Caller: 1})
				if err != nil {
					rejected.Add(1)
				}
				if took > writeTimeout || (err != nil && !errors.Is(err, ErrBusy)) {
					t.Errorf("%v after %v", err, took)
				}
			})
		}
		synctest.Wait()
		if took, err := change(quota.Origin{Caller: 2}); err != nil || took != latency {
			t.Errorf("another caller gets %v after %v", err, took)
		}
		load.Wait()
		if rejected.Load() == 0 || m.Failing() != nil || m.RecentFailure() != nil {
			t.Errorf("%d changes were rejected, and the store is blamed: %v, %v", rejected.Load(), m.Failing(), m.RecentFailure())
		}
	})
}

// TestQueueRejectsNoOrdinaryLoad checks that one caller's requests succeed if the store can serve
// them within their timeout.
func TestQueueRejectsNoOrdinaryLoad(t *testing.T) {
	for name, c := range map[string]struct {
		reads, changes int
		latency        time.Duration
	}{
		"a burst far beyond the slots":           {20 * readSlots, 20 * writeSlots, 100 * time.Millisecond},
		"a store that needs most of the timeout": {maxRequests, maxRequests, readTimeout - time.Millisecond},
		"reads beside a queue of slow changes":   {maxRequests, 2 * writeSlots, 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMember(t, newMemLedger(), newMemStore())
			synctest.Test(t, func(t *testing.T) {
				ctx := quota.WithOrigin(t.Context(), quota.Origin{Caller: 1})
				respond := func(ctx context.Context) error { return stepwise.Sleep(ctx, c.latency) }
				read := func(ctx context.Context) (bool, error) { return true, respond(ctx) }
				var load sync.WaitGroup
				errs := make([]error, c.changes+c.reads)
				for i := range c.changes {
					load.Go(func() { errs[i] = m.store.do(ctx, respond) })
				}
				synctest.Wait()
				for i := range c.reads {
					load.Go(func() { _, errs[c.changes+i] = request(ctx, &m.store, m.store.readSlots, readTimeout, read) })
				}
				load.Wait()

				if err := cmp.Or(cmp.Or(errs...), m.Failing()); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
