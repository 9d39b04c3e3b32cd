package httpapi_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestWriterProvesItsOperationsTogether(t *testing.T) {
	for name, scope := range map[string]string{"unlimited": "", "tenant": `,"tenant":"t"`} {
		t.Run(name, func(t *testing.T) {
			app := startNode(t).as("root", "admin", "").as("app", "writer", scope)
			meter := &proofMeter{RoundTripper: app.http.Transport}
			guarantees := make(map[client.Guarantee]int)
			w := app.connect(client.Options{Key: app.secret, Verifiers: app.verifiers()}, meter).NewWriter(func(o client.Written) error {
				guarantees[o.Receipt.Proven.Guarantee]++
				return o.Err
			})
			w.FlushInterval = -1

			for i := range 1500 {
				op := client.BatchOp{Op: client.OpPut, Key: orderKey(i), Value: []byte("v")}
				if i >= 300 {
					op.If = client.IfAbsent()
				}
				testkit.NoError(t, w.Write(t.Context(), op))
			}
			testkit.NoError(t, w.Flush(t.Context()))

			if guarantees[client.Included] != 300 || guarantees[client.Current] != 1200 || meter.requests.Load() > 15 {
				t.Errorf("got %v with %d requests", guarantees, meter.requests.Load())
			}
		})
	}
}

// withholdingProofs returns a transport that asks for no proofs of writes, and loses the requests for
// proofs, as long as withholds returns true.
func withholdingProofs(next http.RoundTripper, withholds func(*http.Request) bool) http.RoundTripper {
	return transportFunc(func(r *http.Request) (*http.Response, error) {
		if !withholds(r) {
			return next.RoundTrip(r)
		}
		if strings.HasPrefix(r.URL.Path, "/v1/proof/") {
			return nil, errors.New("connection lost")
		}

		r = r.Clone(r.Context())
		r.URL.RawQuery = ""
		return next.RoundTrip(r)
	})
}

func TestWriterReportsUnprovenOperationsOnce(t *testing.T) {
	n := startNode(t)
	n.want(201, "PUT /v1/kv/taken v")
	var hasRecovered atomic.Bool
	via := withholdingProofs(n.http.Transport, func(*http.Request) bool { return !hasRecovered.Load() })
	c := n.connect(client.Options{Verifiers: n.verifiers()}, via)

	var outcomes []client.Written
	w := c.NewWriter(func(o client.Written) error {
		outcomes = append(outcomes, o)
		return nil
	})
	w.FlushInterval = -1
	put := func(key string, condition client.Condition) {
		testkit.NoError(t, w.Write(t.Context(), client.BatchOp{Op: client.OpPut, Key: key, Value: []byte("v"), If: condition}))
	}

	put("a", client.Condition{})
	put("taken", client.IfAbsent())
	testkit.NoError(t, w.Flush(t.Context()))
	hasRecovered.Store(true)
	put("b", client.Condition{})
	testkit.NoError(t, w.Flush(t.Context()))

	if len(outcomes) != 3 || outcomes[2].Receipt.Proven.Guarantee != client.Included {
		t.Fatalf("got %+v", outcomes)
	}
	if err := outcomes[1].Err; !errors.As(err, new(*client.OutcomeUnknownError)) || errors.Is(err, client.ErrUnproven) {
		t.Errorf("the unproven rejection has the error %v", err)
	}
	unknown, ok := errors.AsType[*client.OutcomeUnknownError](outcomes[0].Err)
	if !ok || !errors.Is(unknown, client.ErrUnproven) {
		t.Fatalf("the unproven receipt has the error %v", outcomes[0].Err)
	}

	found, err := c.Outcome(t.Context(), unknown.IdempotencyKey)
	if err != nil || found.Count != 1 {
		t.Errorf("a lookup of the error's key got %+v, %v", found, err)
	}
}

func TestBatchIsResentUntilItIsProven(t *testing.T) {
	n := startNode(t)
	var sends, resends int
	via := withholdingProofs(n.http.Transport, func(r *http.Request) bool {
		if r.URL.Path == "/v1/batch" {
			sends++
		}
		if r.Header.Get("X-Scribe-Resend-Age") != "" {
			resends++
		}
		return sends < 3
	})
	c := n.connect(client.Options{Verifiers: n.verifiers(), Sleep: func(context.Context, time.Duration) error { return nil }}, via)

	r, err := c.Batch(t.Context(), []client.BatchOp{{Op: client.OpPut, Key: "a", Value: []byte("v")}}, "")
	if err != nil || r.Proven.Guarantee != client.Included || r.Replayed || sends != 3 || resends != 2 {
		t.Errorf("got %+v, %v after %d sends, of which %d stated their age", r, err, sends, resends)
	}
}
