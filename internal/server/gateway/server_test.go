package gateway

import (
	"encoding/json"
	"maps"
	"math/big"
	"regexp"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/client"
)

// The end-to-end tests take their routes from the document, so it must have all of them.
func TestDocumentHasEveryRoute(t *testing.T) {
	documented := regexp.MustCompile(routePrefix+`\w+`).FindAllString(document, -1)
	slices.Sort(documented)
	served := slices.Sorted(maps.Keys(newServer(nil, Options{}).routes))
	if !slices.Equal(documented, served) {
		t.Errorf("the document has %q, but the routes are %q", documented, served)
	}
}

func TestUnprovenRejectionHasNoFacts(t *testing.T) {
	p := classify(&client.Error{Status: 409, Code: client.CodeBoundViolated, Balance: big.NewInt(7), Seq: 1, HasSeq: true})
	if p.Status != 409 || p.Balance != "" || p.Seq != nil || p.Proven != nil {
		t.Errorf("got %#v", p)
	}
}

func TestBrokenRuleIsNamedWithItsKey(t *testing.T) {
	got, err := json.Marshal(classify(&client.Error{Status: 409, Code: client.CodeRuleViolated, Rule: "minimum", Key: "w/ann"}))
	want := regexp.MustCompile(`^{"status":409,"code":"rule_violated","detail":"[^"]*","rule":"minimum","key":"w/ann"}$`)
	if err != nil || !want.Match(got) {
		t.Errorf("got %s, %v", got, err)
	}
}
