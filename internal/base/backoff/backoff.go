package backoff

import "time"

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
