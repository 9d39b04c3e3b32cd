//go:build large

package large

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/scribe-ledger/scribe/client"
)

// tenants are ordered by size. Each owns the prefixes NAME/ and orders/NAME/.
var tenants = []string{"fleet", "shop", "bank", "clinic", "kiosk"}

const (
	roundWrites = 2000
	customers   = 200
	products    = 50
	payers      = 1000
	patients    = 500
	hotAccount  = "bank/accounts/merchant" // receives every transfer
)

// A kind is a class of writes. The value and the subject of a write depend only on its kind and its
// number, so the model need not store them.
type kind struct {
	tenant  string
	value   func(number int64) string
	subject func(number int64) string // nil if the values are not erasable
}

var (
	event       = &kind{tenant: "fleet", value: eventValue}
	invoice     = &kind{tenant: "shop", value: invoiceValue}
	profile     = &kind{tenant: "shop", value: profileValue, subject: personName}
	product     = &kind{tenant: "shop", value: productValue}
	shopOrder   = &kind{tenant: "shop", value: orderValue}
	transfer    = &kind{tenant: "bank", value: transferValue}
	balance     = &kind{tenant: "bank", value: balanceValue}
	visit       = &kind{tenant: "clinic", value: visitValue, subject: personName}
	scan        = &kind{tenant: "clinic", value: scanValue}
	clinicOrder = &kind{tenant: "clinic", value: orderValue}
	kioskOrder  = &kind{tenant: "kiosk", value: orderValue}
)

// draw returns a pseudo-random number below limit that depends only on its arguments.
func draw(number int64, field uint64, limit int64) int64 {
	var source rand.PCG
	source.Seed(uint64(number), field)
	return int64(source.Uint64() % uint64(limit))
}

// noise returns text that compresses to about half of its 16 × words bytes.
func noise(number int64, words int) string {
	var text strings.Builder
	for i := range words {
		fmt.Fprintf(&text, "%016x", draw(number, uint64(100+i), 1<<62))
	}
	return text.String()
}

// unorderedKey returns a key whose position is unrelated to its number, like one with a UUID.
func unorderedKey(prefix string, number int64) string { return prefix + noise(number, 1) }

func invoiceKey(id int64) string { return fmt.Sprintf("shop/invoices/%08d", id) }

func customerOf(invoice int64) int64 { return draw(invoice, 1, customers) }
func amountOf(invoice int64) int64   { return draw(invoice, 2, 1000) }

// dateOf returns "" for an invoice without a date, which only the index's supplement lists.
func dateOf(invoice int64) string {
	if invoice%13 == 0 {
		return ""
	}
	return fmt.Sprintf("2026-%02d-%02d", 1+draw(invoice, 3, 12), 1+draw(invoice, 4, 28))
}

func invoiceValue(number int64) string {
	date := ""
	if dateOf(number) != "" {
		date = fmt.Sprintf(`"date":%q,`, dateOf(number))
	}
	return fmt.Sprintf(`{"customer":%d,%s"amount":%d,"note":%q}`, customerOf(number), date, amountOf(number), noise(number, 4))
}

func productOf(order int64) int64  { return order % products }
func quantityOf(order int64) int64 { return 1 + draw(order, 5, 20) }

// hasTextQuantity reports whether an order's quantity is a string, which a number index cannot cover.
func hasTextQuantity(order int64) bool { return order == 0 || order == 3*products }

func orderValue(number int64) string {
	if hasTextQuantity(number) {
		return fmt.Sprintf(`{"product":%d,"quantity":"a dozen"}`, productOf(number))
	}
	return fmt.Sprintf(`{"product":%d,"quantity":%d}`, productOf(number), quantityOf(number))
}

// The shop and the clinic use the same names for their subjects.
func personOf(number int64) int64    { return number % patients }
func personName(number int64) string { return fmt.Sprint("person-", personOf(number)) }

func visitValue(number int64) string {
	return fmt.Sprintf(`{"patient":%d,"note":%q}`, personOf(number), noise(number, 6))
}

func eventValue(number int64) string {
	return fmt.Sprintf(`{"vehicle":%d,"reading":%q}`, draw(number, 6, 5000), noise(number, 2+int(draw(number, 7, 16))))
}

func payerOf(transfer int64) string {
	return fmt.Sprintf("bank/accounts/payer-%04d", draw(transfer, 8, payers))
}

