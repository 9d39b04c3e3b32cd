package httpapi_test

import (
	"strings"
	"testing"
)

func patch(key, body string) string { return "PATCH /v1/terms/" + key + " " + body }

func forced(key, from, to string, amount int) string {
	return strings.Replace(paymentOf(key, from, to, amount), `"amount":-`, `"force":true,"amount":-`, 1)
}

func TestTermsOverrideTheBookAndEachChangesAlone(t *testing.T) {
	admin := startDecidedBook(t)
	admin.want(200, patch(annEUR, `{"min":-50,"max":"120"}`)).has(`"balance":"100","terms":{"min":"-50","max":"120","state":"open"}`)
	admin.wantOutcomes("declined applied declined declined applied", "", paymentOf("t/pay/1", annEUR, shopEUR, 151),
		paymentOf("t/pay/2", annEUR, shopEUR, 150), paymentOf("t/pay/3", bankEUR, annEUR, 171), paymentOf("t/pay/4", annEUR, shopEUR, 1),
		paymentOf("t/pay/5", bankEUR, annEUR, 170)).has(`"bound":"-50","source":"terms"`, `"bound":"120","source":"terms"`)

	admin.want(200, patch(annEUR, `{"state":"frozen"}`))
	admin.want(200, patch(annEUR, `{"min":"none","max":"rules"}`)).has(`"terms":{"min":"none","state":"frozen"}`)

	// A lone add of 0 keeps the terms too, on every route.
	admin.want(201, batchOf(addOp(annEUR, "0", "")))
	admin.stream("", []string{addOp(annEUR, "0", ""), addOp(annEUR, "0", "")})
	if got := admin.want(200, "GET /v1/kv/"+annEUR).Get("Content-Type"); !strings.HasSuffix(got, ";min=none;state=frozen") {
		t.Errorf("the balance has the content type %q", got)
	}
}

func TestFrozenAccountDeclinesDebitsPermanently(t *testing.T) {
	admin := startDecidedBook(t)
	admin.want(200, post(reservationOf("t/pay/hold", annEUR, 50)))
	admin.want(404, patch("t/w/anm/eur", `{"state":"frozen"}`)).has("key_not_found")
	admin.want(200, patch(annEUR, `{"state":"frozen"}`))

	admin.wantOutcomes("declined declined applied applied applied", "", paymentOf("t/pay/1", annEUR, shopEUR, 500),
		reservationOf("t/pay/2", annEUR, 1), paymentOf("t/pay/3", bankEUR, annEUR, 1), captureOf("t/pay/hold", shopEUR, 20),
		forced("t/pay/4", annEUR, bankEUR, 500)).has(`"code":"account_frozen"`).lacks("bound_violated")

	admin.want(200, patch(annEUR, `{"state":"open","min":"none"}`))
	admin.wantOutcomes("declined applied", "", paymentOf("t/pay/1", annEUR, shopEUR, 500), paymentOf("t/pay/5", annEUR, shopEUR, 500))
}

func TestAccountWithMoneyIsNeitherClosedNorDeleted(t *testing.T) {
	admin := startDecidedBook(t)
	closeAnn, deleteAnn := patch(annEUR, `{"state":"closed"}`), "DELETE /v1/kv/"+annEUR
	admin.want(409, closeAnn).breaks("terms", annEUR).has("balance of 100")

	admin.want(200, post(reservationOf("t/pay/hold", annEUR, 100)))
	admin.want(409, closeAnn).breaks("terms", annEUR).has("100 is held")
	admin.want(409, deleteAnn).breaks("terms", annEUR).has("100 is held")

	admin.want(200, post(captureOf("t/pay/hold", shopEUR, 100)))
	admin.want(200, closeAnn)
	admin.want(409, deleteAnn).breaks("terms", annEUR).has("with terms")
	admin.wantOutcomes("declined declined applied account_closed", "", paymentOf("t/pay/1", bankEUR, annEUR, 1),
		forced("t/pay/2", annEUR, bankEUR, 1), reservationOf("t/pay/3", shopEUR, 1), captureOf("t/pay/3", annEUR, 1))

	admin.want(409, patch(annEUR, `{"state":"frozen"}`)).has("account_closed", "--reopen")
	admin.want(200, patch(annEUR, `{"state":"open","reopen":true}`))
	admin.want(200, deleteAnn)
}

