//go:build large

package large

import (
	"context"

	"github.com/scribe-ledger/scribe/client"
)

// watch follows the invoices from an evicted segment to the end of the ledger, and then through a
// round that is written while the watch is open.
func watch(l *ledger) {
	const prefix, backlog = "shop/invoices/", 2500
	for _, r := range l.readers("shop") {
		what := r.describe("watch")
		ctx, cancel := context.WithTimeout(l.ctx, patience)
		all := l.model.writes.under(prefix)
		pending := all[len(all)-backlog:]
		isLive := false
		for e, err := range r.Watch(ctx, client.WatchOptions{Prefix: prefix, From: &pending[0].seq}) {
			l.check(what, err)
			l.wantRow(what, entryRow(e), pending[0])
			pending = pending[1:]
			if len(pending) == 0 && !isLive {
				isLive = true
				l.writeRound()
				pending = l.model.writes.under(prefix)[len(all):]
			}
			if len(pending) == 0 {
				break
			}
		}
		cancel()
		if len(pending) > 0 {
			l.t.Fatalf("%s ends before %v", what, pending[0].row())
		}
	}
}
