package books_test

import (
	"fmt"
	"io"
	"math/big"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/books"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

type countedBody struct {
	io.ReadCloser
	bytes *atomic.Int64
}

func (b countedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.bytes.Add(int64(n))
	return n, err
}

// measureCheck checks all books, and returns the bytes of the responses.
func (c *caller) measureCheck(p books.Period, wantTransfers uint64) int64 {
	var bytes atomic.Int64
	via := transportFunc(func(r *http.Request) (*http.Response, error) {
		resp, err := c.server.Transport.RoundTrip(r)
		if err == nil {
			resp.Body = countedBody{resp.Body, &bytes}
		}
		return resp, err
	})

	result, findings, err := collectFindings(c.t, c.connect(c.verifiers(), via), books.Options{Period: p})
	testkit.NoError(c.t, err)
	if result.Transfers != wantTransfers || result.Findings > 0 {
		c.t.Fatalf("got %d transfers and %q, want %d", result.Transfers, findings, wantTransfers)
	}
	return bytes.Load()
}

// addBook declares a book under a prefix.
func (c *caller) addBook(prefix string) {
	testkit.NoError(c.t, c.server.Node.ConfirmUpgrade(c.t.Context()))
	rules := client.AccountRules{Records: prefix + "paid/", Accounts: []client.AccountLine{{Prefix: prefix + "acct/", Unit: "EUR"}}}
	_, err := c.server.Client.SetAccountRules(c.t.Context(), rules)
	testkit.NoError(c.t, err)
}

func TestCostGrowsLikeTheBooks(t *testing.T) {
	c := startNode(t, 0)
	const transfersPerBook = 20
	var costs []int64
	var count int
	for _, target := range []int{6, 24} {
		for ; count < target; count++ {
			prefix := fmt.Sprint("c", count, "/")
			c.addBook(prefix)
			var transfers []client.Transfer
			for id := range transfersPerBook {
				transfers = append(transfers, client.Transfer{Key: fmt.Sprint(prefix, "paid/", id), Adds: []client.TransferAdd{
					{Key: prefix + "acct/bank", Amount: big.NewInt(-1)}, {Key: prefix + "acct/ann", Amount: big.NewInt(1)}}})
			}
			_, err := c.server.Client.SubmitTransfers(t.Context(), transfers)
			testkit.NoError(t, err)
		}
		costs = append(costs, c.measureCheck(books.Period{}, uint64(count*transfersPerBook)))
	}
	if costs[1] > 5*costs[0] {
		t.Errorf("four times the books cost %d bytes instead of %d", costs[1], costs[0])
	}
}

func TestOldHoldAddsNoCostToAPeriod(t *testing.T) {
	c := startNode(t, 0)
	c.addBook("t/")
	_, err := c.server.Client.Reserve(t.Context(), client.Reservation{Key: "t/paid/old", Timeout: time.Hour,
		Debit: client.TransferAdd{Key: "t/acct/ann", Amount: big.NewInt(-1)}})
	testkit.NoError(t, err)
	c.payIDs(0, 2000)
	mark, err := c.server.Client.Put(t.Context(), "mark", nil, client.PutOptions{})
	testkit.NoError(t, err)
	c.payIDs(2000, 2010)

	period := books.Period{From: mark.Time}
	withHold := c.measureCheck(period, 10)
	_, err = c.server.Client.Void(t.Context(), "t/paid/old")
	testkit.NoError(t, err)
	if without := c.measureCheck(period, 11); withHold > without*3/2 {
		t.Errorf("the period costs %d bytes with an old hold, and %d without", withHold, without)
	}
}
