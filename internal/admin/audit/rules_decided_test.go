package audit

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/journal"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

type ruleCase struct {
	name, entries string
	rule          accounts.Rule // empty for an honest ledger
}

func runRuleCases(t *testing.T, opening string, cases []ruleCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) { expectBreach(t, opening+c.entries, c.rule) })
	}
}

func TestAuditChecksTermsAndDeclines(t *testing.T) {
	const (
		opening   = "a/x=100#; a/f=100~;state=frozen; a/c=0#;state=closed; a/o=0#;min=-50;max=5; t/+rules rules decided; "
		reserve   = "t/h reserve a/x:-100 a/x+held:100; a/x=0#; a/x+held=100#"
		overdraft = "t/1 pays a/x:-170 a/y:170 but "
		least     = "-170141183460469231731687303715884105728"
	)
	runRuleCases(t, opening, []ruleCase{
		{"the rules' minimum", "t/1 pays a/x:-100 a/y:100; a/x=0#; a/y=100#", ""},
		{"below the rules' minimum", "!t/1 pays a/x:-101 a/y:101; a/x=-1#; a/y=101#", accounts.RuleMinimum},
		{"below the request's minimum", "!t/1 pays a/x:-99:2 a/y:99; a/x=1#; a/y=99#", accounts.RuleMinimum},
		{"the rules' maximum", "t/1 pays a/x:-9 a/cap:9; a/x=91#; a/cap=9#", ""},
		{"above the rules' maximum", "!t/1 pays a/x:-10 a/cap:10; a/x=90#; a/cap=10#", accounts.RuleMaximum},
		{"above the request's maximum", "!t/1 pays a/x:-2 a/y:2::1; a/x=98#; a/y=2#", accounts.RuleMaximum},
		{"an own minimum", "t/1 pays a/o:-50 a/y:50; a/o=-50#;min=-50;max=5; a/y=50#", ""},
		{"below an own minimum", "!t/1 pays a/o:-51 a/y:51; a/o=-51#;min=-50;max=5; a/y=51#", accounts.RuleTerms},
		{"above an own maximum", "!t/1 pays a/x:-6 a/o:6; a/x=94#; a/o=6#;min=-50;max=5", accounts.RuleTerms},
		{"a credit while frozen", "t/1 pays a/x:-1 a/f:1; a/x=99#; a/f=101#;state=frozen", ""},
		{"a debit while frozen", "!t/1 pays a/f:-1 a/y:1; a/f=99#;state=frozen; a/y=1#", accounts.RuleTerms},
		{"a forced debit", "t/1 pays a/f:-170:::force a/y:170; a/f=-70#;state=frozen; a/y=170#", ""},
		{"a credit while closed", "!t/1 pays a/x:-1 a/c:1; a/x=99#; a/c=1#;state=closed", accounts.RuleTerms},
		{"a forced debit while closed", "!t/1 pays a/c:-1:::force a/y:1; a/c=-1#;state=closed; a/y=1#", accounts.RuleTerms},
		{"a transfer that unfreezes", "!t/1 pays a/x:-1 a/f:1; a/x=99#; a/f=101#", accounts.RuleTerms},
		{"a transfer that sets a limit", "!t/1 pays a/x:-1 a/y:1; a/x=99#;min=none; a/y=1#", accounts.RuleTerms},
		{"an add without a commitment", "!t/1 pays a/x:-1 a/y:1; a/x=99#; a/y=1", accounts.RuleRecordAdds},
		{"a capture while frozen", reserve + "; a/x=0#;max=0;state=frozen; t/h+close capture a/x+held:-100:0 a/x:70 a/y:30; " +
			"a/x+held=0#; a/x=70#;max=0;state=frozen; a/y=30#", ""},
		{"a capture for a closed account", reserve + "; !t/h+close capture a/x+held:-100:0 a/x:70 a/c:30; " +
			"a/x+held=0#; a/x=70#; a/c=30#;state=closed", accounts.RuleTerms},

		{"a decline by the rules", overdraft + "bound_violated:a/x:100:0:rules", ""},
		{"a decline by the request", "t/1 pays a/x:-170:0 a/y:170 but bound_violated:a/x:100:0:request", ""},
		{"a decline by the terms", "t/1 pays a/o:-51 a/y:51 but bound_violated:a/o:0:-50:terms", ""},
		{"a decline while frozen", "t/1 pays a/f:-1 a/y:1 but account_frozen:a/f:100", ""},
		{"a decline while closed", "t/1 pays a/x:-1 a/c:1 but account_closed:a/c:0", ""},
		{"an overflow", "t/1 pays u/x:" + least + " u/x:-1 u/y:1 u/y:1 u/y:" + least[1:len(least)-1] + "7 but integer_overflow:u/x:" + least, ""},
		{"a missing account first", "t/1 pays a/x:-170 a/y:170:::exists but key_not_found:a/y", ""},
		{"a deleted account", "a/y=0#; a/y deleted; t/1 pays a/x:-1 a/y:1:::exists but key_not_found:a/y", ""},
		{"a decline of a second add", "t/1 pays a/x:-60 a/x:-60 a/y:120 but bound_violated:a/x:40:0:rules", ""},
		{"a declined reservation", "t/h reserve a/x:-170 a/x+held:170 but bound_violated:a/x:100:0:rules", ""},
		{"a decline with data", "t/1 personal a/x:-170 a/y:170 but bound_violated:a/x:100:0:rules; t/1/data secret", ""},
		{"a large decline", "t/1 large a/x:-170 a/y:170 but bound_violated:a/x:100:0:rules", ""},
		{"an early void", "t/h void but voided", ""},
		{"a decline that changes nothing", overdraft + "bound_violated:a/x:100:0:rules; t/2 pays a/x:-100 a/y:100; a/x=0#; a/y=100#", ""},
		{"an affordable decline", "!t/1 pays a/x:-70 a/y:70 but bound_violated:a/x:100:50:rules", accounts.RuleDecline},
		{"another balance", "!" + overdraft + "bound_violated:a/x:99:0:rules", accounts.RuleDecline},
		{"another bound", "!" + overdraft + "bound_violated:a/x:100:1:rules", accounts.RuleDecline},
		{"another source", "!" + overdraft + "bound_violated:a/x:100:0:terms", accounts.RuleDecline},
		{"no source", "!" + overdraft + "bound_violated:a/x:100", accounts.RuleDecline},
		{"another code", "!" + overdraft + "account_frozen:a/x:100", accounts.RuleDecline},
		{"a later add's reason", "!t/1 pays a/x:-170 a/c:170 but account_closed:a/c:0", accounts.RuleDecline},
		{"an ignored missing account", "!t/1 pays a/x:-170 a/y:170:::exists but bound_violated:a/x:100:0:rules", accounts.RuleDecline},
		{"an account that exists", "!t/1 pays a/x:-1:::exists a/y:1 but key_not_found:a/x", accounts.RuleDecline},
		{"a decline after the unfreeze", "a/f=100#; !t/1 pays a/f:-1 a/y:1 but account_frozen:a/f:100", accounts.RuleDecline},
		{"a declined forced debit", "!t/1 pays a/f:-1:::force a/y:1 but account_frozen:a/f:100", accounts.RuleDecline},
		{"a decline that breaks a rule", "!t/1 pays a/x:-170 a/y:1 but bound_violated:a/x:100:0:rules", accounts.RuleDecline},

		{"an add of 0", "a/f=100#;state=frozen", ""},
		{"an add that loses the terms", "!a/f=100", accounts.RuleTerms},
		{"a closed account", "a/y=0#; a/y=0#;state=closed; a/y=0#;min=1;state=closed; a/y=0#; a/y deleted", ""},
		{"closed with money", "!a/x=100#;state=closed", accounts.RuleTerms},
		{"closed with a hold", reserve + "; !a/x=0#;state=closed", accounts.RuleTerms},
		{"closed after its hold", reserve + "; t/h+close capture a/x+held:-100:0 a/x:0 a/y:100; a/x+held=0#; a/x=0#; a/y=100#; " +
			"a/x=0#;state=closed", ""},
		{"deleted with terms", "!a/c deleted", accounts.RuleTerms},
		{"deleted with a hold", reserve + "; !a/x deleted", accounts.RuleTerms},
		{"terms that outlast a drop", "t/+rules dropped; t/+rules rules decided; !t/1 pays a/f:-1 a/y:1; a/f=99#;state=frozen; a/y=1#",
			accounts.RuleTerms},
		{"a book that is no longer decided", "!t/+rules rules first", accounts.RuleChange},
	})
}

