package privacy

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/subject"
)

func TestDecideReach(t *testing.T) {
	shop := []namesake{{Tenant: "shop"}}
	both := []namesake{{Tenant: "shop"}, {Tenant: "clinic"}}
	erased := []namesake{{Tenant: "bank"}, {Tenant: "gym", isPending: true}}
	outage := errors.New("outage")
	name := reachFacts{isBareName: true}
	usedName := reachFacts{isBareName: true, hasOwnValues: true}
	all := reachFacts{isBareName: true, allPrefixes: true}
	for situation, c := range map[string]struct {
		facts         reachFacts
		found         NamesakeReport
		want, wantErr string
	}{
		"an id":                 {reachFacts{allPrefixes: true}, NamesakeReport{shared: both}, "", ""},
		"a tenant's own person": {name, NamesakeReport{Subjects: shop}, "", ""},
		"one shared subject":    {usedName, NamesakeReport{shared: shop, erased: erased}, "shop", ""},
		"two shared subjects":   {name, NamesakeReport{shared: both}, "", "different people"},
		"a failed search":       {name, NamesakeReport{shared: shop, Failure: outage}, "", ""},
		"a retry":               {name, NamesakeReport{erased: shop}, "shop", ""},
		"a name in use again":   {usedName, NamesakeReport{erased: shop}, "", ""},
		"two erased subjects":   {name, NamesakeReport{erased: both}, "", ""},
		"all, none shared":      {all, NamesakeReport{Subjects: both}, "", ""},
		"all, one pending":      {all, NamesakeReport{shared: both, erased: erased}, "shop clinic gym", ""},
		"all, a retry":          {all, NamesakeReport{erased: both}, "shop", ""},
		"all, a failed search":  {all, NamesakeReport{shared: shop, Failure: outage}, "", "outage"},
		"all, an unknown name":  {all, NamesakeReport{Failure: subject.ErrUnknown}, "", ""},
	} {
		c.facts.namesakes = &c.found
		reached, err := decideReach(c.facts)
		var tenants []string
		for _, n := range reached {
			tenants = append(tenants, n.Tenant)
		}
		isErrorRight := (err == nil) == (c.wantErr == "") && strings.Contains(fmt.Sprint(err), c.wantErr)
		if strings.Join(tenants, " ") != c.want || !isErrorRight {
			t.Errorf("%s: got %v, %v", situation, tenants, err)
		}
	}
}

func TestDecideHold(t *testing.T) {
	for _, c := range []struct {
		facts holdFacts
		want  string // the end of the error
	}{
		{holdFacts{isReached: true, hasValues: true}, ""},
		{holdFacts{isTenantHeld: true, isNamesakeHeld: true}, ""},
		{holdFacts{isTenantHeld: true, isReached: true}, "tenant release"},
		{holdFacts{isTenantHeld: true, hasValues: true}, "tenant release"},
		{holdFacts{isTenantHeld: true, isNamesakeHeld: true, isReached: true}, "tenant release"},
		{holdFacts{isNamesakeHeld: true, isReached: true}, "in the tenant shop"},
		{holdFacts{isNamesakeHeld: true, hasValues: true}, "have values of it"},
	} {
		c.facts.tenant = "shop"
		err := decideHold(c.facts)
		if errors.Is(err, subject.ErrHold) != (c.want != "") || !strings.HasSuffix(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v, want %q", c.facts, err, c.want)
		}
	}
}
