package doctor

import (
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
)

// checkBooks reports the books that a tenant cuts through. Closing that tenant would freeze a part of them.
// It also notes the books that the node does not decide.
func (d *diagnosis) checkBooks() {
	if d.best == nil {
		return
	}

	for _, b := range d.best.Status.SplitBooks {
		evidence := fmt.Sprintf("the tenant %s cuts through the book %s", humanize.Line(b.Tenant), humanize.Key(b.Records))
		d.addFinding(Warning, runbook.SplitBook, "a tenant owns only a part of a book", evidence,
			Step{"Compare the book's prefixes with the tenant's", "scribe accounts show" + d.bestEndpoint()},
			Step{"Stop its writers, close its holds, drop the book, and declare a book for each owner", "scribe accounts drop RECORDS" + d.bestEndpoint()})
	}

	for _, records := range d.best.UndecidedBooks {
		d.addFinding(Notice, runbook.UndecidedBook, "the node does not decide a book, so it has no freezes, and no audit checks its declines",
			fmt.Sprintf("the book %s has no decided_by", humanize.Key(records)),
			Step{"Upgrade the book's auditors and paying clients first. Then save its rules",
				"scribe accounts show RECORDS" + d.bestEndpoint() + " >rules.json"},
			Step{`Add "decided_by":"node" to them, and set them as an admin`, "scribe accounts set rules.json" + d.bestEndpoint()})
	}
}