func TestABookWithoutDecidedByHasNoChecksOfTermsOrDeclines(t *testing.T) {
	runRuleCases(t, "s/keys/root role admin; a/x=100; a/y=0; z put 1 by root; t/+rules rules first; ", []ruleCase{
		{"a false decline", "t/1 pays a/x:-1 a/y:1 but bound_violated:a/x:0 restored by app", ""},
		{"force", "t/1 pays a/x:-1:0::force a/y:1 by app; a/x=99 by app; a/y=1 by app", ""},
		{"deleted with a hold", "t/h reserve a/x:-100:0 a/x+held:100; a/x=0; a/x+held=100; a/x deleted", ""},
		{"after the conversion", "t/+rules rules decided; !t/1 pays a/x:-1 a/y:1 but bound_violated:a/x:0 by app", accounts.RuleDecline},
	})
}

func TestAuditChecksWhoChangesTermsAndForces(t *testing.T) {
	const (
		book     = "a/x=100#; z put 1; z put 2; z put 3; t/+rules rules decided; "
		protect  = "own/keys/root role admin; own/keys/app role writer by root; own/keys/boss role admin by root; "
		freeze   = "a/x=100#;state=frozen"
		force    = "t/1 pays a/x:-170:::force a/y:170"
		adds     = "; a/x=-70#; a/y=170#"
		restored = "t/1 pays a/x:-1 a/y:1 but bound_violated:a/x:0:0:rules restored"
	)
	runRuleCases(t, book, []ruleCase{
		{"an unprotected ledger", freeze + "; " + restored + "; t/2 pays a/x:-1:::force a/y:1; a/x=99#;state=frozen; a/y=1#", ""},
		{"an imitation in an unprotected ledger", "own/keys/root role admin; t/+rules rules decided; " + freeze, ""},
		{"an imitation before the first key", "old/keys/app role admin; " + protect + "!" + freeze + " by app", accounts.RuleTermsBy},
		{"the first key after an imitation", "old/keys/app role admin; " + protect + freeze + " by root", ""},
		{"an imitation in the reserved prefix", "own/keys/eve role admin; " + protect + "!" + freeze + " by eve", accounts.RuleTermsBy},
		{"the first admin's first write", "own/keys/root role admin; " + freeze + " by root", ""},
	})
	runRuleCases(t, book+protect, []ruleCase{
		{"terms by an admin", freeze + " by boss", ""},
		{"terms by a named key", freeze + " by risk", ""},
		{"terms by a writer", "!" + freeze + " by app", accounts.RuleTermsBy},
		{"terms by a key that may force", "!" + freeze + " by court", accounts.RuleTermsBy},
		{"terms without a key", "!" + freeze, accounts.RuleTermsBy},
		{"terms by a formerly named key", "t/+rules rules nobody; !" + freeze + " by risk", accounts.RuleTermsBy},
		{"an unfreeze by a writer", freeze + " by risk; !a/x=100# by app", accounts.RuleTermsBy},
		{"an add of 0 by a writer", freeze + " by risk; " + freeze + " by app", ""},
		{"a writer's imitation", "x/keys/app role admin by app; !" + freeze + " by app", accounts.RuleTermsBy},
		{"an anonymous imitation", "x/keys/app role admin; !" + freeze + " by app", accounts.RuleTermsBy},
		{"a later admin", "!" + freeze + " by new; own/keys/new role admin by root", accounts.RuleTermsBy},
		{"an admin of long standing", "later " + freeze + " by boss", ""},
		{"a request in flight at its revocation", "own/keys/boss deleted by root; own/keys/boss role writer by root; " + freeze + " by boss", ""},
		{"a revoked admin", "own/keys/boss deleted by root; later !" + freeze + " by boss", accounts.RuleTermsBy},
		{"a former admin's name", "own/keys/boss deleted by root; own/keys/boss role writer by root; later !" + freeze + " by boss",
			accounts.RuleTermsBy},

		{"force by an admin", force + " by boss" + adds, ""},
		{"force by a named key", force + " by court" + adds, ""},
		{"force by another key", "!" + force + " by risk" + adds, accounts.RuleForceBy},
		{"declined force by a named key", force + ":::exists but key_not_found:a/y by court", ""},
		{"declined force by another key", "!" + force + ":::exists but key_not_found:a/y by app", accounts.RuleForceBy},

		{"a decline that an admin restores", restored + " by boss", ""},
		{"a decline that a writer restores", "!" + restored + " by risk", accounts.RuleDecline},
	})
}

