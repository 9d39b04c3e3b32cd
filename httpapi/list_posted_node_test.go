package httpapi_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// withFields returns the JSON of a transfer with further fields.
func withFields(transfer, fields string) string { return "{" + fields + "," + transfer[1:] }

// apply makes a transfer, and returns the seq of its record.
func (c *caller) apply(transfer string) uint64 {
	c.t.Helper()
	return decode[struct{ Seq uint64 }](c, c.want(200, post(transfer)).has(`"outcome":"applied"`).body).Seq
}

// askIncluded requests some ascending seqs, and returns the response.
func (c *caller) askIncluded(status int, query string, seqs ...uint64) reply {
	c.t.Helper()
	var r stateproof.AnswerRequest
	for _, seq := range seqs {
		r.Included = stateproof.AppendSeq(r.Included, seq)
	}
	return c.want(status, fmt.Sprintf("POST /v1/proof/answer?%s %s", query, r.Append(nil)), "Content-Type: "+stateproof.AnswerMediaType)
}

func TestAnswerAddsTheReservationsOfCaptures(t *testing.T) {
	const query = "values=1&reservations=1"
	admin := startDecidedBook(t)
	reserve := func(id, fields string) { admin.apply(withFields(reservationOf("t/pay/"+id, annEUR, 10), fields)) }
	reserve("cold", `"data":"archived"`)
	admin.want(200, "POST /v1/admin/seal")
	reserve("plain", `"data":"coffee"`)
	reserve("private", `"data":"medicine","subject":"ann"`)
	reserve("described", `"data":"replaced"`)
	reserve("voided", `"data":"cancelled"`)
	reserve("large", `"data":"payout"`)
	seqs := []uint64{
		admin.apply(captureOf("t/pay/cold", shopEUR, 1)),
		admin.apply(captureOf("t/pay/plain", shopEUR, 1)),
		admin.apply(captureOf("t/pay/private", shopEUR, 1)),
		admin.apply(withFields(captureOf("t/pay/described", shopEUR, 1), `"data":"its own"`)),
		admin.apply(voidOf("t/pay/voided")),
		admin.apply(strings.Replace(captureOf("t/pay/large", shopEUR, 1), "[", "["+strings.Repeat(`{"key":"t/w/shop/eur","amount":0},`, 990), 1)),
	}

	admin.want(200, "POST /v1/admin/tier?evict=1")
	admin.isArchiveDown.Store(true)
	admin.askIncluded(200, query, seqs...).has("coffee").lacks("archived")
	admin.isArchiveDown.Store(false)
	testkit.Eventually(t, time.Minute, func() string {
		if !strings.Contains(admin.askIncluded(200, query, seqs...).body, "archived") {
			return "the reservation in the archive"
		}
		return ""
	})

	admin.askIncluded(200, query, seqs...).has("coffee", "medicine", "its own", "payout").lacks("replaced", "cancelled")
	admin.askIncluded(200, "values=1", seqs...).has("its own").lacks("coffee", "medicine")
	admin.askIncluded(http.StatusBadRequest, "reservations=1", seqs...)
	admin.as("narrow", "reader", `,"prefixes":["t/pay/plain+close"],"partial_prefix":true`).askIncluded(200, query, seqs...).has("capture").lacks("coffee", "reserve")

	admin.node.Subjects().ForgetAll()
	admin.isStoreDown.Store(true)
	admin.askIncluded(200, query, seqs...).has("coffee", "t/pay/private/data").lacks("medicine")
	admin.isStoreDown.Store(false)
}

func readPosted(t *testing.T, c *client.Client, account string, o client.StatementOptions) (lines []*client.PostedLine) {
	t.Helper()
	for line, err := range c.PostedStatement(t.Context(), account, o) {
		testkit.NoError(t, err)
		lines = append(lines, line)
	}
	return lines
}

// readPostedPages reads all lines with one call for each page.
func readPostedPages(t *testing.T, c *client.Client, account string, o client.StatementOptions) (lines []*client.PostedLine) {
	t.Helper()
	for {
		page := readPosted(t, c, account, o)
		lines = append(lines, page...)
		if uint64(len(page)) < o.Limit {
			return lines
		}
		o.Before = &page[len(page)-1].Seq
	}
}

