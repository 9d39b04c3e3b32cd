package witness

import (
	"fmt"
	"net/http"
	"time"
)

// Trouble is the kind of fault observed for a witness. Ahead and Forked may be the ledger's fault.
type Trouble string

// A witness that cosigns has the empty Trouble.
const (
	Silent  Trouble = "silent"  // it does not respond, or reports an internal error
	Refuses Trouble = "refuses" // it does not know the ledger or its key
	Wrong   Trouble = "wrong"   // its response is not a valid cosignature of the checkpoint
	Ahead   Trouble = "ahead"   // it has cosigned more entries than the ledger has signed
	Forked  Trouble = "forked"  // it has cosigned entries that differ from the ledger's
)

// isConflict reports whether the witness claims a different history from the ledger's. Only a
// cosignature clears such a fault.
func (t Trouble) isConflict() bool { return t == Ahead || t == Forked }

const (
	// The backoff after a failed request doubles from minBackoff to maxBackoff.
	minBackoff = time.Second
	maxBackoff = time.Minute
	// maxRetryAfter limits the delay that a witness can request.
	maxRetryAfter = 5 * time.Minute
	// silentAfter is the number of consecutive failures after which a witness is Silent.
	silentAfter = 3
	// aheadAfter is how long a witness must be ahead before that is a fault. Another member may
	// have signed a checkpoint that has not reached this member yet.
	aheadAfter = 5 * time.Second
	// maxSteps is how many times in a row a witness may report a size other than the expected one.
	// A witness does so when another member queries it concurrently.
	maxSteps = 3
)

// witnessState is what this node knows about a witness.
type witnessState struct {
	size        uint64    // size of its latest known cosigned checkpoint
	signed      time.Time // time of that cosignature; zero unless this node requested it
	sent        uint64    // size of the last checkpoint sent and not cosigned, or 0
	inFlight    bool      // a request is in flight
	next        time.Time // earliest time of the next request
	lastContact time.Time // time of the last response or failure

	failures int       // consecutive failed requests
	steps    int       // consecutive responses with a different size
	ahead    time.Time // since when it has been ahead of the ledger, or zero
	trouble  Trouble
	detail   string // description of the last failure; empty after a cosignature
}

// applyResponse updates the state from a response and returns its cosignature, or the zero value if
// there is none. newest is the size of the latest checkpoint that the ledger is known to have
// signed.
func (s *witnessState) applyResponse(key *Key, to *request, a *response, newest uint64, now time.Time) Cosignature {
	if a.status == http.StatusOK {
		c, err := key.findCosignature(to.text, a.body)
		if err == nil && c.Time.After(now.Add(maxAhead)) {
			err = fmt.Errorf("the cosignature's timestamp %s is in the future: one of the two clocks is wrong", c.Time.UTC().Format(time.RFC3339))
		}
		if err != nil {
			s.recordFailure(Wrong, "invalid response from the witness: "+err.Error(), now)
			return Cosignature{}
		}
		*s = witnessState{size: to.size, signed: c.Time, lastContact: now}
		return c
	}
	size, named := a.conflictSize()
	switch {
	case named && size > newest:
		s.markAhead(size, newest, now)
	case named && size != to.old && s.steps < maxSteps:
		s.steps++
		s.size, s.next, s.ahead = size, now, time.Time{}
	case named && (size != to.size || to.old != to.size):
		s.recordFailure(Wrong, fmt.Sprintf("the witness reports having cosigned %d entries, but accepts no checkpoint that extends them", size), now)
	default:
		trouble, detail := a.classifyFailure(to)
		s.recordFailure(trouble, detail, now)
		s.next = now.Add(max(s.next.Sub(now), min(a.retryAfter, maxRetryAfter)))
	}
	return Cosignature{}
}

// recordFailure records a failed request and backs off.
func (s *witnessState) recordFailure(t Trouble, detail string, now time.Time) {
	s.failures++
	s.steps = 0
	s.next = now.Add(backoffFor(s.failures))
	if s.trouble.isConflict() && !t.isConflict() {
		return
	}
	s.detail = detail
	if t != Silent || s.failures >= silentAfter {
		s.trouble = t
	}
}

// backoffFor returns the delay after a number of consecutive failures.
func backoffFor(failures int) time.Duration {
	d := minBackoff
	for i := 1; i < failures && d < maxBackoff; i++ {
		d *= 2
	}
	return min(d, maxBackoff)
}

// markAhead records that the witness has cosigned more entries than the ledger has signed. The
// witness is queried again later, because the entries that the ledger lacks may still arrive.
func (s *witnessState) markAhead(size, newest uint64, now time.Time) {
	if s.ahead.IsZero() {
		s.ahead = now
	}
	s.size = size
	t := s.trouble
	if now.Sub(s.ahead) >= aheadAfter {
		t = Ahead
	}
	s.recordFailure(t, fmt.Sprintf("the witness reports having cosigned %d entries of this ledger, which has signed %d: the "+
		"ledger may have lost entries, or another party signs with its key", size, newest), now)
}