func TestReportNamesTheUncheckedPeriods(t *testing.T) {
	const restored = " a/x:-1 a/y:1 but bound_violated:a/x:0:0:rules restored"
	f, _ := forgeLedger(t, "t/+rules rules first; t/+rules rules looser; t/+rules rules decided; "+
		"t/1 pays"+restored+"; t/2 personal"+restored+"; t/2/data secret; t/h void but voided restored; "+
		"t/+rules dropped; a/x=5000; t/+rules put note; t/+rules deleted; t/+rules rules first; t/+rules dropped")
	want := journal.Gaps{
		{Kind: journal.GapNotDecided, Records: "t/", First: 0, Last: 2, Count: 1},
		{Kind: journal.GapRestored, Records: "t/", First: 3, Last: 4, Count: 2},
		{Kind: journal.GapDropped, Records: "t/", First: 7, Last: 11, Count: 1},
		{Kind: journal.GapNotDecided, Records: "t/", First: 11, Last: 12, Count: 1},
		{Kind: journal.GapDropped, Records: "t/", First: 12, Count: 1, Open: 1},
	}
	for size := range uint64(len(f.entries)) {
		if r := auditInTwoSteps(t, f, size+1); !r.Clean() || !slices.Equal(r.Gaps, want) {
			t.Errorf("resumed at %d: %v, with the gaps %+v", size+1, r.Findings, r.Gaps)
		}
	}
}

