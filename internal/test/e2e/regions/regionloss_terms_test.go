package regions

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestFailOverLosesFreezes loses two freezes. The survivor pays from one of the accounts before it is reconciled.
func TestFailOverLosesFreezes(t *testing.T) {
	t.Parallel()
	w := e2e.FormMultiRegion(t, nil, e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 1})
	eu, us := w.Nodes[0], w.Nodes[1]
	pay := func(p *e2e.Peer, key, payer, want string) {
		t.Helper()
		body := `{"key":"` + key + `","adds":[{"key":"` + payer + `","amount":-1},{"key":"w/shop","amount":1}]}`
		if a := p.Do("POST", "/v1/transfers", []byte(body)); !strings.Contains(string(a.Body), want) {
			t.Fatalf("%s: got %s, want %s", key, a.Body, want)
		}
	}

	eu.Put("w/ann", "10")
	eu.Put("w/bob", "10")
	eu.Do("PUT", "/v1/accounts?new_book=node", []byte(`{"records":"t/","accounts":[{"prefix":"w/","unit":"EUR"}]}`)).WantStatus(200)
	us.Get("/v1/kv/t/%2Brules").WantStatus(200)

	w.SetLinksOf("eu", e2e.Condition{Cut: true})
	eu.CLI(0, "accounts", "freeze", "w/ann")
	eu.CLI(0, "accounts", "freeze", "w/bob")
	pay(eu, "t/declined", "w/ann", "account_frozen")
	e2e.AwaitNoLeader(us)
	f := parseFailoverReport(t, us.CLI(0, "region", "failover", "--yes", "--json"))
	pay(us, "t/escaped", "w/bob", `"applied"`)
	w.Links.Heal()
	eu.AwaitHealthWith(f.NewCluster)

	const remedy = "scribe accounts freeze w/bob"
	listing := us.CLI(0, "reconcile")
	changes, _, _ := strings.Cut(listing, "\n\n")
	if !strings.HasPrefix(changes, "LOST CHANGES OF TERMS") || !strings.Contains(changes, "--append restores it") || !strings.HasSuffix(changes, remedy) {
		t.Fatalf("scribe reconcile prints:\n%s", listing)
	}

	if problem := us.CLI(1, "reconcile", "--append", "unchanged", "--yes"); !strings.Contains(problem, "1 terms_change") {
		t.Errorf("the conflict gives: %s", problem)
	}
	pay(us, "t/ann", "w/ann", "account_frozen")

	us.CLI(0, strings.Fields(remedy)[1:]...)
	pay(us, "t/bob", "w/bob", "account_frozen")
	us.CLI(0, "reconcile", "--append", "unchanged", "--yes")

	if report := us.CLI(0, "audit"); !strings.Contains(report, "1 decline that an admin has restored in the book t/") {
		t.Errorf("scribe audit prints:\n%s", report)
	}
}
