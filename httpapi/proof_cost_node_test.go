package httpapi_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A proofMeter counts a client's requests and the bytes of their responses. It passes each state proof
// through edit, unless that is nil.
type proofMeter struct {
	http.RoundTripper
	requests, bytes atomic.Int64
	edit            func(*stateproof.Proof)
}

func (m *proofMeter) RoundTrip(r *http.Request) (*http.Response, error) {
	m.requests.Add(1)
	resp, err := m.RoundTripper.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if p, malformed := stateproof.Decode(body); malformed == nil && m.edit != nil {
		m.edit(p)
		body = p.Append(nil)
	}
	m.bytes.Add(int64(len(body)))
	resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	return resp, err
}

func orderKey(i int) string { return fmt.Sprintf("t/%016x", uint64(i+1)*0x9e3779b97f4a7c15) }

// startOrders returns a verifying client of a ledger with an index, three segments and a tail.
func startOrders(t *testing.T) (*client.Client, *proofMeter) {
	c := startNode(t)
	admin := c.connect(client.Options{}, nil)
	c.awaitIndex(admin.AddIndex(t.Context(), byCustomer()))
	for first := 0; first <= 3000; first += 1000 {
		ops := make([]client.BatchOp, min(1000, 3010-first))
		for i := range ops {
			ops[i] = client.BatchOp{Op: client.OpPut, Key: orderKey(first + i),
				Value: fmt.Appendf(nil, `{"customer":"%d","n":1,"note":"%220s"}`, (first+i)/20, "")}
		}
		_, err := admin.Batch(t.Context(), ops, "")
		if err == nil && first < 3000 {
			_, err = admin.Seal(t.Context())
		}
		testkit.NoError(t, err)
	}
	m := &proofMeter{RoundTripper: c.http.Transport}
	return c.connect(client.Options{Verifiers: c.verifiers()}, m), m
}

func TestRequestsOfVerifiedCalls(t *testing.T) {
	c, m := startOrders(t)
	ctx := t.Context()
	var keys []string
	for i := range 100 {
		keys = append(keys, orderKey(i*31))
	}
	list := func(want int, entries func(func(*client.Entry, error) bool)) error {
		for e, err := range entries {
			if want--; err != nil || !e.HasValue || e.Proven.Guarantee != client.Current {
				return fmt.Errorf("%+v, %v", e, err)
			}
		}
		if want != 0 {
			return fmt.Errorf("%d entries are missing", want)
		}
		return nil
	}
	for _, call := range []struct {
		name     string
		requests int64
		run      func() error
	}{
		{"GetMany", 1, func() error { _, err := c.GetMany(ctx, keys, client.GetOptions{}); return err }},
		{"Get", 1, func() error { _, err := c.Get(ctx, keys[0], client.GetOptions{}); return err }},
		{"Range", 1, func() error { return list(100, c.Range(ctx, client.RangeOptions{Start: "t/8", Limit: 100})) }},
		{"reverse Range", 1, func() error {
			return list(100, c.Range(ctx, client.RangeOptions{Prefix: "t/", Limit: 100, Reverse: true}))
		}},
		{"History", 1, func() error { return list(1, c.History(ctx, keys[0], client.HistoryOptions{Values: true})) }},
		{"first Put", 2, func() error { _, err := c.Put(ctx, "other", nil, client.PutOptions{}); return err }},
		{"later Put", 1, func() error { _, err := c.Put(ctx, "other", nil, client.PutOptions{}); return err }},
		{"transaction", 2, func() error {
			return c.Transact(ctx, func(tx *client.Tx) error {
				if _, err := tx.GetMany(keys[0], keys[50]); err != nil {
					return err
				}
				return tx.Put("other", nil)
			})
		}},
	} {
		m.requests.Store(0)
		if err := call.run(); err != nil || m.requests.Load() != call.requests {
			t.Errorf("%s: %v, with %d requests, want %d", call.name, err, m.requests.Load(), call.requests)
		}
	}
	testkit.NoError(t, list(20, c.Query(ctx, byCustomer().Name, client.QueryOptions{Eq: []string{"7"}})))
}

func TestWarmClientReceivesOnlyDifferences(t *testing.T) {
	c, m := startOrders(t)
	get := func() int64 {
		m.bytes.Store(0)
		_, err := c.Get(t.Context(), orderKey(0), client.GetOptions{})
		testkit.NoError(t, err)
		return m.bytes.Load()
	}
	cold := get()
	for range 3 { // the filters may be recorded meanwhile
		get()
	}
	if warm := min(get(), get()); warm > 4000 || warm >= cold {
		t.Errorf("a read received %d bytes at first, and later %d", cold, warm)
	}
}

