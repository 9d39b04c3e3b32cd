package audit

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/journal"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// testRules gives each account under a/ a minimum of 0, and a/cap a maximum.
const testRules = `{"records":"t/","accounts":[{"prefix":"a/","unit":"EUR","min":"0"},{"prefix":"a/cap","max":"9"},` +
	`{"prefix":"u/","unit":"USD"}]}`

var testDocuments = map[string]string{
	"first":    testRules,
	"looser":   strings.Replace(testRules, `"min":"0"`, `"min":"none"`, 1),
	"wider":    strings.Replace(testRules, `]}`, `,{"prefix":"b/","unit":"EUR"}]}`, 1),
	"renamed":  strings.Replace(testRules, "USD", "CHF", 1),
	"rival":    strings.Replace(testRules, `"t/"`, `"r/"`, 1),
	"nonsense": "{}",
	"decided":  strings.Replace(testRules, `{`, `{"decided_by":"node","terms_by":["risk"],"force_by":["court"],`, 1),
	"nobody":   strings.Replace(testRules, `{`, `{"decided_by":"node",`, 1),
	"all":      `{"records":"t/","decided_by":"node","accounts":[{"prefix":"ann","unit":"EUR"},{"prefix":"shop","unit":"EUR"}]}`,
}

// forgeEntry parses one of these forms:
//
//	KEY=N, KEY put VALUE, KEY deleted, KEY secret, KEY role ROLE
//	KEY=N#TERMS   with a commitment, and KEY=N~TERMS for a copy without one
//	KEY rules DOCUMENT, KEY dropped
//	KEY KIND ACCOUNT:AMOUNT[:MIN[:MAX[:OPTION]]]...   with the kind pays, large, personal, declined, reserve, capture or void
//	KEY KIND ADDS but CODE:KEY[:BALANCE[:BOUND:SOURCE]] [restored]   for a decline with that reason
//
// Each can end with " by PRINCIPAL".
func forgeEntry(text string) sstable.Entry {
	e := sstable.Entry{Record: tlog.Record{Op: tlog.OpPut}}
	text, e.Principal, _ = strings.Cut(text, " by ")
	if key, balance, isAdd := strings.Cut(text, "="); isAdd {
		e.Key, e.ContentType = []byte(key), integer.ContentType
		if number, terms, isCommitted := strings.Cut(balance, "#"); isCommitted {
			balance, e.ContentType = number, new(integer.Request).Commit([integer.SaltBytes]byte{})+terms
		} else if number, terms, isCopy := strings.Cut(balance, "~"); isCopy {
			balance, e.ContentType = number, integer.ContentType+terms
		}
		e.Value = []byte(balance)
		return e
	}

	words := strings.Fields(text)
	e.Key = []byte(words[0])
	switch words[1] {
	case "put":
		e.Value = []byte(words[2])
	case "role":
		e.Value = fmt.Appendf(nil, `{"name":%q,"role":%q}`, path.Base(words[0]), words[2])
	case "deleted":
		e.Op = tlog.OpDelete
	case "secret":
		e.ContentType, e.Value = (&erasure.Envelope{Key: erasure.KeyID{Generation: 1}}).Encode(), []byte("12")
	case "rules":
		e.Principal, e.ContentType, e.Value = accounts.Principal, accounts.ContentType, []byte(testDocuments[words[2]])
	case "dropped":
		e.Principal, e.Op = accounts.Principal, tlog.OpDelete
	default:
		e.ContentType, e.Value = integer.TransferContentType, forgeRecord(words[1], words[2:])
	}
	return e
}

func forgeRecord(kind string, adds []string) []byte {
	r := transfer.Record{Outcome: transfer.Applied, Salt: strings.Repeat("0", 32), HasSubject: kind == "personal"}
	if i := slices.Index(adds, "but"); i >= 0 {
		fields := strings.Split(adds[i+1]+"::::", ":")
		r.Reason = &transfer.Reason{Code: fields[0], Key: fields[1], Balance: fields[2], Bound: fields[3], Source: fields[4]}
		r.Outcome, r.IsRestored = transfer.Declined, slices.Contains(adds, "restored")
		adds = adds[:i]
	}
	for _, add := range adds {
		fields := strings.Split(add+":::", ":")
		r.Adds = append(r.Adds, transfer.Add{Key: fields[0], Amount: fields[1], Min: fields[2], Max: fields[3],
			IfExists: fields[4] == "exists", Force: fields[4] == "force"})
	}

	switch kind {
	case "large":
		r.Data = fmt.Appendf(nil, "%q", strings.Repeat("x", 40<<10))
	case "declined":
		r.Outcome, r.Reason = transfer.Declined, &transfer.Reason{Code: "bound_violated", Key: r.Adds[0].Key}
	case transfer.Reserve:
		r.Hold = &transfer.Hold{Action: kind, Timeout: "60"}
	case transfer.Capture, transfer.Void:
		r.Hold = &transfer.Hold{Action: kind}
	}
	return r.Encode()
}

