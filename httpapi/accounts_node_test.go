package httpapi_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const (
	setWalletRules = `PUT /v1/accounts {"records":"t/pay/","accounts":[{"prefix":"t/w/","suffix":"/eur","unit":"EUR"},
		{"prefix":"t/w/","suffix":"/usd","unit":"USD"},{"prefix":"t/w/","min":"0"},{"prefix":"t/w/bank/","min":"none"}]}`
	dropWalletRules = "DELETE /v1/accounts?records=t/pay/"

	bankEUR, annEUR, shopEUR = "t/w/bank/eur", "t/w/ann/eur", "t/w/shop/eur"
)

// move returns the adds of a payment. The debit states the minimum 0, unless it is the bank's.
func move(from, to string, amount int) []transfer.Add {
	adds := []transfer.Add{{Key: from, Amount: fmt.Sprint(-amount), Min: "0"}, {Key: to, Amount: fmt.Sprint(amount)}}
	if from == bankEUR {
		adds[0].Min = ""
	}
	return adds
}

// recordOps returns the ops that store r, without a condition, and apply its adds.
func recordOps(key string, r transfer.Record) []string {
	r.Outcome, r.Salt = transfer.Applied, strings.Repeat("5a", 16)
	ops := []string{fmt.Sprintf(`{"op":"put","key":%q,"content_type":%q,"value":%q}`, key, integer.TransferContentType, r.Encode())}
	for _, add := range r.Adds {
		fields, _ := json.Marshal(add)
		ops = append(ops, `{"op":"add",`+string(fields[1:]))
	}
	return ops
}

func paymentOps(key string, adds []transfer.Add) []string {
	return recordOps(key, transfer.Record{Adds: adds})
}

func (r reply) breaks(rule, key string) reply {
	r.t.Helper()
	return r.has(`"code":"rule_violated"`, `"rule":"`+rule+`"`, `"key":"`+key+`"`)
}

// startBook returns the admin of a ledger with a book, in which Ann has 100 euros.
func startBook(t *testing.T) *caller {
	admin := startNode(t).as("root", "admin", "")
	admin.want(200, setWalletRules)
	admin.want(201, batchOf(paymentOps("t/pay/top-up", move(bankEUR, annEUR, 100))...))
	return admin
}

func TestNoRouteOrRoleBreaksTheRules(t *testing.T) {
	admin := startBook(t)
	mint := addOp(annEUR, "1000000", "")
	breaches := map[string]func(*caller){
		"PUT /v1/kv/*key": func(c *caller) {
			c.want(409, "PUT /v1/kv/t/w/bob/eur 5").breaks("transfers_only", "t/w/bob/eur")
			c.want(409, `PUT /v1/kv/t/pay/+rules {}`).has("rule_violated")
		},
		"PUT /v1/erasable/*key": func(c *caller) {
			c.want(409, "PUT /v1/erasable/t/w/bob/eur 5", of("bob")).breaks("transfers_only", "t/w/bob/eur")
		},
		"DELETE /v1/kv/*key": func(c *caller) {
			c.want(409, "DELETE /v1/kv/"+annEUR).breaks("transfers_only", annEUR)
			c.want(409, "DELETE /v1/kv/t/pay/top-up").breaks("record_once", "t/pay/top-up")
			c.want(409, "DELETE /v1/kv/t/pay/+rules").has("rule_violated")
		},
		"POST /v1/batch": func(c *caller) {
			c.want(409, batchOf(putOp("t/note", "x", ""), mint)).breaks("transfers_only", annEUR).has(`"op_index":1`)
			c.want(409, batchOf(paymentOps("t/pay/top-up", move(bankEUR, annEUR, 100))...)).breaks("record_once", "t/pay/top-up")
		},
		"POST /v1/transfers": func(c *caller) {
			c.want(409, post(paymentOf("t/pay/mint", "t/elsewhere", annEUR, 5))).breaks("unit", "t/elsewhere")
			c.want(409, post(paymentOf("t/other", bankEUR, annEUR, 5))).breaks("transfers_only", bankEUR)
		},
		"PATCH /v1/terms/*key": func(c *caller) {
			c.want(409, "PATCH /v1/terms/"+annEUR+` {"min":"none"}`).breaks("decided_by", annEUR)
		},
		"POST /v1/stream": func(c *caller) {
			ops := []string{putOp("t/w/bob/eur", "5", ""), deleteOp(annEUR, ""), deleteOp("t/pay/top-up", "")}
			if got := c.stream("", ops); got != "rule_violated rule_violated rule_violated" {
				t.Errorf("the stream has the results %q", got)
			}
		},
		"POST /v1/admin/reconcile": func(*caller) {
			admin.want(409, `POST /v1/admin/reconcile {"batch":{"ops":[`+putOp(annEUR, "7", "")+`]}}`, "X-Scribe-Commit: 1").
				breaks("transfers_only", annEUR)
		},
	}
	if got, want := slices.Sorted(maps.Keys(breaches)), slices.Sorted(slices.Values(httpapi.WriteRoutes())); !slices.Equal(got, want) {
		t.Fatalf("the test covers the routes %q, want %q", got, want)
	}

	callers := []*caller{admin, admin.as("app", "writer", ""), admin.as("tenant", "writer", `,"tenant":"t"`)}
	size := admin.node.Ledger().NextSeq()
	for _, c := range callers {
		for _, breach := range breaches {
			breach(c)
		}
	}

	admin.wantList(fmt.Sprint("GET /v1/entries?prefix=t/&from=", size), "")
	admin.wantList("GET /v1/range?prefix=t/w/", annEUR+"=100 "+bankEUR+"=-100")
}

