package httpapi

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

// Rates bound what somebody takes. A zero is no bound.
type Rates struct {
	RequestsPerSecond int
	BytesPerSecond    int64 // of bodies and answers
	OpenRequests      int   // at a time
}

const (
	// An address may send so many wrong keys a second, and ten seconds' worth at once. Those beyond are answered with 429 in place
	// of 401. A right key is served whatever came before it.
	wrongKeysPerSecond = 50
	wrongKeysBurst     = 10 * time.Second
	// chargePiece is how much of an answer is sent before it is charged.
	chargePiece = 1 << 20
)

// callers knows what each address and each key has taken lately.
type callers struct {
	quota.Callers
	address   *bounds // of an address, whatever keys it uses; nil for none
	caller    *bounds // of a key, or of an address that sends requests without one; nil for none
	wrongKeys *quota.Rates
	wrong     prometheus.Counter
}

// bounds are Rates, with what each caller has taken.
type bounds struct {
	requests, bytes *quota.Rates
	open            *quota.Open

	tooMany, tooMuch, tooManyOpen prometheus.Counter
}

func newCallers(opt Options, m *metrics) callers {
	now := time.Now()
	of := func(by string, r Rates) *bounds {
		if r == (Rates{}) {
			return nil
		}
		// The burst is what a second gives, the request that is let in behind it included.
		burst := time.Second - time.Second/time.Duration(max(r.RequestsPerSecond, 1))
		return &bounds{
			requests: quota.NewRates(float64(r.RequestsPerSecond), burst, now),
			bytes:    quota.NewRates(float64(r.BytesPerSecond), time.Second, now),
			open:     quota.NewOpen(r.OpenRequests),
			tooMany:  m.limited.WithLabelValues(by, "requests"), tooMuch: m.limited.WithLabelValues(by, "bytes"),
			tooManyOpen: m.limited.WithLabelValues(by, "open"),
		}
	}
	return callers{Callers: quota.NewCallers(), address: of("address", opt.AddressRates), caller: of("caller", opt.CallerRates),
		wrongKeys: quota.NewRates(wrongKeysPerSecond, wrongKeysBurst, now), wrong: m.limited.WithLabelValues("address", "wrong_keys")}
}

// usage tracks what one request consumes: rate limit quota and in-flight memory.
type usage struct {
	req     *requestInfo
	callers *callers
	closing context.Context // done once the server shuts down

	address, caller struct {
		id     quota.Caller
		inside bool // counted as an open request
	}
	bytes int64       // transferred but not yet charged
	claim quota.Claim // memory reserved for processing the request
}

// admitAddress applies the per-address limits.
func (u *usage) admitAddress() error {
	if u.callers.address == nil {
		return nil
	}
	u.address.id = u.callers.At(u.req.clientAddr())
	err := u.callers.address.enter(u.req.start, u.address.id)
	u.address.inside = err == nil
	return err
}

// admitCaller applies the per-caller limits. If who is nil, the caller is the client's address.
func (u *usage) admitCaller(who *access.Principal) error {
	if u.callers.caller == nil {
		return nil
	}
	u.caller.id = u.callers.At(u.req.clientAddr())
	if who != nil {
		u.caller.id = u.callers.Named(who.Name)
	}
	err := u.callers.caller.enter(u.req.start, u.caller.id)
	u.caller.inside = err == nil
	return err
}

// wrongKey answers a request that was not let in, and tells one of many wrong keys to wait.
func (u *usage) throttleInvalidKey(err error) error {
	var p *problem
	if !errors.As(err, &p) || p.code != codeUnauthenticated {
		return err
	}
	by := u.callers
	if wait := by.wrongKeys.Admit(u.req.start, by.At(u.req.clientAddr())); wait > 0 {
		by.wrong.Inc()
		return rateLimited("too many wrong keys came from this address; a right one is served at once", wait)
	}
	return err
}

// enter counts a request, or says why it has to wait.
func (b *bounds) enter(now time.Time, who quota.Caller) error {
	if wait := b.bytes.Wait(now, who); wait > 0 {
		b.tooMuch.Inc()
		return rateLimited("you have sent and received more bytes than a second allows", wait)
	}
	if wait := b.requests.Admit(now, who); wait > 0 {
		b.tooMany.Inc()
		return rateLimited("you send more requests than a second allows", wait)
	}
	if !b.open.Enter(who) {
		b.tooManyOpen.Inc()
		return rateLimited("you have as many requests open as you may at a time", time.Second)
	}
	return nil
}

func rateLimited(detail string, wait time.Duration) *problem {
	return &problem{status: http.StatusTooManyRequests, code: codeRateLimited, detail: detail, retryAfter: wait}
}

// took notes bytes of a body or an answer.
func (u *usage) addBytes(n int) {
	if u.bytes += int64(n); u.bytes >= chargePiece {
		u.chargeBytes()
	}
}

// charge makes whoever sent the request owe what it has taken.
func (u *usage) chargeBytes() {
	now := time.Now()
	if u.address.inside {
		u.callers.address.bytes.Take(now, u.address.id, u.bytes)
	}
	if u.caller.inside {
		u.callers.caller.bytes.Take(now, u.caller.id, u.bytes)
	}
	u.bytes = 0
}

// settle ends what letIn began.
func (u *usage) releaseLimits() {
	if !u.address.inside && !u.caller.inside {
		return
	}
	u.chargeBytes()
	if u.address.inside {
		u.callers.address.open.Leave(u.address.id)
	}
	if u.caller.inside {
		u.callers.caller.open.Leave(u.caller.id)
	}
}
