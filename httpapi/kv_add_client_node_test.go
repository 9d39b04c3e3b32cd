package httpapi_test

import (
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/server/listwire"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// addOf returns an add with a minimum of 0.
func addOf(key string, amount int64) client.BatchOp {
	return client.BatchOp{Op: client.OpAdd, Key: key, Amount: big.NewInt(amount), Min: new(big.Int)}
}

// withEachProof runs f for an access key that gets state proofs, and for one that gets extracts.
func withEachProof(t *testing.T, f func(*testing.T, *caller, client.Options)) {
	for name, scope := range map[string]string{"unlimited": "", "tenant": `,"tenant":"t"`} {
		t.Run(name, func(t *testing.T) {
			n := startNode(t).as("root", "admin", "").as("app", "writer", scope)
			f(t, n, client.Options{Key: n.secret, Verifiers: n.verifiers()})
		})
	}
}

func TestAddsAndTheirRejectionsAreProven(t *testing.T) {
	const largest = "170141183460469231731687303715884105727"
	withEachProof(t, func(t *testing.T, n *caller, o client.Options) {
		c := n.connect(o, nil)
		for _, put := range []string{"padded +007\n", "deleted 9", "text x", "full " + largest, "huge 9" + largest} {
			n.want(201, "PUT /v1/kv/t/"+put)
		}
		ops := []client.BatchOp{addOf("t/a", 5), addOf("t/padded", -2), client.CheckKey("t/a", client.IfAbsent()), addOf("t/a", 1),
			{Op: client.OpDelete, Key: "t/deleted"}, addOf("t/deleted", 3), {Op: client.OpPut, Key: "t/b", Value: []byte("10")}, addOf("t/b", 1)}
		for range 2 {
			if r, err := c.BatchProven(t.Context(), ops, "once"); err != nil || r.Balances != "5 5 6 3 11" || r.Proven.Guarantee != client.Current {
				t.Fatalf("%+v, %v", r, err)
			}
		}
		for want, op := range map[string]client.BatchOp{"bound_violated 8": addOf("t/a", -9), "bound_violated 0": addOf("t/\xff", -1),
			"not_an_integer <nil>": addOf("t/text", 1), "integer_overflow " + largest: addOf("t/full", 1), "integer_overflow <nil>": addOf("t/huge", -1)} {
			_, err := c.Batch(t.Context(), []client.BatchOp{addOf("t/a", 2), op}, "")
			if e, ok := err.(*client.Error); !ok || fmt.Sprint(e.Code, " ", e.Balance) != want || e.Key != op.Key || e.Proven.Guarantee != client.Current {
				t.Errorf("got %v, want %s", err, want)
			}
		}
		limit := new(big.Int).Lsh(big.NewInt(1), 127)
		for _, amount := range []*big.Int{nil, limit} {
			if _, _, err := c.Add(t.Context(), "t/c", amount, client.AddOptions{}); err == nil || errors.As(err, new(*client.Error)) {
				t.Errorf("the amount %v was sent: %v", amount, err)
			}
		}
		if got, _, err := c.Add(t.Context(), "t/c", limit.Neg(limit), client.AddOptions{Prove: true}); err != nil || got.Cmp(limit) != 0 {
			t.Errorf("got %v, %v, want %v", got, err, limit)
		}
	})
}

// editWrites returns a transport that replaces text in the requests and responses of writes.
func (c *caller) editWrites(oldAndNew ...string) transportFunc {
	edit := strings.NewReplacer(oldAndNew...).Replace
	l := liar{c, func(_ *http.Request, body string) string { return edit(body) }, func(_ string, m *message) { m.body = edit(m.body) }}
	return func(r *http.Request) (*http.Response, error) {
		if r.URL.Path == "/v1/batch" || r.URL.Path == "/v1/stream" || r.URL.Path == "/v1/transfers" {
			return l.RoundTrip(r)
		}
		return c.http.Transport.RoundTrip(r)
	}
}

func TestLiesAboutAdds(t *testing.T) {
	withEachProof(t, func(t *testing.T, n *caller, o client.Options) {
		for name, lie := range map[string]struct {
			second int64 // follows an add of -10 to 100
			edits  []string
		}{
			"another amount":        {-20, []string{`"-10"`, `"-11"`}},
			"another later amount":  {-20, []string{`"-20"`, `"-21"`}},
			"a concealed amount":    {-20, []string{`"-10"`, `"-11"`, `"89","69"`, `"90","70"`}},
			"another key":           {-20, []string{`t/a`, `t/b`}},
			"a removed bound":       {-91, []string{`,"min":"0"`, ""}},
			"an invented rejection": {-20, []string{`"min":"0"`, `"min":"80"`}},
			"another reason":        {-91, []string{"bound_violated", "not_an_integer"}},
			"another operation":     {-91, []string{`"op_index":1`, `"op_index":0`}},
		} {
			n.want(201, "PUT /v1/kv/t/a 100")
			n.want(201, "PUT /v1/kv/t/b 100")
			_, err := n.connect(o, n.editWrites(lie.edits...)).BatchProven(t.Context(), []client.BatchOp{addOf("t/a", -10), addOf("t/a", lie.second)}, "")
			if !client.Refused(err) || client.IsCode(err, client.CodeBoundViolated) || !errors.As(err, new(*client.OutcomeUnknownError)) {
				t.Errorf("%s: %v", name, err)
			}
		}
		_, err := n.connect(o, n.editWrites(`"balance":"0"`, `"balance":"4"`)).Batch(t.Context(), []client.BatchOp{addOf("t/c", -5)}, "")
		if e, ok := err.(*client.Error); !ok || e.Balance.String() != "0" {
			t.Errorf("a false balance in a rejection: %#v", err)
		}
	})
}

// TestRejectedAddIsProvenAfterItsKeyChanges funds the account whenever no request is in flight.
func TestRejectedAddIsProvenAfterItsKeyChanges(t *testing.T) {
	withEachProof(t, func(t *testing.T, n *caller, o client.Options) {
		_, err := n.connect(o, transportFunc(func(r *http.Request) (*http.Response, error) {
			if r.URL.Path == "/v1/batch" {
				n.want(201, "PUT /v1/kv/t/a 4")
				defer n.want(201, "PUT /v1/kv/t/a 100")
			}
			return n.http.Transport.RoundTrip(r)
		})).Batch(t.Context(), []client.BatchOp{addOf("t/a", -5)}, "")
		if e, ok := err.(*client.Error); !ok || e.Balance.String() != "4" || e.Proven.Guarantee != client.Current {
			t.Error(err)
		}
	})
}

func TestAddsInTransactions(t *testing.T) {
	withEachProof(t, func(t *testing.T, n *caller, o client.Options) {
		c, runs := n.connect(o, nil), 0
		add := func(tx *client.Tx, key string, amount int64) error {
			return tx.Add(key, big.NewInt(amount), client.TxAddOptions{Min: new(big.Int)})
		}
		for i := range 2 {
			r, err := c.TransactWith(t.Context(), client.TxOptions{IdempotencyKey: "once"}, func(tx *client.Tx) error {
				runs++
				_, err := tx.GetMany("t/other")
				if i == 0 {
					n.want(201, "PUT /v1/kv/t/b 10")
				}
				return errors.Join(err, add(tx, "t/b", 1), tx.Put("t/a", []byte("5")), add(tx, "t/a", 2))
			})
			// The second call runs the function on the earlier state, to compare its adds with the commitments.
			if err != nil || runs != i+1 || !r.Receipt.Committed || r.Receipt.Balances != "11 7" || r.Repeated != (i == 1) {
				t.Fatalf("%+v after %d runs, %v", r, runs, err)
			}
		}
		var seen []string
		testkit.NoError(t, c.Transact(t.Context(), func(tx *client.Tx) error {
			testkit.NoError(t, errors.Join(tx.Delete("t/a"), add(tx, "t/a", 1), add(tx, "t/b", 2), add(tx, "t/c", 3), add(tx, "t/d", 4), tx.Delete("t/d")))
			for e, err := range tx.Range(client.TxRangeOptions{Prefix: "t/"}) {
				testkit.NoError(t, err)
				if seen = append(seen, string(e.Value)); len(seen) == 1 {
					n.want(201, "PUT /v1/kv/t/b 20")
				}
			}
			return nil
		}))
		if got := strings.Join(seen, " "); got != "1 13 3 1 22 3" {
			t.Errorf("the attempts read %s", got)
		}
		for _, key := range []string{"t/a", "t/b"} { // Overwriting the key must not drop its bound.
			runs = 0
			err := c.Transact(t.Context(), func(tx *client.Tx) error {
				runs++
				return errors.Join(add(tx, "t/a", -2), tx.Put(key, nil))
			})
			if !client.IsCode(err, client.CodeBoundViolated) || runs != 1 {
				t.Errorf("%v after %d runs", err, runs)
			}
		}
		n.wantList("GET /v1/range?prefix=t/", "t/a=1 t/b=22 t/c=3")
	})
}

// whileBusyWithBatches is like whileBusy, with stuck batches. Those of a verifying client are proven.
func (c *caller) whileBusyWithBatches(o client.Options, via transportFunc, f func(*busyClient)) {
	var stuck atomic.Value // a path
	c.whileBusy(o, func(r *http.Request) (*http.Response, error) {
		if r.URL.Path == stuck.Load() {
			<-r.Context().Done()
			return nil, r.Context().Err()
		}
		return via(r)
	}, func(b *busyClient) {
		send := b.Batch
		if len(o.Verifiers) > 0 {
			send = b.BatchProven
		}
		stuck.Store("/v1/batch")
		for range 2 {
			go send(b.t.Context(), []client.BatchOp{addOf("t/stuck", 1)}, "")
			b.start(func() {})
		}
		stuck.Store("")
		b.requests = nil
		f(b)
	})
}

func TestSharedBatchesEqualLoneOnes(t *testing.T) {
	const lone = "POST /v1/batch"
	for _, mode := range []string{"plain", "lost response", "rejected list"} {
		t.Run(mode, func(t *testing.T) {
			n := startNode(t).as("root", "admin", "").as("app", "writer", `,"tenant":"t"`)
			ops := []client.BatchOp{addOf("t/a", 1), {Op: client.OpPut, Key: "t/b", Subject: "ann"}, client.CheckKey("t/c", client.IfAbsent())}
			want := []string{sharedWrite, lone, lone, lone}
			if mode == "plain" {
				ops, want = append(ops, addOf("t/c", -1), client.BatchOp{Op: client.OpDelete, Key: "t/c"}, addOf("forbidden", 1)), want[:3]
			}
			n.whileBusyWithBatches(client.Options{}, func(r *http.Request) (*http.Response, error) {
				if r.URL.Path != "/v1/stream" || mode == "plain" {
					return n.http.Transport.RoundTrip(r)
				}
				if mode == "rejected list" {
					return liar{node: n, request: func(_ *http.Request, body string) string { return "\x7f" + body[1:] }}.RoundTrip(r)
				}
				return liar{node: n, response: func(_ string, m *message) { m.body = "" }}.RoundTrip(r)
			}, func(b *busyClient) {
				alone := n.connect(client.Options{Key: n.secret, NoSharing: true}, nil)
				for round := range 2 {
					for i, op := range ops {
						b.start(func() {
							batch := []client.BatchOp{addOf("t/hot", 1), op}
							got, err := b.Batch(b.t.Context(), batch, fmt.Sprint(i))
							want, wantErr := alone.Batch(b.t.Context(), batch, fmt.Sprint(i))
							wasLost := mode == "lost response" && op.Op != client.OpCheck // A batch with a check is not listed.
							want.Replayed = want.Replayed && (round > 0 || wasLost)
							if got != want || !reflect.DeepEqual(withoutRequestID(err), withoutRequestID(wantErr)) || (err == nil) != (i < 3) {
								b.t.Errorf("batch %d: got %+v, %v, want %+v, %v", i, got, err, want, wantErr)
							}
						})
					}
					if b.wantRequests(want...); mode == "plain" {
						want = []string{sharedWrite, lone, lone, lone, lone} // A list cannot state an earlier rejection.
					}
				}
			})
			n.wantValue("t/hot", "3", "")
		})
	}
}

func TestListedBatchCannotHaveChecks(t *testing.T) {
	list := listwire.AppendWrite(nil, &listwire.Write{Kind: listwire.Batch, Headers: [9]string{2: "application/json"},
		Value: []byte(`{"ops":[{"op":"check","key":"a","if_none_match":"*"}]}`)})
	startNode(t).want(200, sharedWrite+" "+string(list), "Content-Type: "+listwire.WritesMediaType).has("cannot have checks")
}

func TestSharedProofsExposeOnlyTheAlteredBatch(t *testing.T) {
	root := startNode(t).as("root", "admin", "")
	root.want(201, "PUT /v1/kv/t/hot 100")
	for _, n := range []*caller{root, root.as("app", "writer", `,"tenant":"t"`)} {
		for mode, want := range map[string]int32{"": 0, "prove=entries": 5, "prove=encrypted": 11} { // A node can omit proofs. The altered batch fails at its entries.
			var proofs atomic.Int32
			n.whileBusyWithBatches(client.Options{Verifiers: n.verifiers()}, func(r *http.Request) (*http.Response, error) {
				if r.URL.Path == "/v1/proof/state" || r.URL.Path == "/v1/proof/answer" {
					proofs.Add(1)
				} else if r.URL.Path == "/v1/stream" && mode != "" {
					r.URL.RawQuery = mode
				}
				return n.editWrites(`"amount":"3"`, `"amount":"4"`)(r)
			}, func(b *busyClient) {
				for i := range int64(6) {
					b.start(func() {
						r, err := b.BatchProven(b.t.Context(), []client.BatchOp{addOf(fmt.Sprint("t/own/", i), 10), addOf("t/hot", i)}, "")
						if client.Refused(err) != (i == 3) || (r.Proven.Guarantee == client.Current) == (i == 3) || r.Proven.Signed != (n != root && i != 3) {
							b.t.Errorf("mode %q, batch %d: %+v, %v", mode, i, r, err)
						}
					})
				}
				if mode == "" {
					b.start(func() {
						r, err := b.Put(b.t.Context(), "t/note", nil, client.PutOptions{Prove: true, Subject: "ann"})
						if err != nil || r.Proof == "" || r.Proven.Guarantee != client.Included {
							b.t.Errorf("a shared put: %+v, %v", r, err)
						}
					})
				}
				b.wantRequests(sharedWrite)
			})
			if proofs.Load() != want {
				t.Errorf("mode %q: %d requests for proofs, want %d", mode, proofs.Load(), want)
			}
		}
	}
}

func TestFollowingEntriesAreBounded(t *testing.T) {
	n := startNode(t)
	last := decode[struct{ Seq uint64 }](n, n.want(201, "PUT /v1/kv/a").body).Seq
	ask := func(status, following int, asOf uint64) reply {
		r := stateproof.Request{AsOf: asOf}
		return n.want(status, fmt.Sprintf("POST /v1/proof/state?following=%d %s", following, r.Append(nil)), "Content-Type: "+stateproof.MediaType)
	}
	ask(400, 1, 0)
	ask(400, stateproof.MaxFollowing+1, 1)
	for asOf, want := range map[uint64]int{last: 1, last + 1: 0, last + 9: 0} {
		if p, err := stateproof.Decode([]byte(ask(200, stateproof.MaxFollowing, asOf).body)); err != nil || len(p.Entries) != want {
			t.Errorf("as of %d: %+v, %v", asOf, p, err)
		}
	}
}
