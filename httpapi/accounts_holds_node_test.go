package httpapi_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
)

func increaseOf(key, step string, amount int) string {
	return fmt.Sprintf(`{"key":%q,"hold":{"action":"increase","step":%q,"amount":%d}}`, key, step, amount)
}

// withHoldField adds a field to the hold of a request.
func withHoldField(request, field string) string {
	return strings.Replace(request, `"hold":{`, `"hold":{`+field+",", 1)
}

func partOf(key, step, payee string, amount int) string {
	return withHoldField(captureOf(key, payee, amount), fmt.Sprintf(`"step":%q`, step))
}

func sweepOf(key, from, to string) string {
	return fmt.Sprintf(`{"key":%q,"sweep":{"from":%q,"to":%q}}`, key, from, to)
}

func TestEarlyStepDoesNotBlockItsHold(t *testing.T) {
	admin := startDecidedBook(t)
	list := []string{partOf("t/pay/h", "a", shopEUR, 60), increaseOf("t/pay/h", "i", 20), reservationOf("t/pay/h", annEUR, 50)}

	admin.wantOutcomes("hold_not_found hold_not_found applied", "", list...)
	admin.wantOutcomes("hold_exceeded applied applied_before", "", list...)
	admin.wantOutcomes("applied applied_before applied_before", "", list...)
	admin.wantOutcomes("hold_exceeded applied", "", partOf("t/pay/h", "b", shopEUR, 11), voidOf("t/pay/h"))
}

func TestListHasAllStepsOfAHold(t *testing.T) {
	app := startDecidedBook(t).as("app", "writer", `,"append_only":true,"allow_adds":true`)
	app.wantOutcomes("applied applied declined applied applied applied_before applied conflict applied", "",
		reservationOf("t/pay/h", annEUR, 50),
		increaseOf("t/pay/h", "i", 20),
		increaseOf("t/pay/h", "j", 31),
		partOf("t/pay/h", "a", shopEUR, 30),
		partOf("t/pay/h", "b", shopEUR, 35),
		partOf("t/pay/h", "a", shopEUR, 30),
		voidOf("t/pay/h"),
		partOf("t/pay/h", "c", shopEUR, 1),
		sweepOf("t/pay/s", shopEUR, bankEUR),
	).has(`"reason":{"code":"hold_voided"}`, `"swept":"65"`)
	app.wantList("GET /v1/range?prefix=t/w/", annEUR+"=35 "+annEUR+"+held=0 "+bankEUR+"=-35 "+shopEUR+"=0")
}

func TestInvalidStepsAndSweeps(t *testing.T) {
	admin := startDecidedBook(t)
	admin.want(200, post(reservationOf("t/pay/h", annEUR, 50)))
	for _, request := range []string{
		partOf("t/pay/h", "", shopEUR, 1), partOf("t/pay/h", "data", shopEUR, 1), partOf("t/pay/h", "a/b", shopEUR, 1),
		partOf("t/pay/h", "a+close", shopEUR, 1), partOf("t/pay/h", strings.Repeat("a", 257), shopEUR, 1),
		withHoldField(partOf("t/pay/h", "a", shopEUR, 1), `"exceed":true`), withHoldField(voidOf("t/pay/h"), `"step":"a"`),
		withHoldField(voidOf("t/pay/h"), `"force":true`), withHoldField(captureOf("t/pay/h", shopEUR, 1), `"amount":1`),
		increaseOf("t/pay/h", "i", 0), increaseOf("t/pay/h", "i", -1), `{"key":"t/pay/h","hold":{"action":"increase","amount":1}}`,
		sweepOf("t/pay/s", annEUR, annEUR), sweepOf("t/pay/s", annEUR+"+held", shopEUR), sweepOf("t/pay/s", annEUR, ""),
		strings.Replace(sweepOf("t/pay/s", annEUR, shopEUR), `"from"`, `"up_to":0,"from"`, 1),
	} {
		admin.want(400, post(request))
	}
	admin.wantOutcomes("applied applied", "", partOf("t/pay/h", strings.Repeat("a", 256), shopEUR, 1), increaseOf("t/pay/h", "i", 1))
}

func TestStepsKeepThePayersTerms(t *testing.T) {
	admin := startDecidedBook(t)
	app := admin.as("app", "writer", "")
	admin.want(200, post(reservationOf("t/pay/h", annEUR, 50)))
	admin.want(200, "PATCH /v1/terms/"+annEUR+` {"state":"frozen"}`)

	forced := withHoldField(captureOf("t/pay/h", shopEUR, 200), `"force":true`)
	app.wantOutcomes("declined applied hold_exceeded account_frozen forbidden", `"skip_rejected":true,`,
		increaseOf("t/pay/h", "i", 1), partOf("t/pay/h", "a", shopEUR, 10), captureOf("t/pay/h", shopEUR, 41),
		withHoldField(captureOf("t/pay/h", shopEUR, 41), `"exceed":true`), forced)
	admin.want(200, post(forced)).has(`"balances":["0","-110","210"]`)
}

func TestOlderBookHasNoSteps(t *testing.T) {
	admin := startBook(t)
	reservation := strings.Replace(reservationOf("t/pay/h", annEUR, 50), "-50", `-50,"min":0`, 1)
	admin.want(200, post(reservation))
	admin.want(409, post(partOf("t/pay/h", "a", shopEUR, 10))).breaks("decided_by", "t/pay/h+step/a")
	admin.want(409, post(withHoldField(captureOf("t/pay/h", shopEUR, 51), `"exceed":true`))).breaks("decided_by", "t/pay/h+close")

	// A hold from before the conversion takes steps after it.
	admin.want(200, strings.Replace(setWalletRules, `{"records"`, `{"decided_by":"node","records"`, 1))
	admin.wantOutcomes("applied applied applied", "", partOf("t/pay/h", "a", shopEUR, 10), voidOf("t/pay/h"), sweepOf("t/pay/s", annEUR, shopEUR)).
		has(`"swept":"90"`)
}

