package witness

import (
	"fmt"
	"net/http"
	"time"
)

// Trouble is what is wrong with a witness. The last two may be the fault of the ledger.
type Trouble string

// A witness that cosigns has no trouble: the empty one.
const (
	Silent  Trouble = "silent"  // it does not answer, or says that it has an error of its own
	Refuses Trouble = "refuses" // it does not know the ledger, or its key
	Wrong   Trouble = "wrong"   // it answers with what is no cosignature of this checkpoint
	Ahead   Trouble = "ahead"   // it has cosigned more entries than the ledger has signed
	Forked  Trouble = "forked"  // it has cosigned other entries than the ledger has
)

// disagrees says that the witness reports another history than the ledger's. Only a cosignature ends such a trouble.
func (t Trouble) disagrees() bool { return t == Ahead || t == Forked }

const (
	// The pauses after requests that bring no cosignature: each is twice the one before.
	firstPause = time.Second
	lastPause  = time.Minute
	// maxRetryAfter bounds the pause that a witness may ask for.
	maxRetryAfter = 5 * time.Minute
	// silentAfter is how many requests in a row have to fail until a witness counts as silent.
	silentAfter = 3
	// aheadAfter is how long a witness has to be ahead until that is a trouble: another member may have signed a checkpoint that is
	// on its way to this one.
	aheadAfter = 5 * time.Second
	// maxSteps is how often in a row a witness may name another size: another member may ask it at the same time.
	maxSteps = 3
)

// state is what is known of a witness.
type state struct {
	size   uint64    // of the checkpoint that it has cosigned last, as far as is known
	signed time.Time // when it has; zero unless this node has asked for it
	sent   uint64    // size of the last checkpoint that it was sent and has not cosigned; 0 for none
	asked  bool      // a request is under way
	next   time.Time // it is not asked before
	heard  time.Time // when it has answered last, or failed to

	failures int       // requests in a row that brought nothing
	steps    int       // sizes in a row that it has named
	ahead    time.Time // since when it has cosigned more than the ledger has signed; zero when it has not
	trouble  Trouble
	detail   string // what it did last, in words; empty after a cosignature
}

// judge takes an answer, and returns the cosignature that it brings; the zero one for none. newest is the size of the newest checkpoint
// that the ledger has signed, as far as this node knows.
func (s *state) judge(key *Key, to *ask, a *answer, newest uint64, now time.Time) Cosignature {
	if a.status == http.StatusOK {
		c, err := key.find(to.text, a.body)
		if err == nil && c.Time.After(now.Add(maxAhead)) {
			err = fmt.Errorf("it is of a time to come, %s: one of the two clocks is wrong", c.Time.UTC().Format(time.RFC3339))
		}
		if err != nil {
			s.fail(Wrong, "its answer does not count: "+err.Error(), now)
			return Cosignature{}
		}
		*s = state{size: to.size, signed: c.Time, heard: now}
		return c
	}
	size, named := a.size()
	switch {
	case named && size > newest:
		s.isAhead(size, newest, now)
	case named && size != to.old && s.steps < maxSteps:
		s.steps++
		s.size, s.next, s.ahead = size, now, time.Time{}
	case named && (size != to.size || to.old != to.size):
		s.fail(Wrong, fmt.Sprintf("it has cosigned %d entries, as it says, and takes no checkpoint that goes on from there", size), now)
	default:
		trouble, detail := a.refusal(to)
		s.fail(trouble, detail, now)
		s.next = now.Add(max(s.next.Sub(now), min(a.retryAfter, maxRetryAfter)))
	}
	return Cosignature{}
}

// fail notes a request that brought nothing, and lets the witness rest.
func (s *state) fail(t Trouble, detail string, now time.Time) {
	s.failures++
	s.steps = 0
	s.next = now.Add(pause(s.failures))
	if s.trouble.disagrees() && !t.disagrees() {
		return
	}
	s.detail = detail
	if t != Silent || s.failures >= silentAfter {
		s.trouble = t
	}
}

// pause is how long a witness rests after failures in a row.
func pause(failures int) time.Duration {
	d := firstPause
	for i := 1; i < failures && d < lastPause; i++ {
		d *= 2
	}
	return min(d, lastPause)
}

// isAhead notes that a witness has cosigned more than the ledger has signed. It is asked again: what is missing here may come yet.
func (s *state) isAhead(size, newest uint64, now time.Time) {
	if s.ahead.IsZero() {
		s.ahead = now
	}
	s.size = size
	t := s.trouble
	if now.Sub(s.ahead) >= aheadAfter {
		t = Ahead
	}
	s.fail(t, fmt.Sprintf("it says that it has cosigned %d entries of this ledger, which has signed %d: the ledger may have lost entries, "+
		"or somebody else signs with its key", size, newest), now)
}
