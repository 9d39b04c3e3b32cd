package httpapi_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// decidedRules declares the book of setWalletRules, so that the node decides it.
var decidedRules = strings.Replace(setWalletRules, "/v1/accounts", "/v1/accounts?new_book=node", 1)

// paymentOf returns the JSON of a transfer without bounds. Each of fields starts with a comma.
func paymentOf(key, from, to string, amount int, fields ...string) string {
	return fmt.Sprintf(`{"key":%q,"adds":[{"key":%q,"amount":%d},{"key":%q,"amount":%d}]%s}`, key, from, -amount, to, amount,
		strings.Join(fields, ""))
}

func reservationOf(key, payer string, amount int) string {
	return fmt.Sprintf(`{"key":%q,"hold":{"action":"reserve","timeout":600},"adds":[{"key":%q,"amount":%d}]}`, key, payer, -amount)
}

func captureOf(key, payee string, amount int) string {
	return fmt.Sprintf(`{"key":%q,"hold":{"action":"capture"},"adds":[{"key":%q,"amount":%d}]}`, key, payee, amount)
}

func voidOf(key string) string { return fmt.Sprintf(`{"key":%q,"hold":{"action":"void"}}`, key) }

func post(body string) string { return "POST /v1/transfers " + body }

// wantOutcomes sends a list, and compares the outcome or the problem's code of each result. fields is empty,
// or ends with a comma.
func (c *caller) wantOutcomes(want, fields string, transfers ...string) reply {
	c.t.Helper()
	response := c.want(200, post(`{`+fields+`"transfers":[`+strings.Join(transfers, ",")+`]}`))
	type result struct {
		Outcome string
		Problem struct{ Code string }
	}

	var got []string
	for _, r := range decode[struct{ Results []result }](c, response.body).Results {
		got = append(got, cmp.Or(r.Outcome, r.Problem.Code))
	}
	if strings.Join(got, " ") != want {
		c.t.Fatalf("got %.300q, want %.300q; the response is %.900s", got, want, response.body)
	}
	return response
}

// startDecidedBook is like startBook, for a book that the node decides.
func startDecidedBook(t *testing.T) *caller {
	admin := startNode(t).as("root", "admin", "")
	admin.want(200, decidedRules).has(`"decided_by":"node"`)
	admin.want(200, post(paymentOf("t/pay/top-up", bankEUR, annEUR, 100))).has(`"outcome":"applied"`, `"balances":["-100","100"]`)
	return admin
}

func TestNodeAppliesTheBoundsOfItsBook(t *testing.T) {
	app := startDecidedBook(t).as("app", "writer", `,"append_only":true,"allow_adds":true`)
	withMin := func(key, minimum string) string {
		return strings.Replace(paymentOf(key, annEUR, shopEUR, 60), `"amount":-60`, `"amount":-60,"min":`+minimum, 1)
	}

	app.want(200, post(withMin("t/pay/1", "50"))).has(`"outcome":"declined"`, `"bound":"50","source":"request"`)
	app.want(200, post(paymentOf("t/pay/2", annEUR, shopEUR, 60))).has(`"outcome":"applied"`)
	app.want(200, post(withMin("t/pay/3", "-500"))).has(`"balance":"40","bound":"0","source":"rules"`)

	// Bounds are no part of the content, and amounts and data are.
	app.wantOutcomes("applied_before declined conflict conflict", "", withMin("t/pay/2", "7"), paymentOf("t/pay/1", annEUR, shopEUR, 60),
		paymentOf("t/pay/2", annEUR, shopEUR, 61), paymentOf("t/pay/2", annEUR, shopEUR, 60, `,"data":1`))
}