func TestStreamContinuesBesideAViolation(t *testing.T) {
	admin := startBook(t)
	admin.want(201, batchOf(addOp(shopEUR, "0", "")))

	ops := []string{putOp("t/a", "1", ""), putOp(annEUR, "5", ""), deleteOp(shopEUR, ""), deleteOp(annEUR, ""), putOp("t/b", "2", "")}
	if got, want := admin.stream("", ops), "ok rule_violated ok rule_violated ok"; got != want {
		t.Errorf("the stream has the results %q, want %q", got, want)
	}
}

func toClientTransfer(key string, adds []transfer.Add) client.Transfer {
	out := client.Transfer{Key: key}
	for _, add := range adds {
		minimum, _ := new(big.Int).SetString(add.Min, 10)
		out.Adds = append(out.Adds, client.TransferAdd{Key: add.Key, Amount: add.Change(), Min: minimum})
	}
	return out
}

func wantTransferOutcome(t *testing.T, c *client.Client, request client.Transfer, want client.TransferOutcome) {
	t.Helper()
	if got, err := c.SubmitTransfer(t.Context(), request); err != nil || got.Outcome != want || got.AmountsUnproven {
		t.Fatalf("%s: got %+v, %v; want %s", request.Key, got, err, want)
	}
}

func wantBrokenRule(t *testing.T, c *client.Client, request client.Transfer, rule, key string) {
	t.Helper()
	_, err := c.SubmitTransfer(t.Context(), request)
	rejection, ok := errors.AsType[*client.Error](err)
	if !ok || rejection.Rule != rule || string(rejection.Key) != key || client.Refused(err) {
		t.Fatalf("%s: got %v, want a violation of %s at %s", request.Key, err, rule, key)
	}
}

func TestVerifyingClientPaysInABook(t *testing.T) {
	for name, rights := range map[string]string{"unlimited": "", "tenant": walletRights} {
		t.Run(name, func(t *testing.T) {
			admin := startBook(t)
			admin.as("owner", "reader", `,"tenant":"t"`)
			app := admin.as("app", "writer", rights)
			c := app.connect(client.Options{Key: app.secret, Verifiers: admin.verifiers()}, nil)

			order := toClientTransfer("t/pay/order", move(annEUR, shopEUR, 70))
			order.Adds[0].Min = nil
			wantBrokenRule(t, c, order, "minimum", annEUR)
			wantBrokenRule(t, c, toClientTransfer(order.Key, move(annEUR, "t/w/ann/usd", 70)), "balanced", order.Key)
			wantBrokenRule(t, c, toClientTransfer(order.Key, move(annEUR, "t/w/ann/yen", 70)), "unit", "t/w/ann/yen")
			wantBrokenRule(t, c, toClientTransfer("t/elsewhere", move(annEUR, shopEUR, 70)), "transfers_only", annEUR)

			// The rejections have left the id open.
			order = toClientTransfer(order.Key, move(annEUR, shopEUR, 70))
			order.Data, order.Subject = "a book", "ann"
			wantTransferOutcome(t, c, order, client.TransferApplied)
			wantTransferOutcome(t, c, toClientTransfer("t/pay/more", move(annEUR, shopEUR, 31)), client.TransferDeclined)

			admin.want(200, "POST /v1/admin/seal")
			admin.want(200, "POST /v1/admin/tier?evict=1")
			admin.want(200, `POST /v1/admin/subjects/erase {"subject":"ann","tenant":"t"}`)
			wantTransferOutcome(t, c, order, client.TransferAppliedBefore)
			wantTransferOutcome(t, c, toClientTransfer("t/pay/rest", move(annEUR, shopEUR, 30)), client.TransferApplied)
		})
	}
}

func TestOutcomesFromBeforeTheRulesLast(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	c := admin.connect(client.Options{Key: admin.secret, Verifiers: admin.verifiers()}, nil)

	unbounded := toClientTransfer("t/pay/unbounded", move(annEUR, shopEUR, 5))
	unbounded.Adds[0].Min = nil
	deleted := toClientTransfer("t/pay/deleted", move(bankEUR, annEUR, 1))
	mint := batchOf(addOp(shopEUR, "3", ""))
	wantTransferOutcome(t, c, unbounded, client.TransferApplied)
	wantTransferOutcome(t, c, deleted, client.TransferApplied)
	admin.want(200, "DELETE /v1/kv/"+deleted.Key)
	admin.want(201, mint, "Idempotency-Key: mint")

	admin.want(200, setWalletRules).has(`{"unit":"EUR","accounts":3,"sum":"3","out_of_bounds":1}`)

	wantTransferOutcome(t, c, unbounded, client.TransferAppliedBefore)
	wantBrokenRule(t, c, deleted, "record_once", deleted.Key)
	admin.want(201, mint, "Idempotency-Key: mint").has(`["8"]`)
	admin.want(409, mint, "Idempotency-Key: mint again").breaks("transfers_only", shopEUR)

	// Ann is below her minimum, and can still be credited.
	wantTransferOutcome(t, c, toClientTransfer("t/pay/credit", move(bankEUR, annEUR, 1)), client.TransferApplied)
}

