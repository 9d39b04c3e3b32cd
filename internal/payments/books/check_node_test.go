package books_test

import (
	"errors"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/payments/books"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A caller uses a real node with one access key, or with none.
type caller struct {
	t      *testing.T
	server *nodetest.Server
	secret string
}

// startNode starts a node whose clock is behind by lag, and returns its anonymous caller.
func startNode(t *testing.T, lag time.Duration) *caller {
	t.Parallel()
	server := nodetest.Start(t, nodetest.ServerOptions{EditOptions: func(o *node.Options, _ *httpapi.Options) {
		o.Signing.Unpaced = true
		o.Wall = func() time.Time { return time.Now().Add(-lag) }
	}})
	c := &caller{t: t, server: server}
	c.commit(putting("first", ""))
	return c
}

// connect returns a client that sends its requests through via, unless that is nil.
func (c *caller) connect(verifiers []string, via http.RoundTripper) *client.Client {
	if via == nil {
		via = c.server.Transport
	}
	return c.server.Connect(client.Options{Key: c.secret, Verifiers: verifiers, Rounds: 1, HTTPClient: &http.Client{Transport: via}})
}

// verifiers returns the ledger's verifier keys.
func (c *caller) verifiers() []string {
	keys, err := c.server.Client.FetchVerifiers(c.t.Context())
	testkit.NoError(c.t, err)
	return keys
}

// as creates an access key and returns its caller.
func (c *caller) as(key client.AccessKey) *caller {
	created, err := c.connect(nil, nil).AddKey(c.t.Context(), client.NewAccessKey{AccessKey: key})
	testkit.NoError(c.t, err)
	return &caller{c.t, c.server, created.GeneratedSecret}
}

// commit writes a batch.
func (c *caller) commit(ops ...client.BatchOp) {
	c.t.Helper()
	_, err := c.connect(nil, nil).Batch(c.t.Context(), ops, "")
	testkit.NoError(c.t, err)
}

// payIDs makes a transfer of 1 for each id from first up to end.
func (c *caller) payIDs(first, end int) {
	var transfers []client.Transfer
	for id := first; id < end; id++ {
		transfers = append(transfers, client.Transfer{Key: fmt.Sprint("t/paid/", id),
			Adds: []client.TransferAdd{{Key: "t/acct/bank", Amount: big.NewInt(-1)}, {Key: "t/acct/ann", Amount: big.NewInt(1)}}})
	}
	results, err := c.connect(nil, nil).SubmitTransfers(c.t.Context(), transfers)
	testkit.NoError(c.t, err)
	for _, r := range results {
		testkit.NoError(c.t, r.Err)
	}
}

// checkBooks checks the keys of payIDs in a period, through a transport.
func (c *caller) checkBooks(p books.Period, via http.RoundTripper) (result *books.TrialBalance, findings []string, err error) {
	o := books.Options{Period: p, Accounts: []string{"t/acct/"}, Records: []string{"t/paid/"}}
	return collectFindings(c.t, c.connect(c.verifiers(), via), o)
}

// collectFindings calls Check, and returns each finding as its kind and its key.
func collectFindings(t *testing.T, c *client.Client, o books.Options) (result *books.TrialBalance, findings []string, err error) {
	o.Report = func(f books.Finding) { findings = append(findings, strings.TrimSpace(fmt.Sprint(f.Kind, " ", f.Key))) }
	result, err = books.Check(t.Context(), c, o)
	return result, findings, err
}

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func adding(key string, amount int64) client.BatchOp {
	return client.BatchOp{Op: client.OpAdd, Key: key, Amount: big.NewInt(amount)}
}

func putting(key, value string) client.BatchOp {
	return client.BatchOp{Op: client.OpPut, Key: key, Value: []byte(value)}
}

func deleting(key string) client.BatchOp { return client.BatchOp{Op: client.OpDelete, Key: key} }

func TestBooksFindReplacedRecordsAcrossPages(t *testing.T) {
	root := startNode(t, 0).as(client.AccessKey{Name: "root", Role: "admin"})
	app := root.as(client.AccessKey{Name: "app", Role: "writer", Tenant: "t"})
	app.payIDs(0, 2)
	// The replaced values of one page do not fit in memory together.
	var large []string
	for i := range 17 {
		large = append(large, fmt.Sprint("t/paid/note-", i))
		app.commit(putting(large[i], strings.Repeat("x", 1<<20)))
	}
	app.commit(client.BatchOp{Op: client.OpPut, Key: "t/paid/2/data", Value: []byte("{}"), ContentType: integer.TransferContentType})
	from := time.Now()
	app.commit(deleting("t/paid/0"), deleting("t/paid/2/data"))
	for _, key := range large {
		app.commit(deleting(key))
	}
	app.payIDs(2, 1002)
	app.commit(putting("t/paid/1", "{}"), deleting("t/paid/2"), deleting("t/paid/1001"))
	app.commit(deleting("t/paid/1"))
	app.payIDs(2, 3)

	want := []string{"replaced t/paid/0", "replaced t/paid/1", "replaced t/paid/2", "replaced t/paid/1001", "repeated t/paid/2"}
	for _, c := range []*caller{root, app} {
		result, findings, err := c.checkBooks(books.Period{From: from}, nil)
		testkit.NoError(t, err)
		if !slices.Equal(findings, want) || result.Findings != 5 || result.Transfers != 1001 {
			t.Errorf("got %q and %d transfers, want %q", findings, result.Transfers, want)
		}
	}
}

func TestBooksFindASecondPaymentAfterAnEarlierDeletion(t *testing.T) {
	root := startNode(t, 0).as(client.AccessKey{Name: "root", Role: "admin"})
	app := root.as(client.AccessKey{Name: "app", Role: "writer", Tenant: "t"})
	app.payIDs(0, 1)
	app.commit(putting("t/paid/1", "not a record"))
	app.commit(deleting("t/paid/0"), deleting("t/paid/1"))

	from := time.Now()
	app.payIDs(0, 3)

	for _, c := range []*caller{root, app} {
		_, findings, err := c.checkBooks(books.Period{From: from}, nil)
		testkit.NoError(t, err)
		if want := []string{"repeated t/paid/0"}; !slices.Equal(findings, want) {
			t.Errorf("got %q, want %q", findings, want)
		}
	}
}

func TestBooksAreIncompleteWithoutTheEarlierRecords(t *testing.T) {
	c := startNode(t, 0)
	c.payIDs(0, 1)
	from := time.Now()
	c.payIDs(1, 2)
	var hasListedEntries, hasFailed atomic.Bool
	failingOnce := transportFunc(func(r *http.Request) (*http.Response, error) {
		if r.URL.Path == "/v1/entries" {
			hasListedEntries.Store(true)
		}
		if r.URL.Path == "/v1/proof/state" && hasListedEntries.Load() && !hasFailed.Swap(true) {
			return nil, errors.New("the connection has failed")
		}
		return c.server.Transport.RoundTrip(r)
	})
	result, findings, err := c.checkBooks(books.Period{From: from}, failingOnce)
	testkit.NoError(t, err)
	if !slices.Equal(findings, []string{"unreadable"}) || result.IsComplete || result.Transfers != 1 {
		t.Errorf("got %q and %+v", findings, result)
	}
}

func TestBooksWarnOfAnUnbalancedOpening(t *testing.T) {
	c := startNode(t, 0)
	c.commit(adding("t/acct/eve", 1))
	from := time.Now()
	c.payIDs(0, 1)

	result, findings, err := c.checkBooks(books.Period{From: from}, nil)
	testkit.NoError(t, err)
	if !slices.Equal(findings, []string{"warning"}) || result.Findings != 0 {
		t.Errorf("got %q and %+v", findings, result)
	}
}

func TestBooksAreIncompleteWithoutAccessToTheRecords(t *testing.T) {
	root := startNode(t, 0).as(client.AccessKey{Name: "root", Role: "admin"})
	root.payIDs(0, 1)
	clerk := root.as(client.AccessKey{Name: "clerk", Role: "reader", Prefixes: []string{"t/acct/"}})

	result, findings, err := clerk.checkBooks(books.Period{}, nil)
	testkit.NoError(t, err)
	if !slices.Equal(findings, []string{"unreadable t/paid/"}) || result.IsComplete {
		t.Errorf("got %q and %+v", findings, result)
	}
}

func TestBooksOfAPastPeriodDoNotReadLaterEntries(t *testing.T) {
	c := startNode(t, 0)
	c.payIDs(0, 3)
	period := books.Period{To: time.Now()}
	countBundles := func() (bundles int64) {
		var count atomic.Int64
		_, findings, err := c.checkBooks(period, transportFunc(func(r *http.Request) (*http.Response, error) {
			if strings.HasPrefix(r.URL.Path, "/tile/entries/") {
				count.Add(1)
			}
			return c.server.Transport.RoundTrip(r)
		}))
		if err != nil || len(findings) > 0 {
			t.Fatal(findings, err)
		}
		return count.Load()
	}
	addOtherEntries := func(thousands int) {
		for range thousands {
			c.commit(slices.Repeat([]client.BatchOp{putting("other", "x")}, 1000)...)
		}
	}
	addOtherEntries(8)
	early := countBundles()
	addOtherEntries(24)
	// Four times the entries add two steps to the search for the period's end.
	if late := countBundles(); late > early+2 {
		t.Errorf("the period takes %d bundles of 32,000 later entries, and %d of 8,000", late, early)
	}
}

// A report asks /health whether it reads an archive. Proxies often keep that path for themselves.
func TestReportsOfAnIdleLedgerNeedNoHealthRoute(t *testing.T) {
	c := startNode(t, time.Hour)
	c.payIDs(0, 1)
	period := books.Period{To: time.Now()}

	for name, health := range map[string]struct {
		status    int
		body      string
		wantError string
	}{
		"proxy has its own":   {status: http.StatusOK, body: "OK"},
		"proxy has no route":  {status: http.StatusNotFound, body: "<h1>Not Found</h1>"},
		"proxy forbids it":    {status: http.StatusForbidden, body: `{"message":"Forbidden"}`},
		"node is unhealthy":   {status: http.StatusServiceUnavailable, body: `{"node_id":1,"role":"leader"}`},
		"server is a reader":  {status: http.StatusOK, body: `{"node_id":0,"role":"reader"}`, wantError: "the archive has no entry after"},
		"server is not known": {status: http.StatusBadGateway, body: "Bad Gateway", wantError: "502"},
	} {
		via := transportFunc(func(r *http.Request) (*http.Response, error) {
			if r.URL.Path != "/health" {
				return c.server.Transport.RoundTrip(r)
			}

			header := http.Header{"Content-Type": {"text/html"}}
			if strings.HasPrefix(health.body, "{") {
				header.Set("Content-Type", "application/json")
			}
			return &http.Response{StatusCode: health.status, Header: header, ContentLength: int64(len(health.body)),
				Body: io.NopCloser(strings.NewReader(health.body)), Request: r}, nil
		})

		result, _, err := c.checkBooks(period, via)
		switch {
		case health.wantError != "":
			if err == nil || !strings.Contains(err.Error(), health.wantError) {
				t.Errorf("%s: got %v, want %q", name, err, health.wantError)
			}
		case err != nil:
			t.Errorf("%s: %v", name, err)
		case result.Transfers != 1 || !result.MayLackEnd:
			t.Errorf("%s: got %+v, want one transfer and the warning", name, result)
		}
	}
}

// The node's clock is behind, so entries are still added to a period that has ended for the client.
func TestReportsStartAgainOnceIfTheEndMoves(t *testing.T) {
	c := startNode(t, time.Hour)
	// A report asks for the server's role after each proof of an end that no entry follows.
	movingEnd := func(moves int) transportFunc {
		return func(r *http.Request) (*http.Response, error) {
			if r.URL.Path == "/health" && moves > 0 {
				moves--
				c.commit(adding("t/acct/eve", 1))
			}
			return c.server.Transport.RoundTrip(r)
		}
	}
	c.commit(adding("t/acct/eve", 1))
	period := books.Period{To: time.Now()}
	readStatement := func(via http.RoundTripper) (*books.Statement, error) {
		return books.ReadStatement(t.Context(), c.connect(c.verifiers(), via), "t/acct/eve", period, books.EveryEntry)
	}

	result, findings, err := c.checkBooks(period, movingEnd(1))
	testkit.NoError(t, err)
	if want := []string{"change t/acct/eve", "change t/acct/eve"}; !slices.Equal(findings, want) || result.Findings != 2 || !result.MayLackEnd {
		t.Errorf("got %q and %+v, want each change once", findings, result)
	}
	s, err := readStatement(movingEnd(1))
	testkit.NoError(t, err)
	defer s.Close()
	lines := 0
	testkit.NoError(t, s.VisitLines(func(books.Line) error {
		lines++
		return nil
	}))
	if lines != 3 || s.Closing.Int64() != 3 || !s.MayLackEnd {
		t.Errorf("got %d lines and %+v, want each change once", lines, s)
	}

	if _, findings, err := c.checkBooks(period, movingEnd(2)); !errors.Is(err, client.ErrInconclusive) || len(findings) > 0 {
		t.Errorf("the books give %q and %v", findings, err)
	}
	if _, err := readStatement(movingEnd(2)); !errors.Is(err, client.ErrInconclusive) {
		t.Errorf("the statement gives %v", err)
	}
}
