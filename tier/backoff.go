package tier

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// backoff tracks the delay before retrying a failed task. It grows with each consecutive failure.
type backoff struct {
	failures int // consecutive failures
	until    time.Time
}

// backoffPolicy returns the delay policy. A task has already retried its requests a few times when
// it fails.
func backoffPolicy() objstore.Backoff { return objstore.Backoff{Base: time.Second, Max: time.Minute} }

// recordFailure counts a failure and returns the retry delay.
func (p *backoff) recordFailure(now time.Time, err error, random float64) time.Duration {
	p.failures++
	after, _ := objstore.Temporary(err)
	d := backoffPolicy().Delay(p.failures, min(after, time.Hour), random)
	p.until = now.Add(d)
	return d
}

// Each segment has its own backoff, so one that cannot be uploaded, evicted or fetched does not
// delay the others. When the number of different segments that fail consecutively reaches
// objstore.StoreFails, the store is assumed to be failing and all segments wait.

// failure holds the last upload or eviction error of one segment, and its backoff.
type failure struct {
	backoff
	problem string
	code    condition.Code // the code of problem
}

// recordFailure counts a failure and returns the retry delay.
func (s *failure) recordFailure(now time.Time, err error, random float64) time.Duration {
	s.code, s.problem = condition.Of(err, condition.StoreUnavailable), nodeapi.Line(err.Error())
	return s.backoff.recordFailure(now, err, random)
}

// summarizeFailures returns the problem of the first segment and the number of others, or the zero
// Report.
func summarizeFailures(failing map[string]*failure) condition.Report {
	if len(failing) == 0 {
		return condition.Report{}
	}
	first := failing[slices.Min(slices.Collect(maps.Keys(failing)))]
	report := condition.Report{Code: first.code, Message: first.problem}
	if len(failing) > 1 {
		report.Message += fmt.Sprintf(" (and %d segments more)", len(failing)-1)
	}
	return report
}

// failureStreak is the set of segments that have failed since the last success.
type failureStreak map[string]bool

// recordFailure adds a segment to the streak. It reports whether to back off from the whole store,
// which is the case if the store requested a pause or too many segments have failed.
func (r *failureStreak) recordFailure(id string, err error) (store bool) {
	if *r == nil {
		*r = make(failureStreak)
	}
	(*r)[id] = true
	after, _ := objstore.Temporary(err)
	return after > 0 || len(*r) >= objstore.StoreFails
}
