package doctor

import (
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
)

// checkExpiry reports why values do not expire on time.
func (d *diagnosis) checkExpiry() {
	if d.leader == 0 || d.best == nil || d.best.Status.Expiry == nil {
		return
	}
	expiry := d.best.Status.Expiry
	evidence := fmt.Sprintf("%s: tenants with a retention: %d, overdue: %d", d.best.name(), expiry.Tenants, expiry.Overdue)
	switch {
	case expiry.IsPaused:
		d.reportPausedExpiry(evidence)
	case !expiry.StalledUntil.IsZero():
		d.addFinding(Warning, runbook.ExpiryLate, "expiry is stalled, because the ledger's time is ahead of the clock",
			fmt.Sprintf("%s: nothing expires until %s", d.best.name(), expiry.StalledUntil.UTC().Format(time.RFC3339)),
			Step{"Check the clock of every member. If all are right, expiry continues by itself at that time", "date -u"})
	case expiry.Overdue > 0:
		d.addFinding(Warning, runbook.ExpiryLate, "expiry is overdue", evidence,
			Step{"Run the daily job by hand, which catches up or says what blocks it. Then repair its schedule",
				"scribe tenant expire --all" + d.bestEndpoint()})
	case expiry.Late > 0:
		d.addFinding(Warning, runbook.ExpiryLate, "expiry is late: some values are readable past their retention",
			fmt.Sprintf("%s, late: %d", evidence, expiry.Late),
			Step{"Missed runs, a jump of the clock or a restore have delayed these values. Keep the daily job running, " +
				"which expires them after that delay. The list marks their tenants", "scribe tenant list" + d.bestEndpoint()})
	}
}

// reportPausedExpiry lists the steps that end the pause. Like the other steps after a restore or a
// recovery, they are a notice while the cluster may be a rehearsal.
func (d *diagnosis) reportPausedExpiry(evidence string) {
	steps := []Step{
		{"The ledger may have lost legal holds, so replay the newest list that you have saved",
			"scribe erase --replay erasures.ndjson" + d.bestEndpoint()},
		{"Check each tenant's months and hold, and repeat the changes that were lost", "scribe tenant list" + d.bestEndpoint()},
		{"Then resume expiry", "scribe tenant resume-expiry" + d.bestEndpoint()},
	}
	urgency := Warning
	if !d.mayOfferTakeover() {
		urgency = Notice
		steps = slices.Concat(d.declareLostSteps(), steps)
	}
	d.addFinding(urgency, runbook.ExpiryLate, "expiry is paused after a restore, a recovery, a failover or a takeover", evidence, steps...)
}
