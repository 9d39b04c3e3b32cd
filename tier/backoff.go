package tier

import (
	"time"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// backoff is the pause after work that has failed. The pause grows with each failure in a row.
type backoff struct {
	failures int // in a row
	until    time.Time
}

// backoffPolicy gives the length of these pauses. Each piece of work has already retried its requests a few times when it
// fails.
func backoffPolicy() objstore.Backoff { return objstore.Backoff{Base: time.Second, Max: time.Minute} }

// failed counts a failure and returns the length of the pause that follows.
func (p *backoff) failed(now time.Time, err error, random float64) time.Duration {
	p.failures++
	after, _ := objstore.Temporary(err)
	d := backoffPolicy().Delay(p.failures, min(after, time.Hour), random)
	p.until = now.Add(d)
	return d
}

// A segment that cannot be uploaded, evicted or fetched delays no other segment: it is tried again after a pause of its own.
// Only objstore.StoreFails segments that fail in a row count as a failure of the store, and make all of them wait.

// failure is the last failure of one segment's upload or eviction, and the pause before the next try.
type failure struct {
	backoff
	problem string
	code    condition.Code // the code of problem
}

// failed counts a failure and returns the length of the pause that follows.
func (s *failure) failed(now time.Time, err error, random float64) time.Duration {
	s.code, s.problem = condition.Of(err, condition.StoreUnavailable), nodeapi.Line(err.Error())
	return s.backoff.failed(now, err, random)
}

// failureStreak is the set of segments that have failed since one succeeded.
type failureStreak map[string]bool

// failed adds a segment. It says whether the store is to be left alone: it asks for that, or too many segments fail in a row.
func (r *failureStreak) failed(id string, err error) (store bool) {
	if *r == nil {
		*r = make(failureStreak)
	}
	(*r)[id] = true
	after, _ := objstore.Temporary(err)
	return after > 0 || len(*r) >= objstore.StoreFails
}
