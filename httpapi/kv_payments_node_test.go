package httpapi_test

import (
	"bytes"
	"errors"
	"io"
	"math/big"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
)

// payment moves 70 from t/ann to t/shop. Its record has a subject.
var payment = []client.BatchOp{addOf("t/ann", -70), addOf("t/shop", 70), {Op: client.OpPut, Key: "t/record", Value: []byte("70"), Subject: "ann"}}

// onBatch returns a transport that passes each batch to f, with a function that sends it.
func (c *caller) onBatch(f func(r *http.Request, send func() (*http.Response, error)) (*http.Response, error)) transportFunc {
	return func(r *http.Request) (*http.Response, error) {
		if r.URL.Path != "/v1/batch" {
			return c.http.Transport.RoundTrip(r)
		}
		body, _ := io.ReadAll(r.Body)
		return f(r, func() (*http.Response, error) {
			again := r.Clone(c.t.Context())
			again.Body = io.NopCloser(bytes.NewReader(body))
			return c.http.Transport.RoundTrip(again)
		})
	}
}

func wantFinal(t *testing.T, err error, code client.Code) {
	t.Helper()
	if e, ok := err.(*client.Error); !ok || e.Code != code || !e.Final {
		t.Fatalf("got %v, want a final %s", err, code)
	}
}

func TestDeclinedPaymentStaysDeclined(t *testing.T) {
	withEachProof(t, func(t *testing.T, n *caller, o client.Options) {
		var delayed func() (*http.Response, error)
		c := n.connect(o, n.onBatch(func(_ *http.Request, send func() (*http.Response, error)) (*http.Response, error) {
			if delayed == nil {
				delayed = send
				return nil, syscall.ECONNRESET
			}
			return send()
		}))
		_, err := c.BatchProven(t.Context(), payment, "p")
		if !errors.As(err, new(*client.OutcomeUnknownError)) {
			t.Fatal(err)
		}
		_, err = c.BatchProven(t.Context(), payment, "p")
		wantFinal(t, err, client.CodeBoundViolated)
		n.want(201, "PUT /v1/kv/t/ann 100")
		resp, err := delayed()
		if err != nil || resp.StatusCode != http.StatusConflict {
			t.Fatalf("the delayed attempt got %v, %v", resp, err)
		}
		resp.Body.Close()
		n.want(404, "GET /v1/kv/t/shop")
		if r, err := c.BatchProven(t.Context(), payment, "p"); err != nil || r.Balances != "30 70" || !r.Committed || r.Repeated {
			t.Errorf("a new attempt got %+v, %v", r, err)
		}
	})
}

func TestRejectionCancelsTheCallOfAnotherClient(t *testing.T) {
	withEachProof(t, func(t *testing.T, n *caller, o client.Options) {
		isFirst := true
		_, err := n.connect(o, n.onBatch(func(_ *http.Request, send func() (*http.Response, error)) (*http.Response, error) {
			if isFirst {
				isFirst = false
				_, err := n.connect(o, nil).Batch(t.Context(), payment, "p")
				wantFinal(t, err, client.CodeBoundViolated)
				n.want(201, "PUT /v1/kv/t/ann 100")
			}
			return send()
		})).Batch(t.Context(), payment, "p")
		wantFinal(t, err, client.CodeAttemptCancelled)
		n.want(404, "GET /v1/kv/t/shop")
		if r, err := n.connect(o, nil).Batch(t.Context(), payment, "p"); err != nil || r.Balances != "30 70" {
			t.Errorf("a new client's attempt got %+v, %v", r, err)
		}
	})
}

func TestOtherErrorsLeaveAnOutcomeUnknown(t *testing.T) {
	n, answers := startNode(t), []int{0, http.StatusForbidden, http.StatusConflict, http.StatusForbidden}
	c := n.connect(client.Options{Rounds: 1}, n.onBatch(func(_ *http.Request, send func() (*http.Response, error)) (*http.Response, error) {
		switch status := answers[0]; status {
		case 0:
			return nil, syscall.ECONNRESET
		case http.StatusForbidden:
			return &http.Response{StatusCode: status, Body: http.NoBody}, nil
		}
		return send()
	}))
	for _, want := range []bool{true, true, false, false} {
		_, err := c.Batch(t.Context(), payment, "p")
		if err == nil || errors.As(err, new(*client.OutcomeUnknownError)) != want {
			t.Errorf("after status %d, the outcome should be unknown: %v; got %v", answers[0], want, err)
		}
		answers = answers[1:]
	}
}

