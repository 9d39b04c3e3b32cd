package journal_test

import (
	"bytes"
	"math/big"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/journal"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// writeCardLife returns the entries of a hold with an increase, a declined one, a partial capture and an excess.
func writeCardLife(t *testing.T) []*journal.Entry {
	s, ctx := nodetest.Start(t, nodetest.ServerOptions{}), t.Context()
	must := func(_ any, err error) { testkit.NoError(t, err) }
	capture := func(amount int64, step client.HoldStep) {
		must(s.Client.Capture(ctx, client.Transfer{Key: "t/h", Hold: &step, Adds: []client.TransferAdd{{Key: "w/shop", Amount: big.NewInt(amount)}}}))
	}

	must(s.Client.SetAccountRules(ctx, client.AccountRules{Records: "t/",
		Accounts: []client.AccountLine{{Prefix: "w/", Unit: "EUR", Min: "0"}, {Prefix: "bank/", Unit: "EUR"}}}))
	must(s.Client.SubmitTransfer(ctx, payment("t/top-up", "bank/main", "w/ann", 100)))
	must(s.Client.Reserve(ctx, client.Reservation{Key: "t/h", Timeout: time.Hour, Debit: client.TransferAdd{Key: "w/ann", Amount: big.NewInt(-50)}}))
	must(s.Client.Increase(ctx, "t/h", "i", big.NewInt(20)))
	must(s.Client.Increase(ctx, "t/h", "j", big.NewInt(31)))
	capture(30, client.HoldStep{Step: "a"})
	capture(45, client.HoldStep{Exceed: true})
	return readEntries(t, s.Node.Ledger())
}

func TestAuditChecksTheStepsOfAHold(t *testing.T) {
	honest := writeCardLife(t)
	if breaches := journal.CheckRules(honest); len(breaches) > 0 {
		t.Fatalf("the audit names entry %d: %v", breaches[0].Seq, breaches[0].Violation)
	}

	// Each forgery replaces a text in the key or the value of the first entry with a key.
	for name, forgery := range map[string]struct{ key, old, new, blamed string }{
		"a false tally":                    {"t/h+steps", "20", "21", "t/h+step/i"},
		"the tally of another hold":        {"t/h+steps", "t/h", "t/g", "t/h+step/i"},
		"a step without a hold":            {"t/h+step/a", "t/h", "t/g", "t/g+step/a"},
		"a step under another id":          {"t/h+step/a", `"step":"a"`, `"step":"b"`, "t/h+step/a"},
		"a false decline":                  {"t/h+step/j", `31"`, `30"`, "t/h+step/j"},
		"a closing that ignores the steps": {"t/h+close", `"-40"`, `"-50"`, "t/h+close"},
	} {
		var entries []*journal.Entry
		for _, e := range honest {
			entries = append(entries, &journal.Entry{Source: e.Source, Key: e.Key, ContentType: e.ContentType, Value: e.Value})
		}
		e := entries[slices.IndexFunc(entries, func(e *journal.Entry) bool { return e.Key == forgery.key })]
		replace := func(text []byte) []byte { return bytes.ReplaceAll(text, []byte(forgery.old), []byte(forgery.new)) }
		e.Key, e.Value = string(replace([]byte(e.Key))), replace(e.Value)

		if breaches := journal.CheckRules(entries); len(breaches) == 0 || breaches[0].Key != forgery.blamed {
			t.Errorf("%s: got %+v, want a breach of %s", name, breaches, forgery.blamed)
		}
	}
}