// TestSharedProofsAreVerified forges the value of every proof that has several, so only a shared
// request can deliver a forgery.
func TestSharedProofsAreVerified(t *testing.T) {
	c, m := startOrders(t)
	m.edit = func(p *stateproof.Proof) {
		if len(p.Values) > 1 {
			p.Values[0].Data = p.Values[1].Data
		}
	}
	var refused atomic.Int64
	for round := 0; refused.Load() == 0; round++ {
		if round == 100 {
			t.Fatal("no forgery was rejected")
		}
		var callers sync.WaitGroup
		for i := range 64 {
			callers.Go(func() {
				v, err := c.Get(t.Context(), orderKey(i*20), client.GetOptions{})
				if client.Refused(err) {
					refused.Add(1)
				} else if err != nil || !bytes.HasPrefix(v.Data, fmt.Appendf(nil, `{"customer":"%d"`, i)) {
					t.Errorf("key %d: %+v, %v", i, v, err)
				}
			})
		}
		callers.Wait()
	}
}

func TestLiesInStateProofs(t *testing.T) {
	n := startNode(t)
	n.put("bob", "secret", "bob")
	n.want(201, "PUT /v1/kv/plain secret")
	trust := client.Options{Verifiers: n.verifiers()}
	for _, lie := range []struct {
		name, key string
		tell      func(*stateproof.Value)
	}{
		{"plaintext", "bob", func(v *stateproof.Value) { v.Data[0] ^= 1 }},
		{"subject", "bob", func(v *stateproof.Value) { v.Subject = "eve" }},
		{"salt", "bob", func(v *stateproof.Value) { v.Salt[0] ^= 1 }},
		{"encrypted value as a plain one", "bob", func(v *stateproof.Value) { v.Subject, v.Salt = "", nil }},
		{"plain value as an encrypted one", "plain", func(v *stateproof.Value) { v.Subject, v.Salt = "bob", make([]byte, 32) }},
	} {
		via := &proofMeter{RoundTripper: n.http.Transport, edit: func(p *stateproof.Proof) { lie.tell(&p.Values[0]) }}
		for _, read := range []string{"Get", "GetMany", "Tx", "Range", "reverse", "History"} {
			if err := readsOf(t.Context(), lie.key)[read](n.connect(trust, via)); !client.Refused(err) {
				t.Errorf("%s: %s: %v", lie.name, read, err)
			}
		}
	}
}

func TestQueriesOfAnIdleLedgerTakeOneRequest(t *testing.T) {
	c, m := startOrders(t)
	countRequests := func(customer string) int64 {
		m.requests.Store(0)
		for _, err := range c.Query(t.Context(), byCustomer().Name, client.QueryOptions{Eq: []string{customer}}) {
			testkit.NoError(t, err)
		}
		return m.requests.Load()
	}
	readSize := func() uint64 {
		status, err := c.Status(t.Context())
		testkit.NoError(t, err)
		return status.TreeSize
	}

	// The node appends entries of its own for a while after the seals.
	for {
		size := readSize()
		countRequests("0") // also fetches the entries that follow the sorted trees
		first, second := countRequests("1"), countRequests("2")
		if readSize() != size {
			continue
		}

		if first != 1 || second != 1 {
			t.Errorf("the queries have taken %d and %d requests", first, second)
		}
		return
	}
}

// A connection that leaves the fast path never returns, so one rare request would slow down all later ones.
func TestVerifiedCallsStayOnTheFastPath(t *testing.T) {
	withEachProof(t, func(t *testing.T, n *caller, o client.Options) {
		c := n.connect(o, transportFunc(func(r *http.Request) (*http.Response, error) {
			if !httpapi.IsCommonPath(r.URL.Path) {
				t.Errorf("%s %s leaves the fast path", r.Method, r.URL.Path)
			}
			return n.http.Transport.RoundTrip(r)
		}))

		_, err := c.Put(t.Context(), "t/key", []byte("value"), client.PutOptions{})
		testkit.NoError(t, err)
		_, err = c.Get(t.Context(), "t/key", client.GetOptions{})
		testkit.NoError(t, err)
		payment := toClientTransfer("t/pay/1", move(bankEUR, annEUR, 1))
		wantTransferOutcome(t, c, payment, client.TransferApplied)
		wantTransferOutcome(t, c, payment, client.TransferAppliedBefore)
	})
}
