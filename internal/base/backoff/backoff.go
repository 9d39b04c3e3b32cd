package backoff

import (
	"context"
	"net/http"
	"strconv"
	"time"
)

// maxRetryAfter caps the delay that a server may request.
const maxRetryAfter = 5 * time.Minute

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

// RetryAfter returns the delay that a response requests, up to five minutes, or 0. Retry-After is in
// seconds or a date (RFC 9110 §10.2.3).
func RetryAfter(h http.Header, now time.Time) time.Duration {
	value := h.Get("Retry-After")
	var d time.Duration
	if seconds, err := strconv.ParseInt(value, 10, 32); err == nil {
		d = time.Duration(seconds) * time.Second
	} else if at, err := http.ParseTime(value); err == nil {
		d = at.Sub(now)
	}
	return max(0, min(d, maxRetryAfter))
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