// forgeLedger returns a signed ledger of entries that no node has checked. They are separated by semicolons.
// It also returns the seq of the entry that starts with an exclamation mark. An entry that starts with "later"
// is two days younger than the one before.
func forgeLedger(t *testing.T, entries string) (f *memoryFeed, marked uint64) {
	key, err := sign.NewKey("test", rand.NewChaCha8([32]byte{1}))
	testkit.NoError(t, err)

	f = &memoryFeed{t: t, key: key}
	var now int64
	for seq, text := range strings.Split(entries, "; ") {
		text, isLater := strings.CutPrefix(text, "later ")
		if isLater {
			now += (48 * time.Hour).Microseconds()
		}
		text, isMarked := strings.CutPrefix(text, "!")
		if isMarked {
			marked = uint64(seq)
		}
		e := forgeEntry(text)
		e.Seq, e.Time, e.ValueSize = uint64(seq), now, uint64(len(e.Value))
		e.Sum()
		f.entries, f.leafTree = append(f.entries, e), append(f.leafTree, e.LeafHash())
	}
	return f, marked
}

func checkRulesInMemory(f *memoryFeed) []journal.Breach {
	var entries []*journal.Entry
	for _, e := range f.entries {
		source := journal.Source{Seq: e.Seq, Time: time.UnixMicro(e.Time), Writer: e.Principal}
		entries = append(entries, &journal.Entry{Source: source, Key: string(e.Key),
			IsDelete: e.Op == tlog.OpDelete, ContentType: e.ContentType, Value: e.Value, IsEncrypted: erasure.IsEnvelope(e.ContentType)})
	}
	return journal.CheckRules(entries)
}

// auditInTwoSteps audits the first size entries, and lets another auditor continue from the saved state.
func auditInTwoSteps(t *testing.T, f *memoryFeed, size uint64) *Report {
	o := Options{Thresholds: Thresholds{BatchEntries: 3}}
	f.size = size
	first := f.auditor(nil, o)
	f.runAudit(first)

	state, err := DecodeState(first.State().Encode())
	testkit.NoError(t, err)
	f.size = 0
	return f.runAudit(f.auditor(state, o))
}

// expectBreach audits the entries in memory, in one step, and in two steps with each possible boundary. The marked
// entry must be the only finding. With an empty rule, there must be none.
func expectBreach(t *testing.T, entries string, rule accounts.Rule) {
	f, seq := forgeLedger(t, entries+"; z put 1; z put 2")
	var want, inMemory []string
	if rule != "" {
		want = []string{fmt.Sprint(seq, " ", string(f.entries[seq].Key), " ", rule)}
	}
	for _, b := range checkRulesInMemory(f) {
		inMemory = append(inMemory, fmt.Sprint(b.Seq, " ", b.Key, " ", b.Violation.Rule))
	}
	if !slices.Equal(inMemory, want) {
		t.Errorf("in memory: got %q, want %q", inMemory, want)
	}

	reports := []*Report{f.runAudit(f.auditor(nil, Options{}))}
	for size := uint64(5); size < uint64(len(f.entries)); size++ {
		reports = append(reports, auditInTwoSteps(t, f, size))
	}
	for i, r := range reports {
		var got []string
		for _, found := range r.Findings {
			got = append(got, fmt.Sprint(*found.Seq, " ", string(found.Key), " ", found.Rule))
		}
		if !slices.Equal(got, want) || len(r.Skipped) > 0 {
			t.Errorf("audit %d: got %q and skipped %q, want %q", i, got, r.Skipped, want)
		}
	}
}

