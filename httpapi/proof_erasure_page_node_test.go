package httpapi_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const erasuresPath = "/v1/proof/erasure"

func askErasures(size uint64, ids ...string) string {
	return fmt.Sprintf(`POST %s {"subject_ids":["%s"],"size":%d}`, erasuresPath, strings.Join(ids, `","`), size)
}

func TestErasuresAreProvenAsOfASize(t *testing.T) {
	n := startNode(t)
	ann, bob := n.put("t/1", "v", "ann"), n.put("t/2", "v", "bob")
	readable := n.node.Ledger().NextSeq()
	n.admin(200, "erase", "ann")
	erasedOnce := n.node.Ledger().NextSeq()
	n.admin(200, "erase", "ann")
	n.admin(200, "hold", "bob")
	size := n.node.Ledger().NextSeq()

	n.want(200, askErasures(readable, ann)).has(`{"erasures":[]}`)
	n.want(200, askErasures(erasedOnce, ann)).has(`erased_through\":1,`)
	n.want(200, askErasures(size, ann, bob, ann)).has(`erased_through\":2,`).lacks("},{")
	n.want(400, askErasures(0, ann))
	n.want(400, askErasures(1<<40, ann))
	n.want(400, askErasures(size, "ann"))
	n.want(400, askErasures(size, slices.Repeat([]string{ann}, erasure.MaxProvenSubjects+1)...))
}

// An erasureCounter is a transport that counts the requests for proofs of erasure.
type erasureCounter struct {
	node                 *caller
	lacksRoute           bool
	all, pages, receipts atomic.Int32
}

func (c *erasureCounter) RoundTrip(r *http.Request) (*http.Response, error) {
	c.all.Add(1)
	if strings.HasPrefix(r.URL.Path, erasuresPath+"/") {
		c.receipts.Add(1)
	}
	if r.URL.Path == erasuresPath {
		c.pages.Add(1)
		if c.lacksRoute {
			return &http.Response{StatusCode: http.StatusNotFound, Body: http.NoBody, Request: r}, nil
		}
	}
	if r.URL.Path == "/v1/watch" {
		// A watch looks ahead only at the events that have arrived, so deliver them all together.
		return liar{node: c.node, response: func(string, *message) {}}.RoundTrip(r)
	}
	return c.node.http.Transport.RoundTrip(r)
}

