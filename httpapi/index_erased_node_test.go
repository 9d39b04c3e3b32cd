package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/manifest"
)

func (c *caller) awaitIndex(_ client.Index, err error) {
	c.t.Helper()
	testkit.NoError(c.t, err)
	_, err = c.connect(client.Options{}, nil).AwaitIndex(c.t.Context(), "i", nil)
	testkit.NoError(c.t, err)
}

func byCustomer() client.IndexDefinition {
	return client.IndexDefinition{Name: "i", Prefix: "t/", Fields: []client.IndexField{{Path: "customer"}, {Path: "n", Type: "number"}}}
}

// An answerer answers a query in three ways, which must agree: plainly, with proofs, and as evidence.
type answerer struct {
	*caller
	plain, verifying *client.Client
}

func (c *caller) newAnswerer() answerer {
	return answerer{c, c.connect(client.Options{}, nil), c.connect(client.Options{Verifiers: c.verifiers()}, nil)}
}

func (a answerer) answer(o client.QueryOptions) (entries []*client.Entry, coverage client.IndexCoverage) {
	a.t.Helper()
	var lists []string
	for _, c := range []*client.Client{a.plain, a.verifying} {
		entries = nil
		o.OnCoverage = func(v client.IndexCoverage) { coverage = v }
		var list []string
		for e, err := range c.Query(a.t.Context(), "i", o) {
			testkit.NoError(a.t, err)
			entries, list = append(entries, e), append(list, describeEntry(e))
		}
		lists = append(lists, fmt.Sprint(list, coverage))
	}
	coverage.Erased = 0 // Evidence does not state it.
	for _, neighbors := range []bool{false, true} {
		coverage.OnlyErased = coverage.OnlyErased && !neighbors // Only an extract states it.
		made, err := a.verifying.MakeEvidence(a.t.Context(), client.EvidenceOptions{History: o.History, Neighbors: neighbors,
			Query: &client.IndexQuery{Index: "i", Eq: o.Eq, From: o.From, To: o.To, AllowIncomplete: true}})
		testkit.NoError(a.t, err)
		if lists[0] != lists[1] || len(made.Records) != len(entries) || made.Index.Coverage != coverage {
			a.t.Fatalf("%+v:\n   plain %.900s\nverified %.900s\nevidence %d records, %v", o, lists[0], lists[1], len(made.Records), made.Index.Coverage)
		}
	}
	return entries, coverage
}

func (a answerer) wantAnswer(o client.QueryOptions, want string, uncovered uint64, isExact bool) {
	a.t.Helper()
	entries, coverage := a.answer(o)
	var keys []string
	for _, e := range entries {
		keys = append(keys, e.Key+map[bool]string{true: "!"}[e.Erased])
	}
	if got := strings.Join(keys, " "); got != want || coverage != (client.IndexCoverage{Uncovered: uncovered, Exact: isExact}) {
		a.t.Fatalf("%+v: got %q and %+v, want %q and {%d %t}", o, got, coverage, want, uncovered, isExact)
	}
}

