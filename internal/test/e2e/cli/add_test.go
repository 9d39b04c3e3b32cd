package cli

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestAdd(t *testing.T) {
	t.Parallel()
	d := e2e.NewWorkspace(t)
	d.WantOutput("scribe add a -5 --min -5 --idempotency-key k; scribe outcome k --json", "balance -5\n", `"balances":["-5"]`)
	d.WantOutput("scribe add a -1 --min -5 --detailed-exit-codes || echo status $?", "below the minimum -5", "status 4")
	for _, args := range []string{"1.5", "0x10", "1 --min ''", "1 --if-match ''"} {
		d.WantOutput("scribe add a "+args+" || echo status $?", "status 2")
	}
	for _, fields := range []string{`"add"`, `"add","amount":1e3`, `"add","amount":1,"min":null`, `"add","amount":1,"value":""`, `"delete","max":1`} {
		d.WantOutput(`echo '{"key":"a","op":`+fields+`}' | scribe batch || true`, "op 0: ", "nothing was written")
	}
	d.WantOutput(`echo '{"op":"add","key":"a","amount":"6","max":1} {"op":"add","key":"b","amount":99999999999999999999}' | scribe batch`,
		"balances 1 99999999999999999999\n")
}