func centsOf(transfer int64) int64 { return 1 + draw(transfer, 9, 10_000) }

func transferValue(number int64) string {
	return fmt.Sprintf(`{"from":%q,"cents":%d}`, payerOf(number), centsOf(number))
}

// The number of a balance is the balance itself.
func balanceValue(number int64) string { return fmt.Sprint(number) }
func profileValue(number int64) string { return fmt.Sprintf(`{"address":%q}`, noise(number, 2)) }
func productValue(number int64) string {
	return fmt.Sprintf(`{"id":"%d","name":"item %d"}`, number, number)
}
func scanValue(number int64) string { return noise(number, 20_000) }

// A generator makes the same sequence of writes in every run.
type generator struct {
	rounds   int
	made     map[*kind]int64 // the number of the next write of each kind
	invoices int64           // the id of the next new invoice
	deletes  int64
	balances map[string]int64
}

func newGenerator() *generator {
	return &generator{made: make(map[*kind]int64), balances: make(map[string]int64)}
}

// nextRound returns about roundWrites writes, as one list per tenant.
func (g *generator) nextRound() [][]*write {
	shop := g.newInvoices(220)
	shop = append(shop, g.correctInvoices(40)...)
	if g.rounds > 0 { // a batch can delete only keys that existed before it
		shop = append(shop, g.deleteInvoices(10)...)
	}
	shop = append(shop, g.updateProfiles(9)...)
	shop = append(shop, g.putUnordered(shopOrder, "orders/shop/", 100)...)

	clinic := g.putUnordered(visit, "clinic/visits/", 150)
	clinic = append(clinic, g.putUnordered(clinicOrder, "orders/clinic/", 10)...)
	if g.rounds%50 == 0 {
		clinic = append(clinic, g.putUnordered(scan, "clinic/scans/", 1)...)
	}
	g.rounds++
	return [][]*write{
		g.putUnordered(event, "fleet/events/", 1100),
		shop,
		g.transfers(120),
		clinic,
		g.putUnordered(kioskOrder, "orders/kiosk/", 1),
	}
}

// put returns the next write of a kind.
func (g *generator) put(k *kind, key string) *write {
	w := &write{kind: k, op: client.OpPut, key: key, number: g.made[k]}
	g.made[k]++
	return w
}

func (g *generator) putUnordered(k *kind, prefix string, count int) (writes []*write) {
	for range count {
		writes = append(writes, g.put(k, unorderedKey(prefix, g.made[k])))
	}
	return writes
}

func (g *generator) updateProfiles(count int) (writes []*write) {
	for range count {
		writes = append(writes, g.put(profile, fmt.Sprint("shop/people/", personOf(g.made[profile]))))
	}
	return writes
}

func (g *generator) newInvoices(count int) (writes []*write) {
	for range count {
		writes = append(writes, g.put(invoice, invoiceKey(g.invoices)))
		g.invoices++
	}
	return writes
}

// correctInvoices overwrites invoices of any age whose ids end in 1 to 4. The new version usually
// has another customer.
func (g *generator) correctInvoices(count int) (writes []*write) {
	for range count {
		number := g.made[invoice]
		id := 10*draw(number, 10, g.invoices/10) + 1 + number%4
		writes = append(writes, g.put(invoice, invoiceKey(id)))
	}
	return writes
}

// deleteInvoices deletes the oldest live invoices whose ids end in 9.
func (g *generator) deleteInvoices(count int) (writes []*write) {
	for range count {
		writes = append(writes, &write{kind: invoice, op: client.OpDelete, key: invoiceKey(10*g.deletes + 9)})
		g.deletes++
	}
	return writes
}

// transfers returns three writes for each transfer: its record, the debit and the credit.
func (g *generator) transfers(count int) (writes []*write) {
	for range count {
		number := g.made[transfer]
		record := g.put(transfer, unorderedKey("bank/transfers/", number))
		debit := g.add(payerOf(number), -centsOf(number))
		credit := g.add(hotAccount, centsOf(number))
		writes = append(writes, record, debit, credit)
	}
	return writes
}

func (g *generator) add(account string, amount int64) *write {
	g.balances[account] += amount
	return &write{kind: balance, op: client.OpAdd, key: account, number: g.balances[account], amount: amount}
}
