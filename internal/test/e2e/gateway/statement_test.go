package gateway

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestPostedStatementAndOpenHolds(t *testing.T) {
	forEachAccessKey(t, func(t *testing.T, name, completeness string) {
		l := startLedger(t)
		rules := filepath.Join(t.TempDir(), "rules.json")
		book := `{"records":"shop/holds/","accounts":[{"prefix":"shop/wallets/","unit":"EUR","scale":2}]}`
		testkit.NoError(t, os.WriteFile(rules, []byte(book), 0o600))
		l.MustRun("accounts", "set", rules)
		g := l.startGateway(name)
		for _, id := range []string{"1", "2", "3"} {
			g.call("reserve", reservationOf(id), 200, "outcome=applied")
		}
		g.call("capture", `{"key":"shop/holds/1","adds":[{"key":"shop/wallets/bob","amount":"3"}]}`, 200)
		g.call("capture", `{"key":"shop/holds/2","adds":[{"key":"shop/wallets/bob","amount":"4"}],"data":"{\"a\":1}"}`, 200)

		request := func(fields string) string { return `{"key":"shop/wallets/ann"` + fields + "}" }
		newest := g.call("posted_statement", request(`,"limit":1,"before":null`), 200, "lines.#=1", "more=true", "lines.0.amount=-4",
			"lines.0.balance=-7", "lines.0.transfer=shop/holds/2+close", "lines.0.hold=shop/holds/2", "lines.0.accounts.0=shop/wallets/bob",
			`lines.0.data={"a":1}`, "proven.completeness="+completeness).Get("lines.0")
		before := fmt.Sprintf(`,"before":%s`, newest.Get("seq"))
		g.call("posted_statement", request(`,"limit":1`+before), 200, "lines.#=1", "more=false", "lines.0.amount=-3", `lines.0.data="genuine"`)
		g.call("posted_statement", request(`,"from_time":`+newest.Get("time").Raw), 200, "lines.#=1", "lines.0.amount=-4")
		g.call("posted_statement", request(`,"to_time":`+newest.Get("time").Raw), 200, "lines.#=1", "lines.0.amount=-3")
		g.call("posted_statement", `{"key":"shop/wallets/nobody"}`, 200, "lines.#=0", "more=false")
		for _, invalid := range []string{`,"limit":0`, `,"before":-1`, `,"to_time":"March"`,
			`,"from_time":"2026-04-01T00:00:00Z","to_time":"2026-03-01T00:00:00Z"`} {
			g.call("posted_statement", request(invalid), 400, "code=bad_request")
		}

		open := g.call("open_holds", request(""), 200, "holds.#=1", "holds.0.key=shop/holds/3", "holds.0.amount=5", `holds.0.data="genuine"`,
			"proven.completeness="+completeness)
		g.call("open_holds", request(`,"before":`+open.Get("holds.0.seq").Raw), 200, "holds.#=2", "holds.0.key=shop/holds/2")
		g.call("open_holds", `{"key":"shop/wallets/bob"}`, 200, "holds.#=0")
		g.call("open_holds", `{}`, 400)

		g.call("unit", request(""), 200, "unit=EUR", "scale=2")
		g.call("unit", `{"key":"shop/other"}`, 200, "unit=", "scale=")
	})
}
