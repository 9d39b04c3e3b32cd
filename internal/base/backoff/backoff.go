package backoff

import (
	"context"
	"time"
)

// Delay returns the time to wait after the given number of consecutive failures. The upper bound
// starts at base and doubles with each failure until it reaches limit. random, in [0, 1), selects a
// delay between half the bound and the bound, so that callers that failed together do not retry
// together.
func Delay(base, limit time.Duration, failures int, random float64) time.Duration {
	bound := limit
	if shift := max(failures, 1) - 1; base <= limit>>shift {
		bound = base << shift
	}
	half := bound / 2
	return half + time.Duration(random*float64(bound-half))
}

// Sleep waits for d. If ctx is done first, it returns the cause.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