func TestRulesNameWhoChangesTermsAndForces(t *testing.T) {
	admin := startDecidedBook(t)
	admin.want(200, strings.Replace(setWalletRules, `{"records"`, `{"terms_by":["risk"],"force_by":["legal"],"records"`, 1))
	risk, legal := admin.as("risk", "writer", `,"append_only":true,"allow_adds":true`), admin.as("legal", "writer", "")
	admin.as("logger", "writer", `,"append_only":true`).want(403, patch(annEUR, `{"state":"frozen"}`)).has("--allow-adds")

	legal.want(403, patch(annEUR, `{"min":"none"}`)).has(`"rule":"terms_by"`)
	risk.want(200, patch(annEUR, `{"state":"frozen"}`)).has(`"principal":"risk"`)
	risk.want(403, post(forced("t/pay/1", annEUR, bankEUR, 500))).has(`"rule":"force_by"`)
	legal.want(200, post(forced("t/pay/1", annEUR, bankEUR, 500))).has(`"outcome":"applied"`)

	admin.want(409, patch("elsewhere", `{"min":0}`)).breaks("decided_by", "elsewhere")
	admin.want(409, post(forced("elsewhere", "a", "b", 1))).breaks("decided_by", "a")
}

func TestAnyoneChangesTermsInAnUnprotectedLedger(t *testing.T) {
	anyone := startNode(t)
	anyone.want(200, decidedRules)
	anyone.want(200, patch(annEUR, `{"min":-5}`))
	anyone.want(200, post(forced("t/pay/1", annEUR, shopEUR, 50))).has(`"outcome":"applied"`)

	anyone.want(200, dropWalletRules)
	anyone.want(200, post(forced("t/pay/1", annEUR, shopEUR, 50))).has(`"outcome":"applied_before"`)
}

func TestFreezeOutlastsADrop(t *testing.T) {
	admin := startDecidedBook(t)
	admin.want(200, patch(annEUR, `{"state":"frozen"}`))
	admin.want(200, dropWalletRules)

	admin.want(200, post(paymentOf("t/pay/1", bankEUR, annEUR, 1))).has(`"outcome":"applied"`)
	admin.want(201, batchOf(addOp(annEUR, "-1", ""), addOp(annEUR, "1", "")))

	admin.want(200, decidedRules).has(`"with_terms":1`)
	admin.want(200, post(paymentOf("t/pay/2", annEUR, shopEUR, 1))).has("account_frozen")
}

func TestRetriedFreezeDoesNotUndoAnUnfreeze(t *testing.T) {
	admin := startDecidedBook(t)
	admin.want(200, patch(annEUR, `{"state":"frozen"}`), "Idempotency-Key: alert-1")
	admin.want(200, patch(annEUR, `{"state":"open"}`))
	admin.want(200, patch(annEUR, `{"state":"frozen"}`), "Idempotency-Key: alert-1")
	admin.want(200, post(paymentOf("t/pay/1", annEUR, shopEUR, 1))).has(`"outcome":"applied"`)
}

func TestImportedTermsNeedABookThatKeepsThem(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	admin.want(201, "PUT /v1/kv/"+annEUR+" 100", "Content-Type: application/json;kind=balance;state=frozen")
	admin.want(409, setWalletRules).breaks("opening_state", annEUR)
	admin.want(200, decidedRules).has(`"with_terms":1`)

	app := admin.as("app", "writer", `,"append_only":true,"allow_adds":true`)
	app.wantOutcomes("applied declined", "", paymentOf("t/pay/1", bankEUR, annEUR, 1), paymentOf("t/pay/2", annEUR, shopEUR, 1))
}