// A postedItem is a line or a hold of sdk/testdata/posted.json.
type postedItem struct {
	Key, Amount, Balance, Transfer, Hold string
	Accounts                             []string
	Timeout                              int
	Data                                 json.RawMessage
	DataUnavailable                      bool
}

func toPostedItems(lines []*client.PostedLine) []postedItem {
	items := []postedItem{}
	for _, l := range lines {
		items = append(items, postedItem{Amount: l.Amount.String(), Balance: l.Balance.String(), Transfer: l.TransferKey, Hold: l.HoldKey,
			Accounts: l.Accounts, Data: l.Data, DataUnavailable: l.DataUnavailable})
	}
	return items
}

func readHoldItems(t *testing.T, c *client.Client, account string, o client.OpenHoldsOptions) []postedItem {
	t.Helper()
	holds, err := c.OpenHolds(t.Context(), account, o)
	testkit.NoError(t, err)
	items := []postedItem{}
	for _, h := range holds {
		items = append(items, postedItem{Key: h.Key, Amount: h.Amount.String(), Timeout: int(h.Deadline.Sub(h.Time).Seconds()),
			Data: h.Data, DataUnavailable: h.DataUnavailable})
	}
	return items
}

func wantItems(t *testing.T, what string, got, want []postedItem) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		gotText, _ := json.Marshal(got)
		wantText, _ := json.Marshal(want)
		t.Errorf("%s:\ngot  %.2000s\nwant %.2000s", what, gotText, wantText)
	}
}

func TestPostedVectors(t *testing.T) {
	type scenario struct {
		Name   string
		Writes []json.RawMessage
		Views  []struct {
			Account      string
			Lines, Holds []postedItem
		}
	}
	text, err := os.ReadFile("../sdk/testdata/posted.json")
	testkit.NoError(t, err)
	admin := startNode(t).as("root", "admin", "")
	vectors := decode[struct {
		Rules     json.RawMessage
		Scenarios []json.RawMessage
	}](admin, string(text))
	admin.want(200, "PUT /v1/accounts "+string(vectors.Rules))

	limited := admin.as("app", "reader", `,"prefixes":["transfers/","wallets/"]`)
	clients := map[string]*client.Client{
		"unverified": admin.connect(client.Options{Key: admin.secret}, nil),
		"proven":     admin.connect(client.Options{Key: admin.secret, Verifiers: admin.verifiers()}, nil),
		"signed":     admin.connect(client.Options{Key: limited.secret, Verifiers: admin.verifiers()}, nil),
	}
	for i, raw := range vectors.Scenarios {
		s := decode[scenario](admin, strings.ReplaceAll(string(raw), "{n}", fmt.Sprint(i)))
		for _, write := range s.Writes {
			change := decode[struct {
				Account string
				Terms   json.RawMessage
			}](admin, string(write))
			if change.Terms != nil {
				admin.want(200, patch(change.Account, string(change.Terms)))
			} else {
				admin.apply(string(write))
			}
		}

		for name, c := range clients {
			for _, v := range s.Views {
				what := fmt.Sprintf("%s, %s, %s", s.Name, v.Account, name)
				wantItems(t, what, toPostedItems(readPosted(t, c, v.Account, client.StatementOptions{})), v.Lines)
				wantItems(t, what+", paged", toPostedItems(readPostedPages(t, c, v.Account, client.StatementOptions{Limit: 1})), v.Lines)
				wantItems(t, what+", holds", readHoldItems(t, c, v.Account, client.OpenHoldsOptions{}), v.Holds)
			}
		}
	}
}

// A cardModel makes random transfers of annEUR, and follows its posted balance and its holds.
type cardModel struct {
	*rand.Rand
	posted int
	open   []*modelHold // oldest first
}

type modelHold struct {
	key  string
	left int
}

