//go:build large

package large

import (
	"fmt"

	"github.com/scribe-ledger/scribe/client"
)

// oldestCustomer is the customer of the first invoice, which has no date and is never overwritten.
var oldestCustomer = fmt.Sprint(customerOf(0))

// ofOldestCustomer returns the result of a query of the index by-customer among some invoices.
func ofOldestCustomer(invoices versions) versions {
	matches := invoices.where(func(w *write) bool { return !w.isDelete() && customerOf(w.number) == customerOf(0) })
	return matches.inIndexOrder(dateOf)
}

// queryOwnIndex queries an index of one tenant. The results include invoices without a date, which
// only the supplement has, and exclude those that were deleted or moved to another customer.
func queryOwnIndex(l *ledger) {
	all := l.model.writes.under("shop/invoices/")
	past := all.past()
	current := ofOldestCustomer(all.live())
	inPeriod := current.where(func(w *write) bool { return dateOf(w.number) >= "2026-03-01" && dateOf(w.number) < "2026-10-01" })
	eq := []string{oldestCustomer}
	for _, r := range l.readers("shop") {
		r.wantQuery("by-customer", client.QueryOptions{Eq: eq}, current, 0)
		r.wantQuery("by-customer", client.QueryOptions{Eq: eq, Reverse: true}, current.reversed(), 0)
		r.wantQuery("by-customer", client.QueryOptions{Eq: eq, History: true}, ofOldestCustomer(all), 0)
		r.wantQuery("by-customer", client.QueryOptions{Eq: eq, AsOfSeq: &past.seq}, ofOldestCustomer(all.asOfSeq(past.seq).live()), 0)
		r.wantQuery("by-customer", client.QueryOptions{Eq: eq, AsOfTime: past.time()}, ofOldestCustomer(all.asOfTime(past.time()).live()), 0)
		r.wantPrinted(inPeriod, "index", "query", "by-customer", "--eq", oldestCustomer, "--from", "2026-03-01", "--to", "2026-10-01")
	}
}

// querySharedIndex queries an index over the orders of three tenants. Each tenant must get only its
// own orders, and its own count of those that the index cannot evaluate.
func querySharedIndex(l *ledger) {
	const productID = 1 // the first product without an uncovered order
	paddedQuantity := func(order int64) string { return fmt.Sprintf("%02d", quantityOf(order)) }
	for _, key := range []string{"shop", "clinic", "kiosk", unlimited} {
		r := l.reader(key)
		visible := l.model.writes.under("orders/").where(func(w *write) bool { return !r.isTenant() || w.kind.tenant == key })
		regular := visible.where(func(w *write) bool { return productOf(w.number) == productID })
		r.wantQuery("by-product", client.QueryOptions{Eq: []string{fmt.Sprint(productID)}}, regular.inIndexOrder(paddedQuantity), 0)

		if key == "kiosk" {
			continue // in a small ledger, it has no covered order of product 0
		}
		covered := visible.where(func(w *write) bool { return productOf(w.number) == 0 && !hasTextQuantity(w.number) })
		uncovered := visible.where(func(w *write) bool { return hasTextQuantity(w.number) })
		r.wantQuery("by-product", client.QueryOptions{Eq: []string{"0"}, From: "1"}, covered.inIndexOrder(paddedQuantity), len(uncovered))
	}
}

// queryEncrypted finds a person's encrypted visits by a field that the index has in clear.
func queryEncrypted(l *ledger) {
	want := l.model.writes.ofSubject("clinic", personName(leaver)).live()
	for _, r := range l.readers("clinic") {
		r.wantQuery("by-patient", client.QueryOptions{Eq: []string{fmt.Sprint(leaver)}}, want, 0)
	}
}

// wantQuery checks the results of a query, and its exact count of uncovered documents.
func (r *reader) wantQuery(index string, o client.QueryOptions, want versions, uncovered int) {
	what := fmt.Sprintf("query %s with %+v", index, o)
	var coverage client.IndexCoverage
	o.OnCoverage = func(c client.IndexCoverage) { coverage = c }
	o.PageSize = want.pageSize()
	r.wantEntries(what, r.Query(r.ledger.ctx, index, o), want)
	if !coverage.Exact || coverage.Uncovered != uint64(uncovered) {
		r.ledger.t.Fatalf("%s: the coverage is %+v, want exactly %d uncovered", r.describe(what), coverage, uncovered)
	}
}
