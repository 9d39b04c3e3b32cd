package reconcile

import (
	"math/big"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

func (f *fork) setRules(minimum string) {
	_, err := f.user.SetAccountRules(f.Context(), client.AccountRules{Records: "t/",
		Accounts: []client.AccountLine{{Prefix: "w/", Unit: "EUR", Min: minimum}, {Prefix: "w/bank", Min: "none"}}, PartialPrefix: true})
	f.must(err)
}

func (f *fork) pay(key, from, to string, minimum *big.Int) {
	_, err := f.user.SubmitTransfer(f.Context(), client.Transfer{Key: key, Adds: []client.TransferAdd{
		{Key: from, Amount: big.NewInt(-50), Min: minimum}, {Key: to, Amount: big.NewInt(50)}}})
	f.must(err)
}

// newBookFork returns a ledger with a book, whose tail has what lose writes to a twin of that ledger.
func newBookFork(t *testing.T, lose func(twin *fork)) (f, twin *fork) {
	f, twin = newFork(t, "", "", ""), newFork(t, "", "", "")
	for _, f := range []*fork{f, twin} {
		f.setRules("0")
		f.pay("t/0", "w/bank", "w/ann", nil)
	}

	common := twin.node.Ledger().NextSeq()
	twin.user = twin.connect(client.Options{CommitAdds: true})
	lose(twin)
	for e, err := range twin.user.Entries(t.Context(), client.EntriesOptions{From: common, Stored: true}) {
		f.must(err)
		f.lostEntries = append(f.lostEntries, e)
	}

	var err error
	c := f.connect(client.Options{Rounds: 1, HTTPClient: &http.Client{Transport: f}})
	f.tail, err = Open(t.Context(), c, f.tailOf(""), "")
	f.must(err)
	t.Cleanup(f.tail.Close)
	return f, twin
}

// appendAll returns the states of the records and rules in the tail, and the transfers for scribe pay.
func (f *fork) appendAll() (states, transfers string) {
	var words, lines []string
	_, err := f.tail.Append(f.Context(), All, func(r *Row) error {
		if strings.HasPrefix(r.Key(), "t/") {
			words = append(words, string(r.State))
		}
		if r.Transfer != nil {
			lines = append(lines, string(encode(r.Transfer)))
		}
		return nil
	})
	f.must(err)
	return strings.Join(words, " "), strings.Join(lines, "\n")
}

func (f *fork) listAccounts() (versions []string) {
	for e, err := range f.user.Range(f.Context(), client.RangeOptions{Prefix: "w/"}) {
		f.must(err)
		if e.Key == "w/bank" {
			e.ContentType = "" // Each twin has paid from it with its own salt.
		}
		versions = append(versions, e.Key+" "+string(e.Value)+" "+e.ContentType)
	}
	return versions
}

func loseHolds(twin *fork) {
	debit := client.TransferAdd{Key: "w/ann", Amount: big.NewInt(-20), Min: new(big.Int), IfExists: true}
	for _, key := range []string{"t/1", "t/2"} {
		_, err := twin.user.Reserve(twin.Context(), client.Reservation{Key: key, Debit: debit, Timeout: time.Minute})
		twin.must(err)
	}
	_, err := twin.user.Capture(twin.Context(), client.Transfer{Key: "t/1", Adds: []client.TransferAdd{{Key: "w/shop", Amount: big.NewInt(5)}}})
	twin.must(err)
	_, err = twin.user.Void(twin.Context(), "t/2")
	twin.must(err)
}

func TestLostHoldsAreAppendedAsAdds(t *testing.T) {
	f, twin := newBookFork(t, func(twin *fork) {
		loseHolds(twin)
		_, _, err := twin.user.Add(t.Context(), "w/new", new(big.Int), client.AddOptions{})
		twin.must(err)
		twin.pay("t/declined", "w/ann", "w/shop", new(big.Int))
	})

	for _, want := range []string{"appended ", "reconciled "} {
		if states, _ := f.appendAll(); states+" " != strings.Repeat(want, 5) {
			t.Errorf("the records are %s, want all %s", states, want)
		}
	}
	// The content types have the commitments.
	got, want := f.listAccounts(), twin.listAccounts()
	if !slices.Equal(got, want) {
		t.Errorf("the accounts are %q, want %q", got, want)
	}
}

func TestLostHoldsKeepTheirActionsAfterAConflict(t *testing.T) {
	f, _ := newBookFork(t, loseHolds)
	f.pay("t/since", "w/bank", "w/ann", nil)

	const reservation = `"hold":{"action":"reserve","timeout":"60"},"adds":[{"key":"w/ann","amount":"-20","min":"0","if_exists":true}]}`
	const want = `{"key":"t/1",` + reservation + "\n" + `{"key":"t/2",` + reservation + `
{"key":"t/1","hold":{"action":"capture"},"adds":[{"key":"w/shop","amount":"5"}]}
{"key":"t/2","hold":{"action":"void"},"adds":[]}`
	if _, got := f.appendAll(); got != want {
		t.Errorf("the transfers are\n%s\nwant\n%s", got, want)
	}
}

func TestWriteThatNeedsLostRulesWaitsForThem(t *testing.T) {
	f, _ := newBookFork(t, func(twin *fork) {
		twin.setRules("-50")
		twin.pay("t/1", "w/bob", "w/cy", big.NewInt(-50))
		twin.pay("t/2", "w/cy", "w/dan", new(big.Int))
		twin.pay("t/3", "w/bank", "w/ann", nil)
	})

	for _, want := range []string{"rules_change rule_violated balance_conflict appended", "rules_change appended appended reconciled"} {
		if got, _ := f.appendAll(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		f.setRules("-50")
	}
}
