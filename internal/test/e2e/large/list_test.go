//go:build large

package large

import (
	"slices"

	"github.com/scribe-ledger/scribe/client"
)

// listRanges lists ranges whose keys are spread over all segments, have old versions or are deleted.
func listRanges(l *ledger) {
	ranges := []struct{ tenant, prefix string }{
		{"fleet", "fleet/events/2a"},
		{"shop", "shop/invoices/0000"},
		{"shop", "shop/people/"},
		{"bank", "bank/accounts/"},
		{"clinic", "clinic/visits/1a"},
		{"kiosk", "orders/kiosk/"},
	}
	for _, keys := range ranges {
		all := l.model.writes.under(keys.prefix)
		past := all.past()
		for _, r := range l.readers(keys.tenant) {
			r.wantRange("now", client.RangeOptions{Prefix: keys.prefix}, all.live())
			r.wantRange("in reverse", client.RangeOptions{Prefix: keys.prefix, Reverse: true}, all.live().reversed())
			r.wantRange("as of a seq", client.RangeOptions{Prefix: keys.prefix, AsOfSeq: &past.seq}, all.asOfSeq(past.seq).live())
			r.wantRange("as of a time, in reverse", client.RangeOptions{Prefix: keys.prefix, AsOfTime: past.time(), Reverse: true},
				all.asOfTime(past.time()).live().reversed())
		}
	}
}

func (r *reader) wantRange(how string, o client.RangeOptions, want versions) {
	o.PageSize = want.pageSize()
	r.wantEntries("range "+o.Prefix+" "+how, r.Range(r.ledger.ctx, o), want)
}

// continueFromCursor checks that a later page shows the state of the first, despite new writes.
func continueFromCursor(l *ledger) {
	const prefix, firstPage = "bank/accounts/payer-", 100
	for _, r := range l.readers("bank") {
		want := l.model.writes.under(prefix).live()
		var cursor string
		r.wantRange("up to a limit", client.RangeOptions{Prefix: prefix, Limit: firstPage, Paging: client.Paging{Cursor: &cursor}}, want[:firstPage])
		l.writeRound()
		r.wantRange("after a cursor", client.RangeOptions{Prefix: prefix, Paging: client.Paging{After: cursor}}, want[firstPage:])
	}
}

func filterRange(l *ledger) {
	const prefix = "shop/invoices/0000"
	want := l.model.writes.under(prefix).live().where(func(w *write) bool { return amountOf(w.number) > 900 })
	for _, r := range l.readers("shop") {
		r.wantPrinted(want, "range", prefix, "--filter", "amount > 900")
	}
}

// listHistories lists all versions of the hot account and of a deleted invoice.
func listHistories(l *ledger) {
	hot := l.model.writes.ofKey(hotAccount)
	for _, r := range l.readers("bank") {
		options := client.HistoryOptions{Values: true, PageSize: hot.pageSize()}
		r.wantEntries("history of the hot account", r.History(l.ctx, hotAccount, options), hot.reversed())
	}
	deleted := l.model.writes.where((*write).isDelete).last().key
	for _, r := range l.readers("shop") {
		r.wantEntries("history of "+deleted, r.History(l.ctx, deleted, client.HistoryOptions{Values: true}), l.model.writes.ofKey(deleted).reversed())
	}
}

// listStatement lists the hot account's newest changes, and old ones.
func listStatement(l *ledger) {
	const lines = 250
	hot := l.model.writes.ofKey(hotAccount)
	past := hot.past()
	for _, r := range l.readers("bank") {
		r.wantStatement(client.StatementOptions{Limit: lines}, hot.reversed()[:lines])
		r.wantStatement(client.StatementOptions{Limit: lines, Before: &past.seq}, hot.asOfSeq(past.seq - 1).reversed()[:lines])
	}
}

// wantStatement checks a statement of the hot account, and returns its lines.
func (r *reader) wantStatement(o client.StatementOptions, want versions) (lines []*client.StatementLine) {
	l := r.ledger
	what := r.describe("statement")
	var rows []row
	for line, err := range r.Statement(l.ctx, hotAccount, o) {
		l.check(what, err)
		lines = append(lines, line)
		rows = append(rows, entryRow(line.Entry))
	}
	l.wantRows(what, slices.Values(rows), want)
	for i, line := range lines {
		if line.Amount.Int64() != want[i].amount || line.Balance.Int64() != want[i].number {
			l.t.Fatalf("%s: entry %d adds %v up to %v, want %d up to %d", what, line.Seq, line.Amount, line.Balance, want[i].amount, want[i].number)
		}
	}
	return lines
}

// listEntries lists the few entries of the smallest tenant, which are spread over the whole ledger.
func listEntries(l *ledger) {
	want := l.model.writes.under("orders/kiosk/")
	for _, r := range l.readers("kiosk") {
		r.wantEntries("entries", r.Entries(l.ctx, client.EntriesOptions{Prefix: "orders/kiosk/"}), want)
	}
}
