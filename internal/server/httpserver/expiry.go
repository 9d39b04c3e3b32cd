package httpserver

import (
	"crypto/x509"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
)

// expiryCheckInterval is how long a running request or an idle connection can outlive its client's
// certificate. A new request is checked when it starts.
//
// The server polls, because a certificate expires by the wall clock. A timer per connection would
// count monotonic time, and so miss a step of the clock or a suspension of the machine.
const expiryCheckInterval = time.Second

// expiryOfChains returns the time after which none of a client's verified chains is valid, or the
// zero time if there are none. A chain ends with its first certificate that expires. The longest
// lasting chain counts, because a handshake needs only one, as when a CA has been renewed.
func expiryOfChains(chains [][]*x509.Certificate) time.Time {
	var latest time.Time
	for _, chain := range chains {
		first := slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
		if first.NotAfter.After(latest) {
			latest = first.NotAfter
		}
	}
	return latest
}

// closeExpiredClients closes the connections whose certificates expire, until the server is closed.
func (s *Server) closeExpiredClients() {
	for backoff.Sleep(s.alive, expiryCheckInterval) == nil {
		for _, c := range s.slots.findExpired() {
			// Closing beneath TLS cannot block, and a client cannot take it for the end of a response.
			_ = c.Close()
		}
	}
}

// setExpiry records when the certificate of c expires. The zero time means never.
func (s *slotTable) setExpiry(c *conn, expires time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.expires = expires
	s.noteExpiry(expires)
}

// noteExpiry lowers nextExpiry to expires, if that is earlier. The caller must hold s.mu.
func (s *slotTable) noteExpiry(expires time.Time) {
	if expires.IsZero() {
		return
	}
	if s.nextExpiry.IsZero() || expires.Before(s.nextExpiry) {
		s.nextExpiry = expires
	}
}

// hasPassed reports whether an expiry is set and is in the past.
func (s *slotTable) hasPassed(expires time.Time) bool {
	return !expires.IsZero() && s.now().After(expires)
}

// findExpired returns the connections whose certificates have expired, which the caller must close.
func (s *slotTable) findExpired() (expired []*conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.hasPassed(s.nextExpiry) {
		// Visiting thousands of connections every second would delay the requests that need s.mu.
		return nil
	}

	s.nextExpiry = time.Time{}
	for _, q := range []*queue{&s.waiting, &s.silent, &s.idle, &s.busy} {
		for c := q.first; c != nil; c = c.next {
			if s.hasPassed(c.expires) {
				expired = append(expired, c)
			} else {
				s.noteExpiry(c.expires)
			}
		}
	}
	return expired
}
