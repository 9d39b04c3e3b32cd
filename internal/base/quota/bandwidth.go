package quota

import "time"

// Bandwidth limits a byte rate. The zero value imposes no limit. It is not safe for concurrent use.
type Bandwidth struct {
	// BytesPerSecond may be changed at any time and applies to later calls. Zero or less means no
	// limit.
	BytesPerSecond float64
	// Burst is how much unused time can be saved up and spent in one go. Zero saves none.
	Burst time.Duration

	paid time.Time // when the current debt is paid off
	seen time.Time // the time of the previous call
}

// Wait returns how long the next chunk must wait, or 0 if it may proceed now.
func (l *Bandwidth) Wait(now time.Time) time.Duration {
	if l.BytesPerSecond <= 0 {
		return 0
	}
	l.observeTime(now)
	return max(0, l.paid.Add(-l.Burst).Sub(now))
}

// Take records that n bytes were sent, regardless of Wait.
func (l *Bandwidth) Take(now time.Time, n int64) {
	if l.BytesPerSecond <= 0 {
		return
	}
	l.observeTime(now)
	if l.paid.Before(now) {
		l.paid = now
	}
	const maxCost = 1 << 62 // in nanoseconds; fits in a Duration
	l.paid = l.paid.Add(time.Duration(min(float64(n)/l.BytesPerSecond*float64(time.Second), maxCost)))
}

// observeTime shifts the debt when the clock has moved backwards, so that the jump does not
// lengthen the wait.
func (l *Bandwidth) observeTime(now time.Time) {
	if now.Before(l.seen) {
		l.paid = l.paid.Add(now.Sub(l.seen))
	}
	l.seen = now
}