// drawTransfer returns the next request, which will be applied. annEUR has no minimum.
func (m *cardModel) drawTransfer(id int) string {
	key, amount := fmt.Sprint("t/pay/", id), 1+m.IntN(9)
	kind := m.IntN(8)
	switch {
	case kind == 0: // several versions in one line
		m.posted += 3*amount - 1
		credit := fmt.Sprintf(`{"key":%q,"amount":%d},`, annEUR, amount)
		return fmt.Sprintf(`{"key":%q,"adds":[%s{"key":%q,"amount":-1},{"key":%q,"amount":%d}]}`,
			key, strings.Repeat(credit, 3), annEUR, bankEUR, 1-3*amount)
	case kind == 1:
		m.posted -= amount
		return paymentOf(key, annEUR, shopEUR, amount)
	case kind <= 3 || len(m.open) == 0:
		m.open = append(m.open, &modelHold{key, amount})
		return reservationOf(key, annEUR, amount)
	}

	i := m.IntN(len(m.open))
	hold := m.open[i]
	switch {
	case kind == 4 && amount <= hold.left:
		hold.left, m.posted = hold.left-amount, m.posted-amount
		return strings.Replace(captureOf(hold.key, shopEUR, amount), `"capture"`, fmt.Sprintf(`"capture","step":"%d"`, id), 1)
	case kind <= 5:
		hold.left += amount
		return fmt.Sprintf(`{"key":%q,"hold":{"action":"increase","step":"%d","amount":%d}}`, hold.key, id, amount)
	}

	m.open = slices.Delete(m.open, i, i+1)
	if m.IntN(4) == 0 {
		return voidOf(hold.key)
	}
	m.posted -= amount + 1 // with a fee
	return fmt.Sprintf(`{"key":%q,"hold":{"action":"capture","exceed":true},"adds":[{"key":%q,"amount":%d},{"key":%q,"amount":-1}]}`,
		hold.key, shopEUR, amount+1, annEUR)
}

func (m *cardModel) openHolds() []postedItem {
	items := []postedItem{}
	for _, hold := range slices.Backward(m.open) {
		if hold.left > 0 {
			items = append(items, postedItem{Key: hold.key, Amount: fmt.Sprint(hold.left), Timeout: 600})
		}
	}
	return items
}

// A cardState is what the model had just before a transfer.
type cardState struct {
	Seq    uint64
	Time   time.Time
	posted int
	holds  []postedItem
}

func TestPostedLinesSumToTheChangeOfThePostedBalance(t *testing.T) {
	admin := startDecidedBook(t)
	admin.want(200, patch(annEUR, `{"min":"none"}`))
	m := &cardModel{Rand: rand.New(rand.NewPCG(1, 2)), posted: 100}
	var states []cardState
	for id := range 260 {
		before := cardState{posted: m.posted, holds: m.openHolds()}
		result := decode[cardState](admin, admin.want(200, post(m.drawTransfer(id))).has(`"outcome":"applied"`).body)
		before.Seq, before.Time = result.Seq, result.Time
		states = append(states, before)
		if id%100 == 50 {
			admin.want(200, "POST /v1/admin/seal")
		}
	}

	narrow := admin.as("ann", "reader", `,"prefixes":["t/w/ann/"]`)
	for name, o := range map[string]client.Options{
		"unverified": {Key: admin.secret},
		"proven":     {Key: admin.secret, Verifiers: admin.verifiers()},
		"narrow":     {Key: narrow.secret, Verifiers: admin.verifiers()},
	} {
		c := admin.connect(o, nil)
		for trial := range 12 {
			first, end := m.IntN(len(states)/2), len(states)-1-m.IntN(len(states)/2)
			period := client.StatementOptions{From: states[first].Time, To: states[end].Time}
			lines := readPosted(t, c, annEUR, period)

			balance := int64(states[end].posted)
			for i, l := range lines {
				isRepeated := i > 0 && l.TransferKey != "" && l.TransferKey == lines[i-1].TransferKey
				if l.Balance.Int64() != balance || l.Amount.Sign() == 0 || isRepeated || (l.TransferKey == "") != (name == "narrow") {
					t.Fatalf("%s, transfers %d to %d: want the balance %d, got %+v", name, first, end, balance, l)
				}
				balance -= l.Amount.Int64()
			}
			if balance != int64(states[first].posted) {
				t.Fatalf("%s, transfers %d to %d: the lines start at %d, want %d", name, first, end, balance, states[first].posted)
			}

			if trial < 3 {
				period.Limit = uint64(10 + m.IntN(60))
				wantItems(t, name+", paged", toPostedItems(readPostedPages(t, c, annEUR, period)), toPostedItems(lines))
			}
			if name != "narrow" {
				wantItems(t, name, readHoldItems(t, c, annEUR, client.OpenHoldsOptions{Before: &states[end].Seq}), states[end].holds)
			}
		}
	}

	admin.apply(reservationOf("t/pay/open", annEUR, 1))
	c := admin.connect(client.Options{Key: narrow.secret, Verifiers: admin.verifiers()}, nil)
	if _, err := c.OpenHolds(t.Context(), annEUR, client.OpenHoldsOptions{}); !errors.Is(err, client.ErrHoldsUnreadable) {
		t.Errorf("the holds of a key that cannot read their records: %v", err)
	}
}