func TestOlderBookDemandsItsBounds(t *testing.T) {
	admin := startBook(t)
	admin.want(200, decidedRules).lacks("decided_by") // The parameter converts no existing book.
	admin.want(409, post(paymentOf("t/pay/1", annEUR, shopEUR, 5))).breaks("minimum", annEUR)
	admin.want(409, post(strings.Replace(paymentOf("t/pay/1", bankEUR, shopEUR, 5), "-5", `-5,"force":true`, 1))).breaks("decided_by", bankEUR)

	admin.want(200, strings.Replace(setWalletRules, `{"records"`, `{"decided_by":"node","records"`, 1))
	admin.want(200, setWalletRules).has(`"decided_by":"node"`) // A document without the field keeps it.
	admin.want(200, post(paymentOf("t/pay/1", annEUR, shopEUR, 5))).has(`"outcome":"applied"`)

	// A client of the last release stores no record any more, but its redelivery still finds the outcome.
	admin.want(409, batchOf(paymentOps("t/pay/2", move(annEUR, shopEUR, 5))...)).breaks("decided_by", "t/pay/2").has("upgrade your client")
	redelivery := paymentOps("t/pay/top-up", move(bankEUR, annEUR, 100))
	redelivery[0] = strings.Replace(redelivery[0], "{", `{"if_none_match":"*",`, 1)
	admin.want(412, batchOf(redelivery...)).has(`"op_index":0`)
}

func TestListIsDecidedInItsOrder(t *testing.T) {
	admin := startDecidedBook(t)
	admin.wantOutcomes("declined applied applied applied applied conflict applied_before declined declined", "",
		paymentOf("t/pay/early", annEUR, shopEUR, 150),
		paymentOf("t/pay/more", bankEUR, annEUR, 100),
		paymentOf("t/pay/late", annEUR, shopEUR, 150),
		reservationOf("t/pay/hold", annEUR, 50),
		captureOf("t/pay/hold", shopEUR, 20),
		voidOf("t/pay/hold"),
		paymentOf("t/pay/late", annEUR, shopEUR, 150),
		voidOf("t/pay/unseen"),
		reservationOf("t/pay/unseen", annEUR, 1),
	)
	admin.wantList("GET /v1/range?prefix=t/w/", annEUR+"=30 "+annEUR+"+held=0 "+bankEUR+"=-200 "+shopEUR+"=170")
}

func TestTransferWithoutOutcomeBlocksOnlyDeclines(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	admin.want(201, "PUT /v1/kv/text no number")
	bounded := func(key, from, to string) string {
		return strings.Replace(paymentOf(key, from, to, 5), `"amount":-5`, `"amount":-5,"min":0`, 1)
	}

	// Only applying the first transfer finds its fault, when the others are already in the log.
	list := []string{paymentOf("1", "text", "ann", 5), bounded("2", "ann", "shop"), bounded("3", "shop", "bank"),
		bounded("4", "bob", "ann"), paymentOf("5", "bank", "ann", 1), paymentOf("1", "bank", "ann", 5)}
	admin.wantOutcomes("not_an_integer earlier_undecided earlier_undecided declined applied earlier_undecided", "", list...).
		has(`"undecided":["1","text","ann","2","shop","3","bank"]`)

	admin.wantOutcomes("earlier_undecided declined", `"undecided":["ann"],`, list[1], bounded("6", "eve", "ann"))
	admin.wantOutcomes("not_an_integer declined declined", `"skip_rejected":true,`, list[:3]...)
}

func TestRetryWithItsSaltIsApplied(t *testing.T) {
	admin := startDecidedBook(t)
	salt := `,"salt":"` + strings.Repeat("7", 32) + `"`
	request := paymentOf("t/pay/1", annEUR, shopEUR, 5, salt, `,"subject":"ann","data":"tea"`)

	for range 2 {
		admin.want(200, "POST /v1/transfers?prove=state "+request).has(`"outcome":"applied"`, `"record":`, `"answer":`, `"state":`)
	}
	admin.as("other", "writer", "").want(200, "POST /v1/transfers?prove=state "+request).has("applied_before").lacks(`"record":`)
	admin.want(422, post(paymentOf("t/pay/2", annEUR, shopEUR, 5, salt))).has("idempotency_mismatch")
}

