package ledger

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/vfs"
)

// A large compaction takes minutes, so the retry that succeeds can outlast maxFailingWait.
func TestWaitOutlastsARetryThatSucceeds(t *testing.T) {
	const stepTime = 5 * time.Minute
	for name, c := range map[string]struct{ outage, callerArrives time.Duration }{
		"caller waits through a short outage": {outage: maxFailingWait / 2},
		"caller arrives after one failure":    {outage: time.Millisecond, callerArrives: time.Minute},
		"caller arrives after a long outage":  {outage: time.Minute, callerArrives: 2 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, err := Open(testOptions(vfs.NewMem()))
				if err != nil {
					t.Fatal(err)
				}

				began := time.Now()
				var isDone atomic.Bool
				w := newWorker(l, func() (bool, error) {
					if time.Since(began) < c.outage {
						return true, errors.New("the store is down")
					}

					time.Sleep(stepTime)
					isDone.Store(true)
					return false, nil
				})
				go w.run(prometheus.NewCounter(prometheus.CounterOpts{Name: "failures"}))
				w.wake()

				time.Sleep(c.callerArrives)
				if err := l.waitFor(t.Context(), w, isDone.Load); err != nil {
					t.Errorf("after %v: %v", time.Since(began), err)
				}

				if err := l.Close(); err != nil {
					t.Error(err)
				}
				<-w.done
			})
		})
	}
}
