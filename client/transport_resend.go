package client

import (
	"cmp"
	"context"
	"math"
	"net/http"
	"strconv"
	"time"
)

// The ledger forgets an idempotency key after its retention, and would then apply a resend as a new write.
// A resend therefore states its age, and the node decides. See docs/reference/retries.md#late-resends.

const (
	retentionHeader = "X-Scribe-Idempotency-Retention"
	resendAgeHeader = "X-Scribe-Resend-Age"

	// needsAge ends the retention of a late resend. A node rejects that value without the age, so a
	// proxy that drops the age cannot cause a second write.
	needsAge = ";needs-age"
	// lateMargin is how long before the end of the retention a resend becomes late. It covers the time
	// until the node applies the resend.
	lateMargin = 30 * time.Second
	// defaultRetention is that of the caller's idempotency keys, unless the nodes have another setting.
	defaultRetention = 24 * time.Hour
)

// A firstAttempt is what the resends of a write must know about its first request.
type firstAttempt struct {
	sent clockReading // zero for a write without an idempotency key
	// retention is the one to ask for, or 0 for the caller's key. A resend must not ask for a longer one,
	// because the node would take that for the retention of the first attempt.
	retention   time.Duration
	repeatUntil time.Time
}

// newFirstAttempt describes a write that is about to be sent.
func (d *dispatcher) newFirstAttempt(ctx context.Context, hasGeneratedKeys bool) firstAttempt {
	first := firstAttempt{sent: d.readClocks()}
	if hasGeneratedKeys {
		first.retention = d.chooseRetention(ctx)
	}
	first.repeatUntil = first.sent.wall.Add(cmp.Or(first.retention, defaultRetention))
	return first
}

// chooseRetention returns the retention to request for generated idempotency keys. It covers all
// retries of a call, including those that wait for a rate limit.
func (d *dispatcher) chooseRetention(ctx context.Context) time.Duration {
	attempt := d.opts.AttemptTimeout.Seconds()
	seconds := float64(d.opts.Rounds)*(float64(len(d.endpoints))*attempt+d.opts.MaxBackoff.Seconds()) + attempt
	if end, ok := ctx.Deadline(); ok {
		seconds = max(seconds, time.Until(end).Seconds()+attempt)
	}
	seconds = min(max(seconds, GeneratedKeyRetention.Seconds()), math.MaxUint32)
	return time.Duration(math.Ceil(seconds)) * time.Second
}

// formatRetention returns the retentionHeader of a request that is not late, or "" for none.
func (f firstAttempt) formatRetention() string {
	if f.retention == 0 {
		return ""
	}
	return strconv.FormatInt(int64(f.retention/time.Second), 10)
}

// setResendHeaders sets the retention of a write, and the age of a resend. It reports whether that is late.
func (d *dispatcher) setResendHeaders(h http.Header, r *call) (isLate bool) {
	statesAge := r.isResend && !r.first.sent.wall.IsZero()
	if statesAge {
		return r.first.setHeadersAt(h, d.readClocks())
	}

	if r.hasGeneratedKeys {
		h.Set(retentionHeader, r.first.formatRetention())
	}
	return false
}

// setHeadersAt is setResendHeaders for a resend at the time now.
func (f firstAttempt) setHeadersAt(h http.Header, now clockReading) (isLate bool) {
	age := now.since(f.sent)
	h.Set(resendAgeHeader, strconv.FormatInt(age.Milliseconds(), 10))

	retention := f.formatRetention()
	isLate = age >= cmp.Or(f.retention, defaultRetention)-lateMargin
	if isLate {
		retention += needsAge
	}
	if retention != "" {
		h.Set(retentionHeader, retention)
	}
	return isLate
}

// A clockReading is one moment on the clocks that measure an age.
type clockReading struct {
	wall      time.Time     // from Options.Now, without a monotonic reading
	monotonic time.Time     // from time.Now
	uptime    time.Duration // from readUptime
}

func (d *dispatcher) readClocks() clockReading {
	return clockReading{wall: d.opts.Now().Round(0), monotonic: time.Now(), uptime: readUptime()}
}

// since returns the longest time that a clock has measured since earlier. The wall clock can be set back,
// the monotonic clock stops during a suspension, and not every system has an uptime.
func (now clockReading) since(earlier clockReading) time.Duration {
	return max(now.wall.Sub(earlier.wall), now.monotonic.Sub(earlier.monotonic), now.uptime-earlier.uptime, 0)
}