func TestReceiptOfAnotherPaymentIsNotProven(t *testing.T) {
	withEachProof(t, func(t *testing.T, n *caller, o client.Options) {
		n.want(201, "PUT /v1/kv/t/ann 1000")
		for _, commits := range []bool{true, false} {
			var first func() (*http.Response, error)
			proxy := n.onBatch(func(r *http.Request, send func() (*http.Response, error)) (*http.Response, error) {
				if !commits {
					r.Header.Del("X-Scribe-Commit")
				}
				if first == nil {
					first = send
				}
				return first()
			})
			if r, err := n.connect(o, proxy).BatchProven(t.Context(), payment, ""); err != nil || r.Committed != commits {
				t.Fatalf("got %+v, %v", r, err)
			}
			r, err := n.connect(o, proxy).BatchProven(t.Context(), payment, "second")
			if commits && !client.Refused(err) || !commits && (err != nil || !r.Repeated || r.Committed) {
				t.Errorf("with commitments: %v; got %+v, %v", commits, r, err)
			}
		}
	})
}

func TestCommitmentsAreSaltedAndDoNotAffectRetries(t *testing.T) {
	withEachProof(t, func(t *testing.T, n *caller, o client.Options) {
		n.want(201, "PUT /v1/kv/t/ann 1000")
		plain, asking := n.connect(client.Options{Key: o.Key}, nil), n.connect(client.Options{Key: o.Key, CommitAdds: true}, nil)
		first, err := asking.Batch(t.Context(), payment, " p ")
		if err != nil {
			t.Fatal(err)
		}
		salts := map[string]bool{}
		for _, key := range []string{"t/ann", "t/shop"} {
			v, err := plain.Get(t.Context(), key, client.GetOptions{})
			if err != nil || !integer.IsCommitted(v.ContentType) {
				t.Fatalf("got %+v, %v", v, err)
			}
			salts[v.ContentType[:len(v.ContentType)-22]] = true
			// A put cannot imitate a commitment.
			n.want(400, "PUT /v1/kv/"+key+" 1", "Content-Type: "+v.ContentType)
			n.want(400, `POST /v1/batch {"ops":[{"op":"put","key":"`+key+`","value":"","content_type":"`+v.ContentType+`","subject":"ann"}]}`)
		}
		if len(salts) != 2 {
			t.Error("the adds of a batch have the same salt")
		}
		first.Replayed = true
		if r, err := plain.Batch(t.Context(), payment, "p"); err != nil || r != first {
			t.Errorf("a retry that asks for no commitment got %+v, %v, want %+v", r, err, first)
		}
		if r, err := n.connect(o, nil).BatchProven(t.Context(), payment, " p"); err != nil || r.FirstSeq != first.FirstSeq || !r.Committed {
			t.Errorf("a proven retry got %+v, %v", r, err)
		}
	})
}

