package quota

import "time"

// Bandwidth bounds a rate. The zero Limiter has no bound. It is not safe for concurrent use.
type Bandwidth struct {
	// BytesPerSecond may change at any time, and counts for what is taken from then on. 0 or less: no bound.
	BytesPerSecond float64
	// Burst is the time whose bytes may be taken at once after a rest. 0: time that is not used is lost.
	Burst time.Duration

	paid time.Time // when all that was taken is paid back
	seen time.Time // the latest time that the caller told
}

// Wait is how long it takes until the next piece may go; 0 when it may go now.
func (l *Bandwidth) Wait(now time.Time) time.Duration {
	if l.BytesPerSecond <= 0 {
		return 0
	}
	l.tell(now)
	return max(0, l.paid.Add(-l.Burst).Sub(now))
}

// Take notes that n bytes go now, whether Wait allows it or not.
func (l *Bandwidth) Take(now time.Time, n int64) {
	if l.BytesPerSecond <= 0 {
		return
	}
	l.tell(now)
	if l.paid.Before(now) {
		l.paid = now
	}
	const most = 1 << 62 // nanoseconds, which a Duration holds
	l.paid = l.paid.Add(time.Duration(min(float64(n)/l.BytesPerSecond*float64(time.Second), most)))
}

// tell moves what is owed along when a clock was put back, so that nobody waits for the time to come round again.
func (l *Bandwidth) tell(now time.Time) {
	if now.Before(l.seen) {
		l.paid = l.paid.Add(now.Sub(l.seen))
	}
	l.seen = now
}