func TestAuditNamesTheEntryThatBreaksARule(t *testing.T) {
	const (
		opening = "a/x put 100; t/old put note; t/old deleted; t/h+close put note; t/h+close deleted; t/+rules rules first; "
		pay     = "t/1 pays a/x:-70:0 a/y:70; a/x=30; a/y=70"
		reserve = "t/h reserve a/x:-50:0 a/x+held:50; a/x=50; a/x+held=50"
		void    = "t/h+close void a/x+held:-50:0 a/x:50; a/x+held=0; a/x=100"
	)
	for _, c := range []struct {
		name, entries string
		rule          accounts.Rule // empty for an honest ledger
	}{
		{"a transfer", pay, ""},
		{"a large record", "t/1 large a/x:-70:0 a/y:70; a/x=30; a/y=70", ""},
		{"personal data", "t/1 personal a/x:-70:0 a/y:70; t/1/data secret; a/x=30; a/y=70", ""},
		{"a decline", "t/1 declined a/x:-700:0 a/y:700", ""},
		{"balances of 0", "a/y=0; a/y deleted; a/x=100", ""},
		{"a voided hold", reserve + "; " + void + "; t/+rules dropped", ""},
		{"a captured hold", reserve + "; t/h+close capture a/x+held:-50:0 a/x:20 a/y:30; a/x+held=0; a/x=70; a/y=30", ""},
		{"a lifted bound", "t/+rules rules looser; t/1 pays a/x:-170 a/y:170; a/x=-70; a/y=170", ""},
		{"added accounts", "b/x put 5; t/+rules rules wider; t/1 pays b/x:-5 a/y:5; b/x=0; a/y=5", ""},
		{"writes between two books", pay + "; t/+rules dropped; a/x=7; t/1 deleted; t/+rules rules renamed; " +
			"t/2 pays a/x:-7:0 a/y:7; a/x=0; a/y=77", ""},

		{"a bare add", pay + "; !a/y=1070", accounts.RuleTransfersOnly},
		{"a put of the same balance", "!a/x put 100", accounts.RuleTransfersOnly},
		{"a deleted balance", "!a/x deleted", accounts.RuleTransfersOnly},
		{"a note among the records", "!t/1 put note", accounts.RuleTransfersOnly},
		{"stray data", "!t/1/data secret", accounts.RuleTransfersOnly},
		{"a paid decline", "t/1 declined a/x:-70:0 a/y:70; !a/x=30", accounts.RuleTransfersOnly},
		{"a malformed record", "!t/1 pays a/x:1e3 a/y:-1e3", accounts.RuleRecordFormat},
		{"a malformed large record", "!t/1 large a/x:1e3 a/y:-1e3", accounts.RuleRecordFormat},
		{"altered amounts", "!t/1 pays a/x:-70:0 a/y:70; a/x=90; a/y=70", accounts.RuleRecordAdds},
		{"a missing add", "!t/1 pays a/x:-70:0 a/y:70; a/x=30", accounts.RuleRecordAdds},
		{"a put in place of an add", "!t/1 pays a/x:-70:0 a/y:70; a/x=30; a/y put 70", accounts.RuleRecordAdds},
		{"missing data", "!t/1 personal a/x:-70:0 a/y:70; other put 1", accounts.RuleRecordAdds},
		{"a replaced record", pay + "; !t/1 pays a/x:-1:0 a/y:1; a/x=29; a/y=71", accounts.RuleRecordOnce},
		{"an id from before the book", "!t/old pays a/x:-1:0 a/y:1; a/x=99; a/y=1", accounts.RuleRecordOnce},
		{"a deleted record", pay + "; !t/1 deleted", accounts.RuleRecordOnce},
		{"a hold closed twice", reserve + "; " + void + "; !t/h+close void a/x+held:-50:0 a/x:50; a/x+held=-50; a/x=150", accounts.RuleRecordOnce},
		{"an outside account", "!t/1 pays b/x:-70 a/y:70; b/x=-70; a/y=70", accounts.RuleUnit},
		{"euros that become dollars", "!t/1 pays a/x:-70:0 u/y:70; a/x=30; u/y=70", accounts.RuleBalanced},
		{"no stated minimum", "!t/1 pays a/x:-70 a/y:70; a/x=30; a/y=70", accounts.RuleMinimum},
		{"an overdraft", "!t/1 pays a/x:-170:0 a/y:170; a/x=-70; a/y=170", accounts.RuleMinimum},
		{"a restored bound", "t/+rules rules looser; t/+rules rules first; !t/1 pays a/x:-1 a/y:1; a/x=99; a/y=1", accounts.RuleMinimum},
		{"no stated maximum", "!t/1 pays a/x:-1:0 a/cap:1; a/x=99; a/cap=1", accounts.RuleMaximum},
		{"a balance above its maximum", "!t/1 pays a/x:-10:0 a/cap:10::9; a/x=90; a/cap=10", accounts.RuleMaximum},
		{"a payment from a hold", reserve + "; !t/1 pays a/x+held:-50:0 a/y:50; a/x+held=0; a/y=50", accounts.RuleHold},
		{"a void of a part", reserve + "; !t/h+close void a/x+held:-20:0 a/x:20; a/x+held=30; a/x=70", accounts.RuleHold},
		{"a void of nothing", "!" + void, accounts.RuleHold},
		{"invalid rules", "!t/+rules rules nonsense", accounts.RuleDocument},
		{"a drop of an account", "!a/x dropped", accounts.RuleDocument},
		{"a second book of the accounts", "!r/+rules rules rival", accounts.RuleOverlap},
		{"a changed unit", "!t/+rules rules renamed", accounts.RuleChange},
		{"a stranded hold", reserve + "; !t/+rules dropped", accounts.RuleOpenHolds},
	} {
		t.Run(c.name, func(t *testing.T) {
			expectBreach(t, opening+c.entries, c.rule)
		})
	}
}

