package httpapi

import (
	"errors"
	"net/http"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/server/request"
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

// taker is a call as the bounds know it: who takes, and what.
type taker struct {
	from            netip.Addr // see call.address
	address, caller struct {
		id     quota.Caller
		inside bool // counted as open
	}
	bytes int64 // taken, and not charged yet
}

// letIn says why a request is not served: it is not for whoever sent it, or they have taken enough. Probes are always let in, as an
// orchestrator would restart a node that does not answer them.
func (c *call) letIn() error {
	if c.route.probe {
		return c.admit()
	}
	if err := c.api.origins.check(c.r); err != nil {
		return err
	}
	by, t := &c.api.callers, &c.taker
	if by.address != nil {
		t.address.id = by.At(c.address())
		if err := by.address.enter(c.start, t.address.id); err != nil {
			return err
		}
		t.address.inside = true
	}
	err := c.admit()
	if by.caller != nil {
		t.caller.id = by.At(c.address())
		if c.who != nil {
			t.caller.id = by.Named(c.who.Name)
		}
		if err := by.caller.enter(c.start, t.caller.id); err != nil {
			return err
		}
		t.caller.inside = true
	}
	if err != nil && c.r.Header["Authorization"] != nil {
		return c.wrongKey(err)
	}
	return err
}

// wrongKey answers a request that was not let in, and tells one of many wrong keys to wait.
func (c *call) wrongKey(err error) error {
	var p *problem
	if !errors.As(err, &p) || p.code != codeUnauthenticated {
		return err
	}
	by := &c.api.callers
	if wait := by.wrongKeys.Admit(c.start, by.At(c.address())); wait > 0 {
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
func (c *call) took(n int) {
	if c.bytes += int64(n); c.bytes >= chargePiece {
		c.charge()
	}
}

// charge makes whoever sent the request owe what it has taken.
func (c *call) charge() {
	now := time.Now()
	if c.taker.address.inside {
		c.api.callers.address.bytes.Take(now, c.taker.address.id, c.bytes)
	}
	if c.taker.caller.inside {
		c.api.callers.caller.bytes.Take(now, c.taker.caller.id, c.bytes)
	}
	c.bytes = 0
}

// settle ends what letIn began.
func (c *call) settle() {
	if !c.taker.address.inside && !c.taker.caller.inside {
		return
	}
	c.charge()
	if c.taker.address.inside {
		c.api.callers.address.open.Leave(c.taker.address.id)
	}
	if c.taker.caller.inside {
		c.api.callers.caller.open.Leave(c.taker.caller.id)
	}
}

// address is where the request comes from; behind a trusted proxy, where the proxy has it from.
func (c *call) address() netip.Addr {
	if !c.from.IsValid() {
		remote, _ := netip.ParseAddrPort(c.r.RemoteAddr) // all sockets without addresses are one caller
		c.from = request.ClientAddress(remote.Addr().Unmap().WithZone(""), c.r.Header, c.api.opt.TrustedProxies)
	}
	return c.from
}