func TestAStateWithoutNotesIsCheckedAgain(t *testing.T) {
	f, seq := forgeLedger(t, "a/x=5#; t/+rules rules first; t/+rules rules decided; !a/x=5#;state=closed; z put 1")
	f.size = 3
	a := f.auditor(nil, Options{})
	f.runAudit(a)
	older := regexp.MustCompile(`(?s),\s*"notes":\s*\{.*"gaps":[^\]]*\]\s*\}`).ReplaceAll(a.State().Encode(), nil)
	state, err := DecodeState(older)
	testkit.NoError(t, err)
	if state.rules.Notes != nil || state.rules.Next == nil {
		t.Fatalf("the state is not that of an older auditor: %s", older)
	}

	f.size = 0
	r := f.runAudit(f.auditor(state, Options{}))
	if r.Before != 3 || len(r.Findings) != 1 || *r.Findings[0].Seq != seq || len(r.Gaps) != 1 || r.Gaps[0].First != 1 {
		t.Errorf("resumed at %d: %v, with the gaps %+v", r.Before, r.Findings, r.Gaps)
	}
}

func readVectors(t *testing.T, name string, vectors any) {
	text, err := os.ReadFile("../../../sdk/testdata/" + name)
	testkit.NoError(t, err)
	testkit.NoError(t, json.Unmarshal(text, vectors))
}

func TestCatalogKeepsTheTermsOfTheSharedVectors(t *testing.T) {
	var vectors struct {
		ContentTypes []struct {
			ContentType string `json:"content_type"`
			Want        struct{ Min, Max, State string }
		} `json:"content_types"`
	}
	readVectors(t, "terms.json", &vectors)
	for _, v := range vectors.ContentTypes {
		got := terms.Of(abridgeIntegerType(v.ContentType))
		if got.Min.String() != v.Want.Min || got.Max.String() != v.Want.Max || got.State.String() != v.Want.State {
			t.Errorf("%s has the terms %v", v.ContentType, got)
		}
	}
}

// A client only checks that the reason's account explains a decline. The audit also knows the rules and the
// other accounts, so it must reject at least what a client rejects.
func TestAuditRejectsTheUnexplainedDeclinesOfTheSharedVectors(t *testing.T) {
	var vectors []struct {
		Name, Record string
		Previous     *struct {
			Value       string
			ContentType string `json:"content_type"`
		}
		IsExplained bool `json:"is_explained"`
	}
	readVectors(t, "declines.json", &vectors)

	accepted := 0
	for _, v := range vectors {
		record, err := transfer.Parse([]byte(v.Record))
		if err != nil || record.IsEarlyVoid() || record.IsRestored {
			continue
		}

		var entries []*journal.Entry
		put := func(writer, key, contentType, value string) {
			source := journal.Source{Seq: uint64(len(entries)), Writer: writer}
			entries = append(entries, &journal.Entry{Source: source, Key: key, ContentType: contentType, Value: []byte(value)})
		}
		if v.Previous != nil {
			put("", record.Reason.Key, v.Previous.ContentType, v.Previous.Value)
		}
		put(accounts.Principal, "t/+rules", accounts.ContentType, rulesFor(record.Reason))
		put("", "t/1", "application/json;kind=transfer", v.Record)

		breaches := journal.CheckRules(entries)
		if len(breaches) == 0 {
			accepted++
		}
		if len(breaches) == 0 && !v.IsExplained {
			t.Errorf("%s: the audit accepts the decline", v.Name)
		}
	}
	if accepted < 10 {
		t.Errorf("the audit accepts only %d declines", accepted)
	}
}

// rulesFor returns a book that has any bound which a reason attributes to the rules.
func rulesFor(reason *transfer.Reason) string {
	rules := testDocuments["all"]
	if reason.Source != terms.FromRules || reason.Bound == "" {
		return rules
	}
	line := fmt.Sprintf(`"prefix":%q`, reason.Key)
	return strings.Replace(rules, line, fmt.Sprintf(`%s,"min":%q,"max":%[2]q`, line, reason.Bound), 1)
}
