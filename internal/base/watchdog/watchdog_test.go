package watchdog

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		var w Watchdog
		var discarded atomic.Int64
		expect := func(wait func(), want error) {
			t.Helper()
			n, err := Run(ctx, &w, time.Second, func() (int64, error) { wait(); return 1, nil }, func(n int64) { discarded.Add(n) })
			if err != want || (n == 1) != (want == nil) {
				t.Fatalf("got %d and %v, want %v", n, err, want)
			}
		}
		expect(func() { time.Sleep(time.Second / 2) }, nil)
		resumed := make(chan struct{})
		for range MaxAbandoned {
			expect(func() { <-resumed }, ErrAbandoned)
		}
		expect(func() { t.Error("a call was started beyond the limit") }, ErrFull)
		close(resumed)
		synctest.Wait()
		expect(func() {}, nil)
		if n := discarded.Load(); n != MaxAbandoned {
			t.Errorf("%d results were discarded", n)
		}
	})
}