func TestRulesAreNotCheckedWithoutValues(t *testing.T) {
	f, seq := forgeLedger(t, "t/+rules rules first; !a/x=5")
	blind := f.auditor(nil, Options{NoValues: true})
	r := f.runAudit(blind)
	if !r.Clean() || len(r.Books) > 0 || !strings.Contains(strings.Join(r.Skipped, ";"), "account rules, which were not checked") {
		t.Errorf("without values: %v, skipped %q", r.Findings, r.Skipped)
	}

	r = f.runAudit(f.auditor(blind.State(), Options{}))
	if len(r.Findings) != 1 || *r.Findings[0].Seq != seq || !slices.Equal(r.Books, []BookCoverage{{"t/+rules", 0}}) {
		t.Errorf("with values: %v, for the books %v", r.Findings, r.Books)
	}
}

func TestAnIncompleteTransferIsNotConfirmed(t *testing.T) {
	f, _ := forgeLedger(t, "a/x=5; t/+rules rules first; t/1 pays a/x:-5:0 a/y:5; a/x=0; a/y=5")
	a := f.auditor(nil, Options{Confirm: true})
	for _, f.size = range []uint64{3, 4, 5} {
		isComplete := f.size == 5
		if r := f.runAudit(a); !r.Clean() || r.Confirmable != isComplete || (len(r.Skipped) == 0) != isComplete {
			t.Errorf("%d entries: %v, confirmable %t, skipped %q", f.size, r.Findings, r.Confirmable, r.Skipped)
		}
	}
}

// A feedWithBooks states that its ledger has books.
type feedWithBooks struct{ *memoryFeed }

func (feedWithBooks) HasBooks(context.Context) bool { return true }

func TestOnlyALedgerWithBooksHasRulesInItsState(t *testing.T) {
	f, _ := forgeLedger(t, "a/x=5; t/+rules rules first")
	a := f.auditor(nil, Options{})
	for _, f.size = range []uint64{1, 2} {
		f.runAudit(a)
		if state := string(a.State().Encode()); strings.Contains(state, `"rules"`) != (f.size == 2) {
			t.Errorf("the state of %d entries is %s", f.size, state)
		}
	}
}

func TestRulesThatAnOlderAuditorHasPassedAreChecked(t *testing.T) {
	f, seq := forgeLedger(t, "t/+rules rules first; a/x=0; !a/x=5; t/+rules rules first")
	f.size = 2
	a := f.auditor(nil, Options{})
	f.runAudit(a)
	saved := a.State().Encode()
	older := regexp.MustCompile(`(?s),\s*"rules":\s*\{.*"gaps":[^\]]*\]\s*\}\s*\}`).ReplaceAll(saved, nil)

	// The audit learns of the book from the source's statement, or from the next change of its rules.
	for size, source := range map[uint64]Feed{3: feedWithBooks{f}, 4: f} {
		state, err := DecodeState(older)
		testkit.NoError(t, err)
		f.size = size
		r, err := f.auditor(state, Options{}).Feed(t.Context(), source)
		if err != nil || r.Before != 2 || len(r.Findings) != 1 || *r.Findings[0].Seq != seq {
			t.Errorf("%d entries: resumed at %d, with %v, %v", size, r.Before, r.Findings, err)
		}
	}

	if _, err := DecodeState(regexp.MustCompile(`"next":\s*2`).ReplaceAll(saved, []byte(`"next":7`))); err == nil {
		t.Error("a state with rules beyond its entries was accepted")
	}
}
