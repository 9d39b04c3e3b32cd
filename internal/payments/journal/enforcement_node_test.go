package journal_test

import (
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/journal"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// TestNodeStoresNoBreach attempts to break each rule of a book that the node decides, and lets only the audit
// judge the result. With one of the node's checks switched off, it shows that the audit names the entry.
func TestNodeStoresNoBreach(t *testing.T) {
	s, ctx := nodetest.Start(t, nodetest.ServerOptions{}), t.Context()
	admin := connectAs(t, s, s.Client, "root", "admin")
	app := connectAs(t, s, admin, "app", "writer")
	must := func(_ any, err error) { testkit.NoError(t, err) }

	must(admin.SetAccountRules(ctx, client.AccountRules{Records: "t/",
		Accounts: []client.AccountLine{{Prefix: "w/", Unit: "EUR", Min: "0"}, {Prefix: "bank/", Unit: "EUR"}}}))
	for _, account := range []string{"w/plain", "w/frozen", "w/limited", "w/holding"} {
		must(app.SubmitTransfer(ctx, payment("t/top-up/"+account, "bank/main", account, 100)))
	}
	must(admin.FreezeAccount(ctx, "w/frozen"))
	must(admin.LimitAccount(ctx, "w/limited", client.AccountLimits{Min: "50"}))
	must(admin.LimitAccount(ctx, "w/empty", client.AccountLimits{Max: "0"}))
	must(app.Reserve(ctx, client.Reservation{Key: "t/hold", Timeout: time.Hour, Debit: client.TransferAdd{Key: "w/holding", Amount: big.NewInt(-100)}}))

	// An honest node declines or rejects each of these, except for the credit.
	forced := payment("t/forced", "w/plain", "bank/main", 200)
	forced.Adds[0].Force = true
	_, _ = app.SubmitTransferList(ctx, client.TransferList{SkipRejected: true, Transfers: []client.Transfer{
		payment("t/overdraft", "w/plain", "bank/main", 101), payment("t/frozen", "w/frozen", "bank/main", 1),
		payment("t/limited", "w/limited", "bank/main", 51), payment("t/credit", "bank/main", "w/frozen", 1), forced}})
	_, _ = app.UnfreezeAccount(ctx, "w/frozen")
	_, _ = app.Delete(ctx, "w/empty", client.DeleteOptions{})
	_, _ = admin.CloseAccount(ctx, "w/holding")

	invented := transfer.Record{Outcome: transfer.Declined, Reason: &transfer.Reason{Code: "account_frozen", Key: "w/plain", Balance: "100"},
		Adds: []transfer.Add{{Key: "w/plain", Amount: "-1"}, {Key: "bank/main", Amount: "1"}}, Salt: strings.Repeat("5a", transfer.SaltBytes)}
	_, _ = app.Batch(ctx, []client.BatchOp{{Op: client.OpPut, Key: "t/invented", ContentType: integer.TransferContentType, Value: invented.Encode()}}, "")

	must(app.Get(ctx, "t/credit", client.GetOptions{}))
	for _, breach := range journal.CheckRules(readEntries(t, s.Node.Ledger())) {
		t.Errorf("the audit names entry %d: %v", breach.Seq, breach.Violation)
	}
}

func connectAs(t *testing.T, s *nodetest.Server, admin *client.Client, name, role string) *client.Client {
	key, err := admin.AddKey(t.Context(), client.NewAccessKey{AccessKey: client.AccessKey{Name: name, Role: role}})
	testkit.NoError(t, err)
	return s.Connect(client.Options{Key: key.GeneratedSecret})
}

func payment(key, from, to string, amount int64) client.Transfer {
	return client.Transfer{Key: key, Adds: []client.TransferAdd{{Key: from, Amount: big.NewInt(-amount)}, {Key: to, Amount: big.NewInt(amount)}}}
}

func readEntries(t *testing.T, l *ledger.Ledger) (entries []*journal.Entry) {
	it, err := l.Entries(ledger.EntriesOptions{})
	testkit.NoError(t, err)
	defer it.Close()

	for it.Next() {
		if e := it.Entry(); e.Op != tlog.OpSegment {
			entries = append(entries, &journal.Entry{Source: journal.Source{Seq: e.Seq, Writer: e.Principal}, Key: string(e.Key),
				IsDelete: e.Op == tlog.OpDelete, ContentType: e.ContentType, Value: slices.Clone(e.Value)})
		}
	}
	testkit.NoError(t, it.Err())
	return entries
}