func TestClearFieldsOutliveErasure(t *testing.T) {
	c := startNode(t)
	a := c.newAnswerer()
	c.awaitIndex(a.plain.AddIndex(t.Context(), byCustomer()))
	c.want(201, `PUT /v1/kv/t/1 {"customer":42,"n":1}`)
	c.put("t/2", `{"customer":42,"n":7777}`, "ann")
	c.put("t/3", `{"customer":43,"n":7777}`, "ben")
	customer, bounded := client.QueryOptions{Eq: []string{"42"}}, client.QueryOptions{Eq: []string{"42"}, To: "5"}
	a.wantAnswer(customer, "t/1", 2, true)
	var hint string
	hinted := c.connect(client.Options{Verifiers: c.verifiers(), Hint: func(text string) { hint = text }}, nil)
	for _, err := range hinted.Query(t.Context(), "i", client.QueryOptions{Eq: customer.Eq, AllowIncomplete: true}) {
		testkit.NoError(t, err)
	}
	if !strings.Contains(hint, "may omit") {
		t.Errorf("without OnCoverage, the hint is %q, want one about omitted documents", hint)
	}

	c.want(400, `POST /v1/admin/indexes {"name":"i","rebuild":true,"clear":["n"]}`).has("leading fields")
	c.awaitIndex(a.plain.RebuildIndex(t.Context(), "i", "customer"))
	c.put("t/4", `{"customer":42,"n":7777}`, "ann")
	a.wantAnswer(customer, "t/2 t/4 t/1", 0, true)
	a.wantAnswer(bounded, "t/1", 2, true)
	c.want(200, "GET /v1/range?prefix=t/&where=customer:43").has(`"index":"i"`, "t/3")
	c.want(200, "GET /v1/entries?stored=1&index_rows=1").lacks(`"n\":7777`)
	c.admin(200, "erase", "ann")
	a.wantAnswer(customer, "t/2! t/4! t/1", 0, true)

	// A rebuild cannot read an erased value.
	c.awaitIndex(a.plain.RebuildIndex(t.Context(), "i", "customer", "n"))
	a.wantAnswer(customer, "t/1", 2, true)
	a.wantAnswer(client.QueryOptions{Eq: []string{"43", "7777"}}, "t/3", 2, true)
	c.want(409, `POST /v1/admin/indexes {"name":"i","rebuild":true,"clear":["customer"]}`).has("none can be removed")
	c.as("root", "admin", "").as("tenant", "reader", `,"prefixes":["t/1","t/2"],"partial_prefix":true`).want(200, "GET /v1/index/i?eq=42").
		hasHeader("X-Scribe-Uncovered", "1").has(`"complete":false`)
}

func TestUncoveredDocumentsAreCountedUpToALimit(t *testing.T) {
	c := startNode(t)
	a, customer := c.newAnswerer(), client.QueryOptions{Eq: []string{"42"}}
	c.awaitIndex(a.plain.AddIndex(t.Context(), byCustomer()))
	writeAll := func(op client.Op, value []byte) {
		var ops []client.BatchOp
		for i := range 250 {
			ops = append(ops, client.BatchOp{Op: op, Key: fmt.Sprint("t/", i), Value: value})
		}
		_, err := a.plain.Batch(t.Context(), ops, "")
		testkit.NoError(t, err)
	}
	writeAll(client.OpPut, []byte("not JSON"))
	c.want(200, "GET /v1/index/i?eq=42").hasHeader("X-Scribe-Uncovered", "100+")
	for _, neighbors := range []bool{true, false} {
		query := &client.IndexQuery{Index: "i", Eq: customer.Eq, AllowIncomplete: true}
		f, err := a.verifying.MakeEvidence(t.Context(), client.EvidenceOptions{Neighbors: neighbors, Query: query})
		testkit.NoError(t, err)
		if v := f.Index.Coverage; v.Exact || v.Uncovered < 100 || v.Uncovered > 102 { // The proof shows the neighbors too.
			t.Errorf("the evidence has the coverage %+v", v)
		}
	}
	writeAll(client.OpDelete, nil)
	a.wantAnswer(customer, "", 0, true)

	long := "/v1/kv/t/" + strings.Repeat("k", 4090) // No row has space for this key.
	for _, suffix := range []string{"a", "b", "a", "c"} {
		c.want(201, "PUT "+long+suffix+` {"customer":42,"n":1}`)
	}
	a.wantAnswer(customer, "", 3, true)
	c.want(200, "DELETE "+long+"a")
	c.want(200, "DELETE "+long+"c")
	a.wantAnswer(customer, "", 1, true)
	c.want(200, "DELETE "+long+"b")
	a.wantAnswer(customer, "", 0, true)
	c.want(201, "PUT "+long+"a {}")
	c.as("root", "admin", "").as("tenant", "reader", `,"prefixes":["t/1"],"partial_prefix":true`).want(200, "GET /v1/index/i?eq=42").has(`"complete":true`)
}

