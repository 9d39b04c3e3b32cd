package books_test

import (
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/books"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// declareBook sets the rules of a book with the accounts and the records of payIDs.
func (c *caller) declareBook() {
	rules := client.AccountRules{Records: "t/paid/", Accounts: []client.AccountLine{{Prefix: "t/acct/", Unit: "EUR"}}}
	_, err := c.connect(nil, nil).SetAccountRules(c.t.Context(), rules)
	testkit.NoError(c.t, err)
}

// reserve opens a hold of 1, and returns its key.
func (c *caller) reserve(id int, timeout time.Duration) string {
	r := client.Reservation{Key: fmt.Sprint("t/paid/", id), Timeout: timeout,
		Debit: client.TransferAdd{Key: "t/acct/ann", Amount: big.NewInt(-1)}}
	_, err := c.connect(nil, nil).Reserve(c.t.Context(), r)
	testkit.NoError(c.t, err)
	return r.Key
}

// checkDeclaredBooks is like checkBooks for the books that have rules.
func (c *caller) checkDeclaredBooks(p books.Period) (*books.TrialBalance, []string) {
	result, findings, err := collectFindings(c.t, c.connect(c.verifiers(), nil), books.Options{Period: p})
	testkit.NoError(c.t, err)
	return result, findings
}

func TestBooksAreIncompleteWithoutAnAccountOfATransfer(t *testing.T) {
	c := startNode(t, 0)
	c.payIDs(0, 2)

	o := books.Options{Accounts: []string{"t/acct/ann"}, Records: []string{"t/paid/"}}
	result, findings, err := collectFindings(t, c.connect(c.verifiers(), nil), o)
	testkit.NoError(t, err)
	if !slices.Equal(findings, []string{"unreadable t/acct/bank"}) || result.IsComplete || result.Transfers != 2 {
		t.Errorf("got %q and %+v", findings, result)
	}
}

func TestBooksDoNotPassWithAWithheldBalance(t *testing.T) {
	c := startNode(t, 0)
	c.commit(putting("t/acct/eve", "5"))
	withholding := transportFunc(func(r *http.Request) (*http.Response, error) {
		if r.URL.Path == "/v1/entries" {
			r = r.Clone(r.Context())
			r.URL.RawQuery += "&keys_only=true"
		}
		return c.server.Transport.RoundTrip(r)
	})

	if _, _, err := c.checkBooks(books.Period{}, withholding); !errors.Is(err, client.ErrUnprovable) {
		t.Errorf("got %v, want ErrUnprovable", err)
	}
}

func TestBooksFindADropInThePeriod(t *testing.T) {
	c := startNode(t, 0)
	wantFindings := func(situation string, p books.Period, want ...string) {
		t.Helper()
		result, findings := c.checkDeclaredBooks(p)
		if !slices.Equal(findings, want) || result.Findings != uint64(len(want)) {
			t.Errorf("%s: got %q and %+v, want %q", situation, findings, result, want)
		}
	}

	c.declareBook()
	wantFindings("declared", books.Period{})

	testkit.NoError(t, c.connect(nil, nil).DropAccountRules(t.Context(), "t/paid/"))
	wantFindings("dropped", books.Period{}, "dropped t/paid/+rules")

	afterDrop := time.Now()
	c.declareBook()
	wantFindings("declared again", books.Period{}, "dropped t/paid/+rules")
	wantFindings("dropped before the period", books.Period{From: afterDrop})
}

func TestBooksWarnOfOverdueHolds(t *testing.T) {
	const maxNamed = 20
	c := startNode(t, time.Hour) // so that a hold of a minute is overdue immediately
	wantWarnings := func(want ...string) {
		t.Helper()
		result, findings := c.checkDeclaredBooks(books.Period{})
		if !slices.Equal(findings, want) || result.Findings != 0 || !result.IsComplete {
			t.Errorf("got %q and %+v, want %q", findings, result, want)
		}
	}

	c.declareBook()
	c.reserve(0, 24*time.Hour)
	wantWarnings()

	var named []string
	for i := range maxNamed {
		named = append(named, "warning "+c.reserve(1+i, time.Minute))
	}
	wantWarnings(named...)

	// One warning without a key has the number of all overdue holds.
	c.reserve(1+maxNamed, time.Minute)
	wantWarnings(append(named, "warning")...)
}
