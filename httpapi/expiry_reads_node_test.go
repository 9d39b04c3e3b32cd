package httpapi_test

import (
	"bufio"
	"errors"
	"fmt"
	"iter"
	"math/big"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/server/listwire"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// replayStatus adds the erasures and the hold of s to the status of an id.
func (c *caller) replayStatus(id string, s erasure.Status) {
	c.t.Helper()
	c.want(200, fmt.Sprintf(`POST /v1/admin/subjects/replay {"subject_id":%q,"erased_through":%d,"hold":%t}`, id, s.Erased, s.Hold))
}

// replayExpiry expires all that was written for the ids so far, without waiting for months.
func (c *caller) replayExpiry(ids ...string) {
	c.t.Helper()
	for _, id := range ids {
		c.replayStatus(id, erasure.Status{}.ExpiredThrough(0))
	}
}

// replayMarkers closes the first period, and holds an unrelated tenant.
func (c *caller) replayMarkers() {
	c.t.Helper()
	c.replayExpiry(erasure.PeriodMarker.String())
	c.replayStatus(erasure.HoldMarker("other").String(), erasure.Status{Hold: true})
}

var erasedThenExpired = erasure.Status{Erased: 1}.ExpiredThrough(0)

func TestExpiredIsSentOnlyWhereOlderClientsTolerateIt(t *testing.T) {
	n := startNode(t)
	ann := n.put("t/1", "old", "ann")
	n.put("u/1", "v", "bob")
	n.replayExpiry(ann)
	n.admin(200, "erase", "bob")

	n.want(410, "GET /v1/kv/t/1").has(`"code":"erased"`, `"expired":true`, "has expired")
	n.want(410, "GET /v1/kv/u/1").lacks("expired")
	for _, list := range []string{"range?prefix=", "range?keys_only=1&prefix=", "entries?prefix=", "history/"} {
		n.want(200, "GET /v1/"+list+"t/1").has(`"erased":true,"expired":true`)
		n.want(200, "GET /v1/"+list+"u/1").has(`"erased":true`).lacks("expired")
	}
	for _, proof := range []string{"latest/t/1?value=1", "evidence?neighbors=1&prefix=t/", "erasure/" + ann} {
		n.want(200, "GET /v1/proof/"+proof).lacks("expired")
	}
	for parameter, want := range map[string]listwire.Flags{"": listwire.Erased, ";expired=1": listwire.Erased | listwire.Expired} {
		page := n.want(200, "GET /v1/range?prefix=t/", "Accept: "+listwire.MediaType+parameter)
		var got listwire.Flags
		_, err := listwire.DecodePage([]byte(page.body), func(e *listwire.Entry) error {
			got = e.Flags
			return nil
		})
		if err != nil || got != want {
			t.Errorf("with %q, the flags are %d (%v), want %d", parameter, got, err, want)
		}
	}
}

// wantExpiredInReads checks that every read reports t/1, the first key of its prefix, as erased, and as
// expired or not.
func wantExpiredInReads(t *testing.T, c *client.Client, want bool) {
	t.Helper()
	ctx := t.Context()
	check := func(read string, isErased, isExpired bool) {
		t.Helper()
		if !isErased || isExpired != want {
			t.Errorf("%s: erased %t, expired %t; want expired %t", read, isErased, isExpired, want)
		}
	}
	for _, read := range []string{"Get", "included", "Tx"} {
		err := readsOf(ctx, "t/1")[read](c)
		e, isRejected := errors.AsType[*client.Error](err)
		if !isRejected {
			t.Fatalf("%s: got %v", read, err)
		}
		check(read, e.Code == client.CodeErased, e.Expired)
	}
	for read, list := range map[string]iter.Seq2[*client.Entry, error]{
		"Range":   c.Range(ctx, client.RangeOptions{Prefix: "t/"}),
		"keys":    c.Range(ctx, client.RangeOptions{Prefix: "t/", KeysOnly: true}),
		"History": c.History(ctx, "t/1", client.HistoryOptions{Values: true}),
		"Entries": c.Entries(ctx, client.EntriesOptions{Prefix: "t/"}),
		"Query":   c.Query(ctx, "i", client.QueryOptions{Eq: []string{"42"}}),
		"Watch":   c.Watch(ctx, client.WatchOptions{Prefix: "t/", From: new(uint64(0))}),
	} {
		next, stop := iter.Pull2(list)
		e, err, _ := next()
		stop()
		if e == nil {
			t.Fatalf("%s: got no entry: %v", read, err)
		}
		check(read, e.Erased, e.Expired)
	}
	many, err := c.GetMany(ctx, []string{"t/1"}, client.GetOptions{})
	testkit.NoError(t, err)
	check("GetMany", many.Values[0].Erased, many.Values[0].Expired)
	proof, err := c.Verify(ctx, "t/1", client.VerifyOptions{})
	testkit.NoError(t, err)
	check("Verify", proof.Erased, proof.Expired)
	file, err := c.MakeEvidence(ctx, client.EvidenceOptions{Prefix: "t/"})
	testkit.NoError(t, err)
	check("MakeEvidence", file.Records[0].Erased, file.Records[0].Expired)
	receipt, err := c.ErasureReceipt(ctx, file.Records[0].SubjectID)
	other, isNotErased := errors.AsType[*client.NotErasedError](err)
	if isNotErased {
		receipt, err = other.Receipt, nil
	}
	testkit.NoError(t, err)
	check("ErasureReceipt", receipt.Complete, isNotErased)
}

func TestClientReportsExpiredValues(t *testing.T) {
	n := startNode(t)
	verifiers := n.verifiers()
	n.awaitIndex(n.connect(client.Options{}, nil).AddIndex(t.Context(), byClearCustomer()))
	admin := n.as("root", "admin", "")
	limited := admin.as("app", "writer", `,"prefixes":["t/"]`)
	var ann string
	for i := range 9 { // So many results make a query use a proof that has the statuses.
		ann = admin.put(fmt.Sprint("t/", i+1), `{"customer":42,"n":1}`, "ann")
	}
	admin.replayExpiry(ann)
	admin.put("t/new", "v", "ann")
	admin.wantValue("t/new", "v", "ann")
	clients := map[string]*client.Client{
		"unverified": n.connect(client.Options{Key: admin.secret}, nil),
		"verified":   n.connect(client.Options{Key: admin.secret, Verifiers: verifiers}, nil),
		"prefixes":   n.connect(client.Options{Key: limited.secret, Verifiers: verifiers}, nil),
	}
	for name, c := range clients {
		t.Run("expired/"+name, func(t *testing.T) { wantExpiredInReads(t, c, true) })
	}
	// The clients still remember the receipt of the expiry.
	admin.admin(200, "erase", "ann")
	for name, c := range clients {
		t.Run("erased/"+name, func(t *testing.T) { wantExpiredInReads(t, c, false) })
	}
}

func TestErasureBetweenExpiredReadAndReceiptIsNoTampering(t *testing.T) {
	n := startNode(t)
	n.replayExpiry(n.put("t/1", "old", "ann"))
	blockingProxy := &erasureCounter{node: n, lacksRoute: true}
	c := n.connect(client.Options{Verifiers: n.verifiers()}, transportFunc(func(r *http.Request) (*http.Response, error) {
		if strings.HasPrefix(r.URL.Path, "/v1/proof/erasure/") {
			n.admin(200, "erase", "ann")
		}
		return blockingProxy.RoundTrip(r)
	}))
	_, err := c.Get(t.Context(), "t/1", client.GetOptions{})
	e, isRejected := errors.AsType[*client.Error](err)
	if !isRejected || e.Code != client.CodeErased || e.Expired {
		t.Errorf("got %v, want the erasure that the receipt proves", err)
	}
}

func TestWatchSeparatesExpiriesFromErasures(t *testing.T) {
	n := startNode(t)
	verifiers := n.verifiers()
	admin := n.as("root", "admin", "")
	limited := admin.as("app", "reader", `,"prefixes":["t/"]`)
	ann, bob, eve := admin.put("t/1", "v", "ann"), admin.put("t/2", "v", "bob"), admin.put("t/3", "v", "eve")
	names := map[string]string{ann: "ann", bob: "bob", eve: "eve"}
	admin.admin(200, "erase", "bob")
	admin.put("t/2", "back", "bob")
	admin.replayMarkers()
	admin.replayExpiry(ann)
	admin.replayStatus(bob, erasedThenExpired)
	admin.replayStatus(eve, erasedThenExpired) // as after a restore that has lost the erasure
	admin.admin(200, "erase", "ann")           // reaches only values that have expired
	end := n.node.Ledger().NextSeq()

	var got []string
	record := func(kind string) func(client.Erasure) error {
		return func(e client.Erasure) error {
			got = append(got, fmt.Sprint(kind, " ", names[e.SubjectID], " ", e.Expired))
			return nil
		}
	}
	for want, o := range map[string]client.WatchOptions{
		"drop bob false, drop eve true, drop ann false": {Erased: record("drop")},
		"read ann true, read bob true, read eve true":   {Expired: record("read")},
		"drop bob false, read ann true, read bob true, read eve true, drop ann false": {
			Erased: record("drop"), Expired: record("read")},
	} {
		o.Prefix, o.From, o.Until = "t/", new(uint64(0)), end
		for _, reader := range []*caller{admin, limited} {
			for _, keys := range [][]string{nil, verifiers} {
				got = nil
				_, err := describeList(n.connect(client.Options{Key: reader.secret, Verifiers: keys}, nil).Watch(t.Context(), o), 0)
				if err != nil || strings.Join(got, ", ") != want {
					t.Errorf("prefixes %t, verified %t: got %q, %v; want %s", reader == limited, keys != nil, got, err, want)
				}
			}
		}
	}

	// Older clients take every event for an erasure, so the server itself must leave out the others.
	for query, want := range map[string][]string{
		"":            {"erasure", "erasure", "erasure"},
		"&expiries=1": {"erasure", "expiry", "expiry", "expiry", "erasure"},
	} {
		var types []string
		lines := bufio.NewScanner(admin.open(fmt.Sprint("GET /v1/watch?prefix=none/&from=0&until=", end, query)).Body)
		for lines.Scan() && lines.Text() != "event: end" {
			if name, isType := strings.CutPrefix(lines.Text(), "event: "); isType {
				types = append(types, name)
			}
		}
		if !slices.Equal(types, want) {
			t.Errorf("%q: got the events %q, want %q", query, types, want)
		}
	}
	admin.want(400, "GET /v1/watch?expiries=1&index_rows=1")
}

func TestTransferAndStatementOutlastExpiredData(t *testing.T) {
	n := startNode(t)
	c := n.connect(client.Options{Verifiers: n.verifiers()}, nil)
	topUp(t, c, 10)
	transfer := toShop("1", 3)
	transfer.Subject = "ann"
	wantOutcome(t, c, transfer, client.TransferApplied)
	n.replayExpiry(n.put("t/profile", "v", "ann"))

	wantOutcome(t, c, transfer, client.TransferAppliedBefore)
	var lines []*client.StatementLine
	for line, err := range c.Statement(t.Context(), "t/ann", client.StatementOptions{}) {
		testkit.NoError(t, err)
		lines = append(lines, line)
	}
	hasExpiredData := slices.ContainsFunc(lines[0].Others, func(e *client.Entry) bool { return e.Expired })
	if lines[0].Balance.Cmp(big.NewInt(7)) != 0 || lines[0].Incomplete || !hasExpiredData {
		t.Errorf("got %s, want a balance of 7 with expired data", describeLine(lines[0]))
	}
}