func TestKeyStoreOutageFailsOnlyTransfersWithSubjects(t *testing.T) {
	admin := startDecidedBook(t)
	private := func(key, name string) string {
		return paymentOf(key, bankEUR, shopEUR, 1, fmt.Sprintf(`,"subject":%q,"data":1`, name))
	}
	admin.want(200, post(private("t/pay/first", "ann")))

	admin.isStoreDown.Store(true)
	admin.wantOutcomes("applied key_store_unavailable applied key_store_unavailable", "", paymentOf("t/pay/1", annEUR, shopEUR, 1),
		private("t/pay/2", "bob"), paymentOf("t/pay/3", annEUR, shopEUR, 1), private("t/pay/4", "eve"))
}

func TestCallerLearnsNothingOfOtherKeys(t *testing.T) {
	admin := startDecidedBook(t)
	admin.want(200, post(reservationOf("t/pay/hold", annEUR, 50)))

	shop := admin.as("shop", "writer", `,"prefixes":["t/w/shop/"]`)
	shop.wantOutcomes("forbidden forbidden", "", voidOf("t/pay/hold"), captureOf("t/pay/none", shopEUR, 1)).lacks(annEUR)

	clerk := admin.as("clerk", "writer", `,"prefixes":["t/w/shop/","t/pay/"]`)
	clerk.wantOutcomes("hold_exceeded forbidden", `"skip_rejected":true,`, captureOf("t/pay/hold", shopEUR, 51), voidOf("t/pay/hold"))
	clerk.want(403, post(captureOf("t/pay/hold", shopEUR, 1)))
	admin.want(200, post(captureOf("t/pay/hold", shopEUR, 1))).has(`"key":"t/pay/hold+close","outcome":"applied"`)
}

func TestLimitsOfLists(t *testing.T) {
	admin := startDecidedBook(t)
	var list []string
	for i := range transfer.MaxListed + 1 {
		list = append(list, paymentOf(fmt.Sprint("t/pay/", i), bankEUR, shopEUR, 1))
	}

	admin.want(413, post(`{"transfers":[`+strings.Join(list, ",")+`]}`)).has("batch_too_large")
	admin.want(400, post(`{"transfers":[`+list[0]+`,{"key":"k"}]}`)).has(`"op_index":1`)
	admin.want(400, post(list[0]), of("ann")).has("X-Scribe-Subject")
	admin.wantOutcomes(strings.TrimSpace(strings.Repeat("applied ", transfer.MaxListed)), "", list[:transfer.MaxListed]...)
}

func TestAccountThatHadASubjectCanBePaid(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	admin.want(201, "PUT /v1/kv/"+annEUR+" 0", of("ann"))
	admin.want(409, decidedRules).breaks("opening_state", annEUR)
	admin.want(200, "DELETE /v1/kv/"+annEUR)
	admin.want(409, post(paymentOf("t/pay/1", bankEUR, annEUR, 5))).has("add_to_subject")

	admin.want(200, decidedRules)
	admin.want(200, post(paymentOf("t/pay/1", bankEUR, annEUR, 5))).has(`"balances":["-5","5"]`)
}

func TestChangeOfRulesCannotUndoAnother(t *testing.T) {
	admin := startDecidedBook(t)
	version := decode[struct{ Books []struct{ Version string } }](admin, admin.want(200, "GET /v1/accounts").body).Books[0].Version
	edit := func(fields string) string {
		return strings.Replace(setWalletRules, `{"records"`, `{`+fields+`,"records"`, 1)
	}
	first, second := `"terms_by":["risk"],"version":"`+version+`"`, `"terms_by":[],"force_by":["ops"],"version":"`+version+`"`

	admin.want(200, edit(first))
	admin.want(200, edit(first)) // The rules are already equal.
	admin.want(409, edit(second)).breaks("version", "t/pay/")

	admin.want(400, edit(`"version":""`)).has("version")

	admin.want(200, edit(`"force_by":["ops"]`))
	admin.want(200, "GET /v1/accounts").has(`"terms_by":["risk"],"force_by":["ops"]`)
	admin.want(200, edit(`"terms_by":[]`))
	admin.want(200, "GET /v1/accounts").lacks("terms_by")
}
