package stepwise

import "time"

// A Timer tells a step when its next work is due. The zero value is due.
type Timer struct{ from, until time.Time }

// Set starts a pause.
func (t *Timer) Set(now time.Time, pause time.Duration) { t.from, t.until = now, now.Add(pause) }

// IsDue reports whether the pause is over. A clock that was set back to before its start ends it too.
func (t Timer) IsDue(now time.Time) bool { return !now.Before(t.until) || now.Before(t.from) }

// Remaining returns the rest of the pause. It is never 0, which a task's loop would take for no limit.
func (t Timer) Remaining(now time.Time) time.Duration {
	if t.IsDue(now) {
		return time.Nanosecond
	}
	return t.until.Sub(now)
}