func TestReadsProveErasuresTogether(t *testing.T) {
	const people = 12
	n, ctx := startNode(t), t.Context()
	verifiers := n.verifiers()
	n.awaitIndex(n.connect(client.Options{}, nil).AddIndex(ctx, byClearCustomer()))
	admin := n.as("root", "admin", "")
	limited := admin.as("app", "writer", `,"prefixes":["t/"]`)
	var ids []string
	for i := range people {
		ids = append(ids, admin.put(fmt.Sprint("t/", i), `{"customer":42,"n":1}`, fmt.Sprint("user-", i)))
	}
	firstExpiry := n.node.Ledger().NextSeq()
	admin.replayExpiry(ids...)
	admin.put("t/new", `{"customer":42,"n":1}`, "user-0")
	end := n.node.Ledger().NextSeq()
	admin.want(200, "GET /checkpoint?current=1") // Every pin then covers the expiries.

	query := func(o client.QueryOptions) func(*client.Client) (string, error) {
		o.Eq = []string{"42"}
		return func(c *client.Client) (string, error) { return describeList(c.Query(ctx, "i", o), 0) }
	}
	list := func(o client.RangeOptions) func(*client.Client) (string, error) {
		o.Prefix = "t/"
		return func(c *client.Client) (string, error) { return describeList(c.Range(ctx, o), 0) }
	}
	watch := func(c *client.Client) (string, error) {
		expiries := 0
		count := func(client.Erasure) error {
			expiries++
			return nil
		}
		text, err := describeList(c.Watch(ctx, client.WatchOptions{Prefix: "t/", From: &firstExpiry, Until: end, Expired: count}), 0)
		return fmt.Sprint(text, expiries), err
	}
	for name, test := range map[string]struct {
		read     func(*client.Client) (string, error)
		maxPages int32
	}{
		"query":          {query(client.QueryOptions{}), 1},
		"query of keys":  {query(client.QueryOptions{KeysOnly: true}), 1},
		"filtered query": {query(client.QueryOptions{Prefix: "t/new"}), 0},
		"keys":           {list(client.RangeOptions{KeysOnly: true}), 1},
		"reverse keys":   {list(client.RangeOptions{KeysOnly: true, Reverse: true}), 1},
		"filtered range": {list(client.RangeOptions{Filter: &client.Filter{Op: client.OpDelete}}), 0},
		"expiry events":  {watch, 1},
	} {
		for _, reader := range []*caller{admin, limited} {
			want, err := test.read(n.connect(client.Options{Key: reader.secret}, nil))
			testkit.NoError(t, err)
			for _, lacksRoute := range []bool{false, true} {
				label := fmt.Sprintf("%s (prefixes %t, blocked route %t)", name, reader == limited, lacksRoute)
				counter := &erasureCounter{node: n, lacksRoute: lacksRoute}
				got, err := test.read(n.connect(client.Options{Key: reader.secret, Verifiers: verifiers}, counter))
				if err != nil || got != want {
					t.Errorf("%s: got %s, %v; want %s", label, got, err, want)
				}
				all, pages, receipts := counter.all.Load(), counter.pages.Load(), counter.receipts.Load()
				asksForEach := receipts > 0 || all >= people
				if pages > test.maxPages || (asksForEach && !lacksRoute) {
					t.Errorf("%s: %d requests, with %d for pages of erasures and %d for receipts", label, all, pages, receipts)
				}
			}
		}
	}
}

func TestPageWithManySubjectsTakesSeveralRequests(t *testing.T) {
	n, ctx := startNode(t), t.Context()
	writer := n.connect(client.Options{}, nil).NewWriter(nil)
	for i := range erasure.MaxProvenSubjects {
		op := client.BatchOp{Op: client.OpPut, Key: fmt.Sprint("t/b", i), Value: []byte("v"), Subject: fmt.Sprint("user-", i)}
		testkit.NoError(t, writer.Write(ctx, op))
	}
	testkit.NoError(t, writer.Flush(ctx))
	n.replayExpiry(n.put("t/a", "v", "ann"), n.put("t/c", "v", "bob"), n.put("t/d", "v", "eve"))
	n.put("t/e", "v", "ann")

	counter := &erasureCounter{node: n}
	c := n.connect(client.Options{Verifiers: n.verifiers()}, counter)
	expired := 0
	for e, err := range c.Range(ctx, client.RangeOptions{Prefix: "t/", KeysOnly: true, PageSize: 2000}) {
		testkit.NoError(t, err)
		if e.Expired {
			expired++
		}
	}
	if pages, receipts := counter.pages.Load(), counter.receipts.Load(); expired != 3 || pages != 2 || receipts != 0 {
		t.Errorf("%d expired values take %d pages of erasures and %d receipts, want 3, 2 and 0", expired, pages, receipts)
	}
}

func TestInvalidPageOfErasuresIsNotReplaced(t *testing.T) {
	n := startNode(t)
	n.put("t/1", "v", "ann")
	n.admin(200, "erase", "ann")
	for pattern, forged := range map[string]string{
		`erased_through\\":1`: `erased_through\":2`,
		`"proof":\[[^]]*\]`:   `"proof":[]`,
		`,"status":".*"`:      ``,
	} {
		forge := func(path string, m *message) {
			if path == erasuresPath {
				m.replace(pattern, forged)
			}
		}
		c := n.connect(client.Options{Verifiers: n.verifiers()}, liar{node: n, response: forge})
		if _, err := c.Get(t.Context(), "t/1", client.GetOptions{}); !client.Refused(err) {
			t.Errorf("%s: got %v, want a failed verification", pattern, err)
		}
	}
}