func TestInvalidRulesChangeNothing(t *testing.T) {
	admin := startBook(t)
	admin.as("app", "writer", `,"tenant":"u"`)
	admin.want(201, "PUT /v1/kv/text/ann hello")
	rulesOf := func(records, line string) string {
		return `PUT /v1/accounts {"records":"` + records + `","accounts":[` + line + `]}`
	}
	before := admin.want(200, "GET /v1/accounts").has(`"set_by":"root"`).body

	admin.want(400, rulesOf("r/", `{"prefix":"a/","unit":"EUR","minimum":0}`)).has(`"rule":"document"`, "minimum")
	admin.want(409, rulesOf("r/", `{"prefix":"text/","unit":"EUR"}`)).breaks("opening_state", "text/ann")
	admin.want(409, rulesOf("r/", `{"prefix":"t/w/ann/","unit":"EUR"}`)).breaks("overlap", "t/w/ann/")
	admin.want(409, rulesOf("r/", `{"prefix":"u/","unit":"EUR"}`)).breaks("overlap", "u/")
	admin.want(409, rulesOf("r/", `{"prefix":"scribe/","unit":"EUR"}`)).has(`"rule":"overlap"`)
	admin.want(409, rulesOf("t/pay/", `{"prefix":"t/w/","unit":"USD"}`)).has(`"rule":"change"`)
	if after := admin.want(200, "GET /v1/accounts").body; after != before {
		t.Errorf("the books have changed from %s to %s", before, after)
	}

	admin.want(200, rulesOf("u/r/", `{"prefix":"u/a/","unit":"EUR"}`))
	admin.as("reader", "reader", `,"tenant":"u"`).want(200, "GET /v1/accounts").has("u/r/").lacks("t/pay/")
}

func TestChangedBoundGovernsLaterTransfers(t *testing.T) {
	admin := startBook(t)
	admin.want(200, strings.Replace(setWalletRules, `"min":"0"`, `"min":"10"`, 1))

	adds := move(annEUR, shopEUR, 5)
	admin.want(409, batchOf(paymentOps("t/pay/1", adds)...)).breaks("minimum", annEUR)
	adds[0].Min = "10"
	admin.want(201, batchOf(paymentOps("t/pay/1", adds)...))
}

func TestBookIsNotDroppedWhileAHoldIsOpen(t *testing.T) {
	admin := startBook(t)
	reservation := transfer.Record{Hold: &transfer.Hold{Action: transfer.Reserve, Timeout: "60"},
		Adds: transfer.ReservationAdds(move(annEUR, shopEUR, 40)[0])}
	admin.want(201, batchOf(recordOps("t/pay/hold", reservation)...))
	admin.want(409, dropWalletRules).breaks("open_holds", annEUR+transfer.HeldSuffix)

	request := transfer.Request{Hold: &transfer.Hold{Action: transfer.Void}}
	record, err := request.NewRecord(transfer.Basis{Payer: annEUR, Amount: reservation.Reserved()})
	testkit.NoError(t, err)
	void := batchOf(recordOps("t/pay/hold+close", *record)...)
	admin.want(201, void)
	admin.want(409, void).has("rule_violated")
	admin.want(200, dropWalletRules)

	admin.want(201, batchOf(addOp(annEUR, "1", ""))).has(`["101"]`)
	admin.want(409, batchOf(recordOps("t/pay/late", reservation)...)).breaks("book_required", "t/pay/late")
	admin.want(200, setWalletRules).has(`"sum":"1"`)
}

func TestRulesAreIndexedAndProven(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	admin.want(201, `POST /v1/admin/indexes {"name":"by-author","prefix":"t/pay/","fields":[{"path":"set_by"}]}`)
	admin.want(200, setWalletRules)
	c := admin.connect(client.Options{Key: admin.secret, Verifiers: admin.verifiers()}, nil)

	wantTransferOutcome(t, c, toClientTransfer("t/pay/1", move(bankEUR, annEUR, 1)), client.TransferApplied)
	rules, err := c.Get(t.Context(), "t/pay/+rules", client.GetOptions{})
	if err != nil || !strings.Contains(string(rules.Data), `"unit":"EUR"`) {
		t.Fatalf("got %+v, %v", rules, err)
	}

	_, err = c.AwaitIndex(t.Context(), "by-author", nil)
	testkit.NoError(t, err)
	admin.want(200, "GET /v1/index/by-author?eq=root").has("t/pay/+rules")
}