func TestPostedLineSpansPages(t *testing.T) {
	admin := startDecidedBook(t)
	credits := strings.Repeat(fmt.Sprintf(`{"key":%q,"amount":1},`, annEUR), 250)
	admin.apply(fmt.Sprintf(`{"key":"t/pay/1","adds":[%s{"key":%q,"amount":-250}],"data":1}`, credits, bankEUR))

	c := admin.connect(client.Options{Key: admin.secret, Verifiers: admin.verifiers()}, nil)
	wantItems(t, "the newest line", toPostedItems(readPosted(t, c, annEUR, client.StatementOptions{Limit: 1})),
		[]postedItem{{Amount: "250", Balance: "350", Transfer: "t/pay/1", Accounts: []string{bankEUR}, Data: []byte("1")}})
}

func TestPostedPageOf100EntriesTakesThreeRequests(t *testing.T) {
	admin := startDecidedBook(t)
	admin.want(200, patch(annEUR, `{"min":"none"}`))
	var purchases []string
	for i := range 110 {
		key := fmt.Sprint("t/pay/", i)
		purchases = append(purchases, withFields(reservationOf(key, annEUR, 20), `"data":"coffee","subject":"ann"`), captureOf(key, shopEUR, 15))
	}
	admin.wantOutcomes(strings.TrimSpace(strings.Repeat("applied ", len(purchases))), "", purchases...)

	tenant := admin.as("app", "reader", `,"prefixes":["t/"]`)
	for _, step := range []string{"GET /readyz", "POST /v1/admin/seal"} {
		admin.want(200, step)
		for _, options := range []client.Options{{Key: admin.secret}, {Key: admin.secret, Verifiers: admin.verifiers()},
			{Key: tenant.secret, Verifiers: admin.verifiers()}} {
			m := &proofMeter{RoundTripper: admin.http.Transport}
			c := admin.connect(options, m)
			readPosted(t, c, bankEUR, client.StatementOptions{}) // The client learns the scope of its access key.

			// The payer has two entries for each line, and the payee has no held amount.
			for account, limit := range map[string]uint64{annEUR: 50, shopEUR: 100} {
				o := client.StatementOptions{Limit: limit}
				for range 100 / limit {
					m.requests.Store(0)
					lines := readPosted(t, c, account, o)
					if len(lines) != int(limit) || m.requests.Load() > 3 || string(lines[limit-1].Data) != `"coffee"` {
						t.Fatalf("%s after %s: %d lines in %d requests", account, step, len(lines), m.requests.Load())
					}
					o.Before = &lines[limit-1].Seq
				}
			}

			m.requests.Store(0)
			if holds := readHoldItems(t, c, annEUR, client.OpenHoldsOptions{}); len(holds) > 0 || m.requests.Load() > 1 {
				t.Errorf("%d holds in %d requests", len(holds), m.requests.Load())
			}
		}
	}
}

