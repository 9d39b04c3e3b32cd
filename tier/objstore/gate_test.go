package objstore_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/timeline"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A clientGate admits reads after a delay, until its context ends.
type clientGate struct {
	ctx   context.Context
	delay time.Duration
}

func (g clientGate) Context() context.Context { return g.ctx }

func (g clientGate) Admit() error {
	time.Sleep(g.delay)
	return g.ctx.Err()
}

func TestGatedReads(t *testing.T) {
	s := newTestStore(t)
	synctest.Test(t, func(t *testing.T) {
		r, cold := s.open(t, objstore.RangesOptions{InFlight: 2})
		defer r.Close()
		s.setIntercept(func(ctx context.Context, _ int, _ int64) error { return after(ctx, time.Second) })

		patient := cold.WithGate(clientGate{t.Context(), time.Minute}).(*objstore.Cold)
		if err := s.read(t, patient, 0, 100); err != nil {
			t.Errorf("the wait at the gate counts against the deadline: %v", err)
		}

		client, disconnect := context.WithCancel(t.Context())
		gated := cold.WithGate(clientGate{ctx: client}).(*objstore.Cold)
		go s.read(t, gated, 0, 100)
		synctest.Wait()
		gated.Prefetch(100, 3<<20) // One chunk is sent, and two are queued.
		synctest.Wait()
		disconnect()
		if err := s.read(t, cold, 0, 100); err != nil {
			t.Errorf("a read that joined the request of a client that has gone: %v", err)
		}
		if s.read(t, gated, 0, 50) == nil {
			t.Error("a client that has gone can read from the store")
		}
		if err := s.read(t, gated, s.object.MetaOffset, 100); err != nil {
			t.Errorf("a local read uses the gate: %v", err)
		}
		time.Sleep(time.Minute)
		if s.count() != 3 {
			t.Errorf("%d requests, want those of the first two reads and of one chunk", s.count())
		}
	})
}

func TestTraceShowsOnlyWaitsForTheStore(t *testing.T) {
	s := newTestStore(t)
	synctest.Test(t, func(t *testing.T) {
		r, cold := s.open(t, objstore.RangesOptions{})
		defer r.Close()
		s.setIntercept(func(ctx context.Context, _ int, _ int64) error { return after(ctx, time.Second) })
		var line timeline.Timeline
		gated := cold.WithGate(clientGate{ctx: timeline.NewContext(t.Context(), &line)}).(*objstore.Cold)

		testkit.NoError(t, s.read(t, gated, 0, 100))
		gated.Prefetch(100, 200)
		testkit.NoError(t, s.read(t, gated, 100, 100)) // waits for the read-ahead
		testkit.NoError(t, s.read(t, gated, 200, 100)) // finds it complete

		var request timeline.Request
		line.Finish(&request)
		for _, w := range request.Waits {
			if w.Stage != timeline.ObjectStore || w.End.Sub(w.Start) != time.Second {
				t.Errorf("got %v, want a second in the object store", w)
			}
		}
		if len(request.Waits) != 2 {
			t.Errorf("got %v, want two waits", request.Waits)
		}
	})
}
