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

// Rates are the limits for one caller or address. A zero field means no limit.
type Rates struct {
	RequestsPerSecond int
	BytesPerSecond    int64 // request and response bodies combined
	OpenRequests      int   // concurrent requests
}

const (
	// An address may send invalidKeysPerSecond invalid access keys per second, with a burst of ten
	// seconds' worth. Beyond that, the response is 429 instead of 401. A valid access key is always
	// served.
	invalidKeysPerSecond = 50
	invalidKeysBurst     = 10 * time.Second
	// chargeChunkSize is how many bytes are transferred before they are charged to the caller.
	chargeChunkSize = 1 << 20
)

// callers tracks the recent usage of each address and each access key.
type callers struct {
	quota.Callers
	address            *rateLimiter // per address, across all access keys; nil if unlimited
	caller             *rateLimiter // per access key, or per address for anonymous requests; nil if unlimited
	invalidKeys        *quota.Rates
	invalidKeysLimited prometheus.Counter
}

// A rateLimiter enforces one set of Rates for each caller.
type rateLimiter struct {
	requests, bytes *quota.Rates
	open            *quota.Open

	requestsLimited, bytesLimited, openLimited prometheus.Counter
}

func newRateLimits(opt Options, m *metrics) callers {
	now := time.Now()
	of := func(by string, r Rates) *rateLimiter {
		if r == (Rates{}) {
			return nil
		}
		// The burst is one second's worth of requests, including the one being admitted.
		burst := time.Second - time.Second/time.Duration(max(r.RequestsPerSecond, 1))
		return &rateLimiter{
			requests:        quota.NewRates(float64(r.RequestsPerSecond), burst, now),
			bytes:           quota.NewRates(float64(r.BytesPerSecond), time.Second, now),
			open:            quota.NewOpen(r.OpenRequests),
			requestsLimited: m.limited.WithLabelValues(by, "requests"), bytesLimited: m.limited.WithLabelValues(by, "bytes"),
			openLimited: m.limited.WithLabelValues(by, "open"),
		}
	}
	return callers{Callers: quota.NewCallers(), address: of("address", opt.AddressRates), caller: of("caller", opt.CallerRates),
		invalidKeys:        quota.NewRates(invalidKeysPerSecond, invalidKeysBurst, now),
		invalidKeysLimited: m.limited.WithLabelValues("address", "wrong_keys")}
}

// usage tracks what one request consumes: rate limit quota and in-flight memory.
type usage struct {
	req     *requestInfo
	callers *callers
	closing context.Context // done once the server shuts down

	address, caller struct {
		id       quota.Caller
		admitted bool // counted as an open request
	}
	bytes     int64       // transferred but not yet charged
	claim     quota.Claim // memory reserved for processing the request
	expansion expansion
	coldGate  coldGate
}

// admitAddress applies the per-address limits.
func (u *usage) admitAddress() error {
	if u.callers.address == nil {
		return nil
	}
	u.address.id = u.callers.At(u.req.clientAddr())
	err := u.callers.address.admitRequest(u.req.start, u.address.id)
	u.address.admitted = err == nil
	return err
}

// identify returns the caller of the request. If who is nil, the caller is the client's address.
func (u *usage) identify(who *access.Principal) quota.Caller {
	if who != nil {
		return u.callers.Named(who.Name)
	}
	return u.callers.At(u.req.clientAddr())
}

// admitCaller applies the per-caller limits.
func (u *usage) admitCaller() error {
	if u.callers.caller == nil {
		return nil
	}
	u.caller.id = u.req.origin.Caller
	err := u.callers.caller.admitRequest(u.req.start, u.caller.id)
	u.caller.admitted = err == nil
	return err
}

// throttleInvalidKey replaces an authentication failure with a 429 problem if the address has had
// too many such failures. Otherwise it returns err.
func (u *usage) throttleInvalidKey(err error) error {
	var p *problem
	if !errors.As(err, &p) || p.code != codeUnauthenticated {
		return err
	}
	by := u.callers
	if wait := by.invalidKeys.Admit(u.req.start, by.At(u.req.clientAddr())); wait > 0 {
		by.invalidKeysLimited.Inc()
		return rateLimited("too many invalid access keys from this address; requests with a valid key are still served", wait)
	}
	return err
}

// admitRequest counts a request as open, or returns a 429 problem if the caller is over a limit.
func (b *rateLimiter) admitRequest(now time.Time, who quota.Caller) error {
	if wait := b.bytes.Wait(now, who); wait > 0 {
		b.bytesLimited.Inc()
		return rateLimited("you have exceeded the limit on bytes sent and received per second", wait)
	}
	if wait := b.requests.Admit(now, who); wait > 0 {
		b.requestsLimited.Inc()
		return rateLimited("you have exceeded the limit on requests per second", wait)
	}
	if !b.open.Enter(who) {
		b.openLimited.Inc()
		return rateLimited("you have reached the limit on concurrent requests", time.Second)
	}
	return nil
}

func rateLimited(detail string, wait time.Duration) *problem {
	return &problem{status: http.StatusTooManyRequests, code: codeRateLimited, detail: detail, retryAfter: wait}
}

// addBytes records n bytes of a request or response body.
func (u *usage) addBytes(n int) {
	u.bytes += int64(n)
	if u.bytes >= chargeChunkSize {
		u.chargeBytes()
	}
}

// chargeBytes charges the recorded bytes to the caller and its address.
func (u *usage) chargeBytes() {
	now := time.Now()
	if u.address.admitted {
		u.callers.address.bytes.Take(now, u.address.id, u.bytes)
	}
	if u.caller.admitted {
		u.callers.caller.bytes.Take(now, u.caller.id, u.bytes)
	}
	u.bytes = 0
}

// releaseLimits charges the remaining bytes and stops counting the request as open.
func (u *usage) releaseLimits() {
	if !u.address.admitted && !u.caller.admitted {
		return
	}
	u.chargeBytes()
	if u.address.admitted {
		u.callers.address.open.Leave(u.address.id)
	}
	if u.caller.admitted {
		u.callers.caller.open.Leave(u.caller.id)
	}
}