func TestSupplementRowsHaveTheirOwnAllowance(t *testing.T) {
	const timeout = 10 * time.Minute // 262,656 rows can exceed the defaults under the race detector
	c := startNode(t, func(_ *node.Options, o *httpapi.Options) { o.RequestTimeout = timeout })
	admin := c.connect(client.Options{AttemptTimeout: timeout}, nil)
	c.awaitIndex(admin.AddIndex(t.Context(), byCustomer()))
	var customers []string
	for i := range 256 {
		customers = append(customers, fmt.Sprintf(`"%d"`, i))
	}
	// Each document has 256 rows: in the index if it has n, and otherwise in the supplement.
	write := func(regular, irregular int) error {
		ops := make([]client.BatchOp, regular+irregular)
		for i := range ops {
			value := `{"customer":[` + strings.Join(customers, ",") + `]` + map[bool]string{true: `,"n":1`}[i < regular] + `}`
			ops[i] = client.BatchOp{Op: client.OpPut, Key: fmt.Sprint("t/", i), Value: []byte(value)}
		}
		_, err := admin.Batch(t.Context(), ops, "")
		return err
	}
	testkit.NoError(t, write(1, 1025))
	for _, err := range []error{write(1025, 0), write(0, 2049)} {
		if !client.IsCode(err, client.CodeBatchTooLarge) {
			t.Errorf("got %v, want batch_too_large", err)
		}
	}
}

func byClearCustomer() client.IndexDefinition {
	d := byCustomer()
	d.Clear = []string{"customer"}
	return d
}

func TestMissingKeyLeavesOnlyItsDocumentUncovered(t *testing.T) {
	c := startNode(t)
	a := c.newAnswerer()
	ann := c.put("t/1", `{"customer":42,"n":1}`, "ann")
	c.put("t/2", `{"customer":42,"n":1}`, "ben")
	c.loseKeyOf(ann)
	_, err := a.plain.AddIndex(t.Context(), byClearCustomer())
	testkit.NoError(t, err)
	testkit.Await(t, "the index", func() bool { return c.node.Ledger().Indexes().Building() == nil })
	c.awaitIndex(client.Index{}, nil)
	a.wantAnswer(client.QueryOptions{Eq: []string{"42"}}, "t/2", 1, true)
}

func TestBuildWaitsForTheKeyStoreWithoutDelayingOthers(t *testing.T) {
	// start adds an index that needs a key during an outage, and then one that does not.
	start := func(t *testing.T, beginOutage func(*caller)) answerer {
		a := startNode(t).newAnswerer()
		a.put("t/1", `{"customer":42,"n":1}`, "ann")
		beginOutage(a.caller)
		other := byCustomer()
		other.Name = "other"
		for _, d := range []client.IndexDefinition{byClearCustomer(), other} {
			_, err := a.plain.AddIndex(t.Context(), d)
			testkit.NoError(t, err)
		}
		testkit.Await(t, "the other index", func() bool { return a.node.Ledger().Indexes().Find("other").Ready })
		if a.node.Ledger().Indexes().Find("i").Ready {
			t.Fatal("the index was built without the key store")
		}
		return a
	}
	t.Run("unreachable", func(t *testing.T) {
		a := start(t, func(c *caller) {
			c.isStoreDown.Store(true)
			c.node.Subjects().ForgetAll()
		})
		a.isStoreDown.Store(false)
		a.awaitIndex(client.Index{}, nil)
		a.wantAnswer(client.QueryOptions{Eq: []string{"42"}}, "t/1", 0, true)
	})
	t.Run("unmounted", func(t *testing.T) { start(t, func(c *caller) { c.loseObjects("") }) })
}

func TestReconciledDocumentsKeepTheirClearFields(t *testing.T) {
	c := startNode(t)
	a := c.newAnswerer()
	c.put("t/ann", `{"customer":42,"n":1}`, "ann")
	c.put("t/erased", `{"customer":42,"n":1}`, "ben")
	missing := c.put("t/missing", `{"customer":42,"n":1}`, "eve")
	var tail []client.BatchOp
	for e, err := range a.plain.Entries(t.Context(), client.EntriesOptions{Prefix: "t/", Stored: true}) {
		testkit.NoError(t, err)
		tail = append(tail, client.BatchOp{Op: client.OpPut, Key: e.Key, Value: e.Value, ContentType: e.ContentType})
		c.want(200, "DELETE /v1/kv/"+e.Key)
	}
	c.awaitIndex(a.plain.AddIndex(t.Context(), byClearCustomer()))
	c.admin(200, "erase", "ben")
	c.loseKeyOf(missing)
	_, err := a.plain.Reconcile(t.Context(), tail, manifest.EncodeKeyedWrites(nil), "")
	testkit.NoError(t, err)
	a.wantAnswer(client.QueryOptions{Eq: []string{"42"}}, "t/ann", 2, true)
}