func TestUnavailableDataLeavesItsLineIntact(t *testing.T) {
	admin := startDecidedBook(t)
	admin.apply(withFields(reservationOf("t/pay/1", annEUR, 20), `"data":"medicine","subject":"ann"`))
	admin.apply(strings.Replace(captureOf("t/pay/1", shopEUR, 15), `"capture"`, `"capture","step":"a"`, 1))
	line := postedItem{Amount: "-15", Balance: "85", Transfer: "t/pay/1+step/a", Hold: "t/pay/1", Accounts: []string{shopEUR}}
	hold := postedItem{Key: "t/pay/1", Amount: "5", Timeout: 600}
	check := func(what string, caller *caller, data json.RawMessage) {
		t.Helper()
		line.Data, line.DataUnavailable, hold.Data, hold.DataUnavailable = data, data == nil, data, data == nil
		for _, verifiers := range [][]string{nil, admin.verifiers()} {
			c := admin.connect(client.Options{Key: caller.secret, Verifiers: verifiers}, nil)
			wantItems(t, what, toPostedItems(readPosted(t, c, annEUR, client.StatementOptions{Limit: 1})), []postedItem{line})
			wantItems(t, what, readHoldItems(t, c, annEUR, client.OpenHoldsOptions{}), []postedItem{hold})
		}
	}

	check("readable", admin, []byte(`"medicine"`))
	check("forbidden", admin.as("auditor", "confirmer", ""), nil)
	admin.node.Subjects().ForgetAll()
	admin.isStoreDown.Store(true)
	check("without the key store", admin, nil)
	admin.isStoreDown.Store(false)
	testkit.Eventually(t, time.Minute, func() string {
		if response := admin.open("GET /v1/kv/t/pay/1/data"); response.StatusCode != http.StatusOK {
			return "the key store"
		}
		return ""
	})
	admin.admin(200, "erase", "ann")
	check("erased", admin, nil)
}

func TestLiesInPostedStatements(t *testing.T) {
	admin := startDecidedBook(t)
	admin.apply(withFields(reservationOf("t/pay/1", annEUR, 20), `"data":"coffee"`))
	for i := range 110 { // The reservation is not in the page of its capture.
		admin.apply(paymentOf(fmt.Sprint("t/pay/top-up-", i), bankEUR, annEUR, 1))
	}
	admin.apply(reservationOf("t/pay/2", annEUR, 7))
	admin.apply(captureOf("t/pay/1", shopEUR, 15))

	editValues := func(edit func(*stateproof.Value) (isKept bool)) exchangeEditor {
		return exchangeEditor{proof: func(p *stateproof.Proof, _ bool) {
			p.Values = slices.DeleteFunc(p.Values, func(v stateproof.Value) bool { return !edit(&v) })
		}}
	}
	replace := func(old, with string) exchangeEditor {
		return editValues(func(v *stateproof.Value) bool {
			if string(v.Data) == old || strings.Contains(string(v.Data), `"data":"`+old) {
				copy(v.Data, strings.Replace(string(v.Data), old, with, 1))
			}
			return true
		})
	}
	for _, caller := range []*caller{admin, admin.as("app", "reader", `,"prefixes":["t/"]`)} {
		connect := func(x exchangeEditor) *client.Client {
			return admin.connect(client.Options{Key: caller.secret, Verifiers: admin.verifiers(), InclusionOnly: true}, x.via(admin.http.Transport))
		}
		for name, lie := range map[string]exchangeEditor{"other data": replace("coffee", "casino"), "no held amount": replace("7", "0")} {
			for line, err := range connect(lie).PostedStatement(t.Context(), annEUR, client.StatementOptions{Limit: 1}) {
				if !client.Refused(err) {
					t.Errorf("%s: %+v, %v", name, line, err)
				}
			}
			if holds, err := connect(lie).OpenHolds(t.Context(), annEUR, client.OpenHoldsOptions{}); !client.Refused(err) {
				t.Errorf("%s: %+v, %v", name, holds, err)
			}
		}

		hideData := editValues(func(v *stateproof.Value) bool { return !strings.Contains(string(v.Data), "coffee") })
		wantItems(t, "hidden data", toPostedItems(readPosted(t, connect(hideData), annEUR, client.StatementOptions{Limit: 1})),
			[]postedItem{{Amount: "-15", Balance: "195", Transfer: "t/pay/1+close", Hold: "t/pay/1", Accounts: []string{shopEUR}, DataUnavailable: true}})

		// Without batches, the lines lose their transfers, but not their amounts.
		hideBatches := exchangeEditor{proof: func(p *stateproof.Proof, _ bool) { p.Batches = nil }}
		wantItems(t, "hidden batches", toPostedItems(readPosted(t, connect(hideBatches), annEUR, client.StatementOptions{Limit: 2})),
			[]postedItem{{Amount: "-15", Balance: "195"}, {Amount: "1", Balance: "210"}})
	}
}
