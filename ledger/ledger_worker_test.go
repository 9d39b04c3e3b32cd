package ledger

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func TestWaitEndsIfTheWorkerKeepsFailing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &Ledger{core: &core{opts: Options{}.withDefaults(), stop: make(chan struct{}), progress: progress{changed: make(chan struct{})}}}
		defer close(l.stop)
		failure := errors.New("no such directory")
		w := newWorker(l, func() (bool, error) { return true, failure })
		go w.run(prometheus.NewCounter(prometheus.CounterOpts{Name: "failures"}))
		w.wake()
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		began := time.Now()
		// The second call stands for a client's retry, which must not wait again.
		for range 2 {
			err := l.waitFor(ctx, w, func() bool { return false })
			if waited := time.Since(began); !errors.Is(err, failure) || waited < maxFailingWait || waited > maxFailingWait+retryMax {
				t.Errorf("after %v: %v", waited, err)
			}
		}
	})
}

// TestWorkerBackoff checks that the backoff doubles up to its limit regardless of wakeups, and
// resets after a successful step.
func TestWorkerBackoff(t *testing.T) {
	const wrong = 8 // consecutive failures, which take 16 s
	synctest.Test(t, func(t *testing.T) {
		l := &Ledger{core: &core{opts: Options{}.withDefaults(), stop: make(chan struct{}), progress: progress{changed: make(chan struct{})}}}
		began, failure := time.Now(), errors.New("disk full")
		var at []time.Duration
		w := newWorker(l, func() (bool, error) {
			at = append(at, time.Since(began))
			switch n := len(at); {
			case n <= wrong, n == wrong+2:
				return true, failure
			case n == wrong+1:
				return true, nil
			}
			return false, nil
		})
		failures := prometheus.NewCounter(prometheus.CounterOpts{Name: "failures"})
		go w.run(failures)
		w.wake()
		// Wake the worker at distinct times, so that any step this caused would appear in at.
		for range 100 {
			time.Sleep(33 * time.Millisecond)
			w.wake()
			if err := w.lastError(); !errors.Is(err, failure) {
				t.Fatalf("after %v: the last step met %v", time.Since(began), err)
			}
		}
		time.Sleep(time.Minute)
		close(l.stop)
		<-w.done
		want := []time.Duration{0}
		for _, pause := range []time.Duration{100, 200, 400, 800, 1600, 3200, 5000, 5000, 0, 100} {
			want = append(want, want[len(want)-1]+pause*time.Millisecond)
		}
		if len(at) < len(want) || !slices.Equal(at[:len(want)], want) {
			t.Errorf("steps at %v, want %v", at, want)
		}
		if err := w.lastError(); err != nil {
			t.Errorf("after a step that went well: %v", err)
		}
	})
}