func TestOlderReconcileCannotReplaceACommittedBalance(t *testing.T) {
	n := startNode(t)
	c := n.connect(client.Options{CommitAdds: true}, nil)
	if _, err := c.Batch(t.Context(), payment[1:2], ""); err != nil {
		t.Fatal(err)
	}
	balance, err := c.Get(t.Context(), "t/shop", client.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	older := n.connect(client.Options{}, transportFunc(func(r *http.Request) (*http.Response, error) {
		r.Header.Del("X-Scribe-Commit")
		return n.http.Transport.RoundTrip(r)
	}))
	for _, op := range []client.BatchOp{{Op: client.OpPut, Key: "t/other", Value: balance.Data, ContentType: balance.ContentType},
		{Op: client.OpDelete, Key: "t/shop"}} {
		if _, err := older.Reconcile(t.Context(), []client.BatchOp{op}, nil, ""); err == nil || !strings.Contains(err.Error(), "upgrade scribe") {
			t.Errorf("an older program's %s got %v", op.Op, err)
		}
		if _, err := c.Reconcile(t.Context(), []client.BatchOp{op}, nil, ""); err != nil {
			t.Error(err)
		}
	}
	if _, err := older.Reconcile(t.Context(), []client.BatchOp{{Op: client.OpPut, Key: "t/shop"}}, nil, ""); !client.IsCode(err, client.CodeBadRequest) {
		t.Errorf("an older program's put of an ordinary value got %v", err)
	}
}

func TestAccountMustExist(t *testing.T) {
	withEachProof(t, func(t *testing.T, n *caller, o client.Options) {
		c, credit := n.connect(o, nil), addOf("t/shop", 5)
		credit.If = client.IfExists()
		ops := []client.BatchOp{client.CheckKey("t/shop", client.IfExists()), credit}
		for _, ops := range [][]client.BatchOp{ops, ops[1:]} {
			_, err := c.BatchProven(t.Context(), ops, "")
			wantFinal(t, err, client.CodePreconditionFailed)
		}
		_, err := c.Put(t.Context(), "t/shop", nil, client.PutOptions{If: client.IfExists()})
		wantFinal(t, err, client.CodePreconditionFailed)
		if _, err := n.connect(o, n.editWrites(`,"if_match":"*"`, "")).BatchProven(t.Context(), ops[1:], ""); !client.Refused(err) {
			t.Errorf("a removed condition got %v", err)
		}
		if r, err := c.BatchProven(t.Context(), ops, ""); err != nil || r.Balances != "10" {
			t.Errorf("got %+v, %v", r, err)
		}
	})
}

func TestRejectionCancelsTheDelayedStreamOfAWriter(t *testing.T) {
	n := startNode(t).as("root", "admin", "")
	var delayed *http.Request
	var errs []error
	w := n.connect(client.Options{Key: n.secret}, transportFunc(func(r *http.Request) (*http.Response, error) {
		if delayed == nil {
			body, _ := io.ReadAll(r.Body)
			delayed = r.Clone(t.Context())
			delayed.Body = io.NopCloser(bytes.NewReader(body))
			return nil, syscall.ECONNRESET
		}
		return n.http.Transport.RoundTrip(r)
	})).NewWriter(func(w client.Written) error { errs = append(errs, w.Err); return nil })
	err := errors.Join(w.Write(t.Context(), client.BatchOp{Op: client.OpDelete, Key: "a"}),
		w.Write(t.Context(), client.BatchOp{Op: client.OpPut, Key: "scribe/audit/a"}))
	if !errors.As(w.Flush(t.Context()), new(*client.OutcomeUnknownError)) || errors.Join(err, w.Flush(t.Context())) != nil {
		t.Fatal("the second flush did not settle the first")
	}
	if wantFinal(t, errs[0], client.CodeKeyNotFound); !errors.As(errs[1], new(*client.OutcomeUnknownError)) {
		t.Errorf("a rejection that is not final got %v", errs[1])
	}
	n.want(201, "PUT /v1/kv/a")
	resp, err := n.http.Transport.RoundTrip(delayed)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); !bytes.Contains(body, []byte(client.CodeAttemptCancelled)) {
		t.Errorf("the delayed stream got %s", body)
	}
}

func TestTransactionIsOneCall(t *testing.T) {
	withEachProof(t, func(t *testing.T, n *caller, o client.Options) {
		n.want(201, "PUT /v1/kv/t/limit 1")
		// deliver runs a transaction, and calls during in its first run.
		deliver := func(key string, attempts int, during func()) error {
			during = sync.OnceFunc(during)
			_, err := n.connect(o, nil).TransactWith(t.Context(), client.TxOptions{IdempotencyKey: key, Attempts: attempts}, func(tx *client.Tx) error {
				_, err := tx.Get("t/limit")
				during()
				return errors.Join(err, tx.Add("t/ann", big.NewInt(-70), client.TxAddOptions{Min: new(big.Int), IfExists: true}))
			})
			return err
		}
		wantFinal(t, deliver("missing", 0, func() {}), client.CodePreconditionFailed)
		n.want(201, "PUT /v1/kv/t/ann 0")
		wantFinal(t, deliver("declined", 0, func() {
			wantFinal(t, deliver("declined", 0, func() {}), client.CodeBoundViolated)
			n.want(201, "PUT /v1/kv/t/ann 100")
			n.want(201, "PUT /v1/kv/t/limit 2")
		}), client.CodeAttemptCancelled)
		if err := deliver("conflicting", 0, func() {
			if err := deliver("conflicting", 1, func() { n.want(201, "PUT /v1/kv/t/limit 3") }); !errors.Is(err, client.ErrConflict) {
				t.Error(err)
			}
		}); err != nil {
			t.Errorf("the conflict of another delivery has ended the transaction: %v", err)
		}
		n.wantValue("t/ann", "30", "")
	})
}

func TestWriteCountsAsBegunAtTheStartOfItsContext(t *testing.T) {
	n, ctx := startNode(t), client.WithCallStart(t.Context(), time.Now())
	_, err := n.connect(client.Options{}, nil).Batch(t.Context(), payment, "p")
	wantFinal(t, err, client.CodeBoundViolated)
	n.want(201, "PUT /v1/kv/t/ann 100")
	_, err = n.connect(client.Options{}, nil).Batch(ctx, payment, "p")
	wantFinal(t, err, client.CodeAttemptCancelled)
}
