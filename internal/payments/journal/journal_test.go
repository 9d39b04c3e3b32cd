package journal

import (
	"cmp"
	"fmt"
	"math/big"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
)

// A testScope has the accounts a/ and the records a/t, and lists what it observes.
type testScope struct{ findings []string }

func (*testScope) IsAccountKey(key string) bool { return strings.HasPrefix(key, "a/") }
func (*testScope) IsRecordKey(key string) bool  { return strings.HasPrefix(key, "a/t") }

func (*testScope) UnitOf(key string) string {
	if strings.HasSuffix(key, "usd") {
		return "USD"
	}
	return ""
}

func (s *testScope) note(kind string, e *Entry) {
	s.findings = append(s.findings, fmt.Sprint(kind, " ", e.Seq))
}

func (s *testScope) OtherChange(e *Entry, _ *big.Int)  { s.note("change", e) }
func (s *testScope) BadRecord(e *Entry, _ Problem)     { s.note("record", e) }
func (s *testScope) OutsideAccount(e *Entry, _ string) { s.note("unreadable", e) }

// parseEntry parses "KEY=VALUE", "KEY deleted", "KEY erased", or a record as "KEY OUTCOME ACCOUNT:AMOUNT...".
// The outcome "subject" is "applied" with a subject. An amount can be followed by further fields of its add.
func parseEntry(text string) *Entry {
	e := new(Entry)
	if key, value, isPut := strings.Cut(text, "="); isPut {
		e.Key, e.Value = key, []byte(value)
		return e
	}
	words := strings.Fields(text)
	e.Key = words[0]
	switch words[1] {
	case "deleted":
		e.IsDelete = true
	case "erased":
		e.IsEncrypted = true
	default:
		var adds []string
		for _, add := range words[2:] {
			key, amount, _ := strings.Cut(add, ":")
			amount, fields, _ := strings.Cut(amount, ",")
			adds = append(adds, fmt.Sprintf(`{"key":%q,"amount":%q,%s}`, key, amount, cmp.Or(fields, `"min":null`)))
		}
		e.ContentType = integer.TransferContentType
		e.Value = fmt.Appendf(nil, `{"outcome":%q,"has_subject":%v,"adds":[%s],"salt":"%032d"}`,
			strings.Replace(words[1], "subject", "applied", 1), words[1] == "subject", strings.Join(adds, ","), 0)
	}
	return e
}

// TestJournal starts with a balance of 100 in a/x. The accounts have the prefix a/, and the records a/t.
func TestJournal(t *testing.T) {
	const pay = "a/t1 applied a/x:-70 a/y:70"
	for _, c := range []struct {
		name, entries, findings string
		transfers               uint64
	}{
		{"a transfer", pay + "; a/x=30; a/y=70", "", 1},
		{"erased data", "a/t1 subject a/x:-70 a/y:70; a/t1/data erased; a/x=30; a/y=70", "", 1},
		{"two adds to one account", "a/t1 applied a/x:-70 a/x:70; a/x=30; a/x=100", "", 1},
		{"balances of 0, and documents", "a/y=0; a/y deleted; a/x=100; a/x/name=Ann", "", 0},
		{"other books", "a/t1 applied b/x:-1 b/y:1; b/x=-1; b/y=1", "", 0},
		{"an add after a transfer", pay + "; a/x=30; a/y=70; a/y=1070", "change 3", 1},
		{"balanced adds without a record", "a/x=30; a/y=70", "change 0, change 1", 0},
		{"a deleted balance", "a/x deleted", "change 0", 0},
		{"an overwritten balance", "a/x=text; a/x=100", "change 0, change 1", 0},
		{"a record in place of a balance", "a/t1=5; " + pay + "; a/x=30; a/y=70", "change 0, change 1", 1},
		{"an add in place of the data", "a/t1 subject a/x:-70 a/y:70; a/z=5; a/x=30; a/y=70", "change 1", 1},
		{"altered amounts", pay + "; a/x=90; a/y=10", "record 0, change 1, change 2", 0},
		{"another payee", pay + "; a/x=30; a/z=70", "record 0, change 1, change 2", 0},
		{"a late add", pay + "; a/x=30; b/z=1; a/y=70", "record 0, change 1, change 3", 0},
		{"a record without adds", pay + "; " + pay + "; a/x=30; a/y=70; " + pay, "record 0, record 4", 1},
		{"an unbalanced record", "a/t1 applied a/x:-1 a/y:70; a/x=99; a/y=70", "record 0, change 1, change 2", 0},
		{"an invalid amount", "a/t1 applied a/x:1e3 a/y:-1e3", "record 0", 0},
		{"balances at their bounds", `a/t1 applied a/x:-70,"min":"30" a/y:70,"max":"70"; a/x=30; a/y=70`, "", 1},
		{"a broken minimum", `a/t1 applied a/x:-70,"min":"31" a/y:70; a/x=30; a/y=70`, "record 0, change 1, change 2", 0},
		{"a broken maximum", `a/t1 applied a/x:-70 a/y:70,"max":"69"; a/x=30; a/y=70`, "record 0, change 1, change 2", 0},
		{"a bound in another letter case", `a/t1 applied a/x:-70,"Min":"31" a/y:70; a/x=30; a/y=70`, "", 1},
		{"required accounts", `a/y=0; a/t1 applied a/x:-70,"if_exists":true a/y:70,"if_exists":true; a/x=30; a/y=70`, "", 1},
		{"a created account", `a/t1 applied a/x:-70 a/y:70,"if_exists":true; a/x=30; a/y=70`, "record 0, change 1, change 2", 0},
		{"a deleted account", `a/y=0; a/y deleted; a/t1 applied a/x:-70 a/y:70,"if_exists":true; a/x=30; a/y=70`, "record 2, change 3, change 4", 0},
		{"an account of an earlier add", `a/t1 applied a/y:-70 a/y:70,"if_exists":true; a/y=-70; a/y=0`, "", 1},
		{"a paid decline", "a/t1 declined a/x:-70 a/y:70; a/x=30; a/y=70", "change 1, change 2", 0},
		{"a record elsewhere", "a/u applied a/x:-70 a/y:70; a/x=30; a/y=70", "change 1, change 2", 0},
		{"an outside account", "a/t1 applied b/x:-70 a/y:70; b/x=-70; a/y=70", "unreadable 0", 1},
		{"an add in place of an outside one", "a/t1 applied a/y:70 b/x:-70; a/y=70; a/z=9", "record 0, change 1, change 2", 0},
		{"an encrypted document", "a/y erased; a/x erased", "change 1", 0},
		{"units that offset each other", "a/t1 applied a/x:-70 a/usd:70; a/x=30; a/usd=70", "record 0, change 1, change 2", 0},
	} {
		scope := new(testScope)
		j := New(scope, scope)
		j.SetOpening(parseEntry("a/x=100"))
		for seq, text := range strings.Split(c.entries, "; ") {
			e := parseEntry(text)
			e.Seq = uint64(seq)
			j.Post(e)
		}
		j.CloseTransfer()
		if got := strings.Join(scope.findings, ", "); got != c.findings || j.Transfers != c.transfers {
			t.Errorf("%s: %d transfers count, with the findings %q", c.name, j.Transfers, got)
		}
		for _, a := range j.Accounts {
			if a.Opening.Int64()+a.Debits.Int64()+a.Credits.Int64()+a.Other.Int64() != a.Closing.Int64() {
				t.Errorf("%s: the columns of %s do not add up", c.name, a.Key)
			}
		}
	}
}
