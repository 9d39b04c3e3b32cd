//go:build large

package large

import (
	"fmt"
	"strings"
	"testing"
	"text/tabwriter"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const (
	// maxGrowth is the factor by which a count may rise at ten times the data.
	maxGrowth = 2
	// setupRequests is the allowance for what a new client asks first, such as the proof of its access key.
	setupRequests   = 4
	requestsPerPage = 2
)

// A growthJob has an answer of the same size in both ledgers.
type growthJob struct {
	name  string
	key   string // the access key
	pages int64  // determines the limit on its requests
	run   func(*growthLedger, *reader)
	// hasGrowingInput indicates that the node must examine ten times the keys for that answer. Only
	// the entries read may then grow, and at most in proportion.
	hasGrowingInput bool
}

// growthJobs run in order.
var growthJobs = []growthJob{
	{name: "a person's records", key: "shop", pages: 4, run: listRegularsRecords},
	{name: "a person's records", key: "admin", pages: 4, run: listRegularsRecords},
	{name: "oldest page", key: "shop", pages: 1, run: listOldestPage},
	{name: "oldest page", key: unlimited, pages: 1, run: listOldestPage},
	{name: "past period's page", key: "shop", pages: 1, run: listPastPage},
	{name: "past period's page", key: unlimited, pages: 1, run: listPastPage},
	{name: "watch during a foreign erasure", key: "shop", pages: 3, run: watchDuringForeignErasure},
	{name: "erase a person", key: "shop", pages: 5, run: eraseRegular},
	{name: "erase a person whose events grow", key: "shop", pages: 5, run: eraseHeavyUser, hasGrowingInput: true},
	{name: "list of subjects", key: "shop", pages: 1, run: listErasedSubjects},
}

// TestGrowth checks that jobs cost what they return, whatever the size of the ledger.
func TestGrowth(t *testing.T) {
	checkEntriesFlag(t)
	small := measureJobs(t, "tenth", 1)
	large := measureJobs(t, "whole", 10)

	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 3, ' ', 0)
	fmt.Fprintln(table, "JOB\tAS\tREQUESTS\tBYTES\tENTRIES READ")
	for i, job := range growthJobs {
		from, to := small[i], large[i]
		fmt.Fprintf(table, "%s\t%s\t%d → %d\t%d → %d\t%d → %d\n", job.name, job.key,
			from.requests, to.requests, from.bytes, to.bytes, from.entries, to.entries)
		job.checkCosts(t, from, to)
	}
	testkit.NoError(t, table.Flush())
	t.Logf("costs at %d → %d writes:\n%s", *entries/10, *entries, &text)
}

// measureJobs returns the cost of each job on a new ledger. A subtest stops that ledger afterwards.
func measureJobs(t *testing.T, name string, tenths int) (costs []cost) {
	t.Run(name, func(t *testing.T) {
		g := startGrowthLedger(t, tenths)
		for _, job := range growthJobs {
			costs = append(costs, g.meter.measure(func() { job.run(g, g.reader(job.key)) }))
		}
	})
	if len(costs) < len(growthJobs) {
		t.Fatalf("only %d of %d jobs were measured", len(costs), len(growthJobs))
	}
	return costs
}

func (job growthJob) checkCosts(t *testing.T, small, large cost) {
	what := job.name + ", as " + job.key
	checkGrowth := func(unit string, from, to, factor int64) {
		if from == 0 || to == 0 {
			t.Errorf("%s: the meter has counted no %s", what, unit)
		} else if to > factor*from {
			t.Errorf("%s: the %s grow from %d to %d", what, unit, from, to)
		}
	}
	checkGrowth("requests", small.requests, large.requests, maxGrowth)
	checkGrowth("bytes", small.bytes, large.bytes, maxGrowth)
	entriesFactor := int64(maxGrowth)
	if job.hasGrowingInput {
		entriesFactor *= 10
	}
	checkGrowth("entries read", small.entries, large.entries, entriesFactor)

	requests := max(small.requests, large.requests)
	limit := setupRequests + job.pages*requestsPerPage
	if requests > limit {
		t.Errorf("%s: %d requests, want at most %d", what, requests, limit)
	}
}