func TestForeignTallyReleasesNoMoney(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	admin.want(201, batchOf(`{"op":"add","key":"t/pay/h+steps","amount":"30"}`))
	admin.want(200, decidedRules)
	admin.wantOutcomes("applied applied applied rule_violated applied", `"skip_rejected":true,`, paymentOf("t/pay/1", bankEUR, annEUR, 100),
		reservationOf("t/pay/other", annEUR, 50), reservationOf("t/pay/h", annEUR, 10), increaseOf("t/pay/h", "i", 1), voidOf("t/pay/h"))
	admin.wantList("GET /v1/range?prefix="+annEUR, annEUR+"=50 "+annEUR+"+held=50")
}

func TestUsedUpHoldPreventsNoBook(t *testing.T) {
	admin := startDecidedBook(t)
	admin.wantOutcomes("applied applied", "", reservationOf("t/pay/h", annEUR, 50), partOf("t/pay/h", "a", shopEUR, 49))
	admin.want(409, dropWalletRules).breaks("open_holds", annEUR+"+held")

	admin.want(200, post(partOf("t/pay/h", "b", shopEUR, 1)))
	admin.want(200, dropWalletRules)
	admin.want(200, decidedRules)
	admin.want(200, post(voidOf("t/pay/h"))).has(`"balances":["0","50"]`)
}

func TestConcurrentStepsStrandNoMoney(t *testing.T) {
	admin := startDecidedBook(t)
	admin.want(200, post(paymentOf("t/pay/more", bankEUR, annEUR, 10_000)))

	for i := range 30 {
		key := fmt.Sprint("t/pay/h", i)
		admin.want(200, post(reservationOf(key, annEUR, 50)))

		var calls sync.WaitGroup
		for _, request := range []string{partOf(key, "a", shopEUR, 10), increaseOf(key, "i", 20), voidOf(key), partOf(key, "b", shopEUR, 10)} {
			calls.Go(func() { admin.want(200, post(request)) })
		}
		calls.Wait()
		admin.wantList("GET /v1/range?prefix="+annEUR+"%2Bheld", annEUR+"+held=0")
	}
}

func TestSweepKeepsTheTerms(t *testing.T) {
	admin := startDecidedBook(t)
	admin.want(200, post(reservationOf("t/pay/h", annEUR, 10)))
	admin.want(200, "PATCH /v1/terms/"+annEUR+` {"min":30}`)
	admin.want(200, post(sweepOf("t/pay/1", annEUR, shopEUR))).has(`"swept":"60"`)
	admin.want(200, post(sweepOf("t/pay/2", annEUR, shopEUR))).has(`"swept":"0"`)

	admin.want(200, "PATCH /v1/terms/"+annEUR+` {"min":-500,"state":"frozen"}`)
	admin.want(200, post(sweepOf("t/pay/3", annEUR, shopEUR))).has(`"declined"`, "account_frozen").lacks("swept")
	admin.want(200, "PATCH /v1/terms/"+annEUR+` {"state":"open"}`)
	admin.wantOutcomes("earlier_undecided", `"undecided":["`+annEUR+`"],`, sweepOf("t/pay/4", annEUR, shopEUR))
	admin.want(200, post(sweepOf("t/pay/4", annEUR, shopEUR))).has(`"swept":"30"`)

	admin.as("clerk", "writer", `,"prefixes":["t/w/shop/","t/pay/"]`).want(403, post(sweepOf("t/pay/5", annEUR, shopEUR)))
}

func TestConcurrentSweepsAreNotDeclined(t *testing.T) {
	admin := startDecidedBook(t)
	var calls sync.WaitGroup
	for i := range 16 {
		capped := strings.Replace(sweepOf(fmt.Sprint("t/pay/s", i), annEUR, shopEUR), `"from"`, `"up_to":30,"from"`, 1)
		calls.Go(func() { admin.want(200, post(capped)).has(`"outcome":"applied"`) })
	}
	calls.Wait()
	admin.wantList("GET /v1/range?prefix=t/w/", annEUR+"=0 "+bankEUR+"=-100 "+shopEUR+"=100")
}

func TestScaleIsSetOnce(t *testing.T) {
	admin := startDecidedBook(t)
	withScale := func(scale string) string {
		return strings.Replace(setWalletRules, `"unit":"EUR"`, `"unit":"EUR","scale":`+scale, 1)
	}
	ann := admin.as("ann", "reader", `,"prefixes":["t/w/ann/"]`)
	ann.want(200, "GET /v1/units/"+annEUR).has(`"unit":"EUR"`).lacks("scale")

	for _, scale := range []string{"-1", "39", "2.5"} {
		admin.want(400, withScale(scale)).has("scale")
	}
	admin.want(200, withScale("2"))
	admin.want(409, withScale("3")).has("change the scale")
	admin.want(200, setWalletRules) // A document without the field keeps it.

	ann.want(200, "GET /v1/units/"+annEUR).has(`{"key":"` + annEUR + `","unit":"EUR","scale":2}`)
	ann.want(403, "GET /v1/units/"+shopEUR)
	admin.want(200, "GET /v1/units/other").lacks("unit")
}
