package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A keySpelling is a row of sdk/testdata/idempotency_keys.json.
type keySpelling struct {
	Given   string
	Key     string
	LooksUp bool `json:"looks_up"`
}

func readKeySpellings(t *testing.T) (rows []keySpelling) {
	text, err := os.ReadFile(filepath.Join(e2e.Root, "sdk/testdata/idempotency_keys.json"))
	testkit.NoError(t, err)
	testkit.NoError(t, json.Unmarshal(text, &rows))
	return rows
}

// A spellingTransport counts the lookups of idempotency keys.
type spellingTransport struct {
	http.Transport
	lookups atomic.Int32
}

func (s *spellingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.HasPrefix(r.URL.Path, "/v1/idempotency/") {
		s.lookups.Add(1)
	}
	return s.Transport.RoundTrip(r)
}

// newSpellingTransport returns a transport for HTTP/1.1, which trims a header, or for HTTP/2, which does not.
func newSpellingTransport(t *testing.T, isHTTP2 bool) *spellingTransport {
	s := &spellingTransport{Transport: http.Transport{Protocols: new(http.Protocols)}}
	s.Protocols.SetHTTP1(!isHTTP2)
	s.Protocols.SetUnencryptedHTTP2(isHTTP2)
	t.Cleanup(s.CloseIdleConnections)
	return s
}

func newSpellingClient(t *testing.T, node *e2e.Process, o client.Options, transport http.RoundTripper) *client.Client {
	_, verifier, _ := e2e.Run(t, []string{"SCRIBE_ENDPOINT=" + node.URL("")}, "scribe", "checkpoint", "--verifier-key")
	o.HTTPClient, o.Verifiers = &http.Client{Transport: transport}, []string{strings.TrimSpace(verifier)}
	c, err := client.New([]string{node.URL("")}, o)
	testkit.NoError(t, err)
	return c
}

// sendVerbatim sends a request over HTTP/2, so that the node stores its idempotency key as it is.
func sendVerbatim(t *testing.T, node *e2e.Process, method, path, idempotencyKey, body string) {
	r, err := http.NewRequest(method, node.URL(path), strings.NewReader(body))
	testkit.NoError(t, err)
	r.Header = http.Header{"Idempotency-Key": {idempotencyKey}, "Content-Type": {"application/json"}, "X-Scribe-Commit": {"1"}}
	response, err := newSpellingTransport(t, true).RoundTrip(r)
	testkit.NoError(t, err)
	response.Body.Close()
	if response.StatusCode != http.StatusCreated {
		t.Fatalf("%s %s: %s", method, path, response.Status)
	}
}

func TestSpellingsOfAnIdempotencyKey(t *testing.T) {
	t.Parallel()
	for _, isHTTP2 := range []bool{false, true} {
		node, transport := e2e.Start(t, e2e.Options{}), newSpellingTransport(t, isHTTP2)
		c := newSpellingClient(t, node, client.Options{}, transport)
		for i, row := range readKeySpellings(t) {
			t.Run(fmt.Sprintf("%.12q, HTTP2=%t", row.Given, isHTTP2), func(t *testing.T) {
				ops := []client.BatchOp{{Op: client.OpAdd, Key: fmt.Sprint(i), Amount: big.NewInt(1)}}
				transport.lookups.Store(0)
				first, err := c.BatchProven(t.Context(), ops, row.Given)
				if row.Key == "" {
					if err == nil || errors.As(err, new(*client.OutcomeUnknownError)) {
						t.Errorf("got %v, want a rejection", err)
					}
					return
				}
				testkit.NoError(t, err)
				if n := transport.lookups.Load(); (n > 0) != row.LooksUp {
					t.Errorf("%d lookups", n)
				}
				for _, key := range []string{row.Key, row.Given} {
					if r, err := c.BatchProven(t.Context(), ops, key); err != nil || r.FirstSeq != first.FirstSeq || !r.Committed {
						t.Errorf("retry with %q: %+v, %v", key, r, err)
					}
					if o, err := c.Outcome(t.Context(), key); err != nil || o.FirstSeq != first.FirstSeq {
						t.Errorf("outcome of %q: %+v, %v", key, o, err)
					}
				}
			})
		}
	}
}

func TestRetryOfAWriteUnderAnUntrimmedKey(t *testing.T) {
	t.Parallel()
	node, ctx := e2e.Start(t, e2e.Options{}), t.Context()
	c := newSpellingClient(t, node, client.Options{}, newSpellingTransport(t, false))
	for i, row := range readKeySpellings(t) {
		if !row.LooksUp {
			continue
		}
		t.Run(fmt.Sprintf("%.12q", row.Given), func(t *testing.T) {
			key, one := fmt.Sprint(i), big.NewInt(1)
			sendVerbatim(t, node, "POST", "/v1/batch", row.Given, `{"ops":[{"op":"add","key":"`+key+`","amount":"1"}]}`)
			ops := []client.BatchOp{{Op: client.OpAdd, Key: key, Amount: one}}
			if r, err := c.BatchProven(ctx, ops, row.Given); err != nil || r.Balances != "1" || !r.Committed || !r.Replayed {
				t.Errorf("retry: %+v, %v", r, err)
			}
			result, err := c.TransactWith(ctx, client.TxOptions{IdempotencyKey: row.Given, Prove: true}, func(tx *client.Tx) error {
				return tx.Add(key, one, client.TxAddOptions{})
			})
			if err != nil || !result.Repeated || !result.Receipt.Committed {
				t.Errorf("transaction: %+v, %v", result, err)
			}
			for name, other := range map[string][]client.BatchOp{
				"another request":       {ops[0], ops[0]},
				"a request with checks": {ops[0], client.CheckKey("other", client.IfAbsent())},
			} {
				if _, err := c.Batch(ctx, other, row.Given); !client.IsCode(err, client.CodeIdempotencyMismatch) {
					t.Errorf("%s: %v", name, err)
				}
			}
			if v, err := c.Get(ctx, key, client.GetOptions{}); err != nil || string(v.Data) != "1" {
				t.Errorf("balance: %+v, %v", v, err)
			}
		})
	}
	sendVerbatim(t, node, "PUT", "/v1/kv/k", "put ", "{}")
	o := client.PutOptions{IdempotencyKey: "put ", ContentType: "application/json", Prove: true}
	if r, err := c.Put(ctx, "k", []byte("{}"), o); err != nil || !r.Replayed || r.Proof == "" {
		t.Errorf("put: %+v, %v", r, err)
	}
}

// A list of transfers has the generated keys in its body.
func TestGeneratedKeyWithASpace(t *testing.T) {
	t.Parallel()
	var n atomic.Int32
	o := client.Options{NewKey: func() string { return fmt.Sprintf("key %d ", n.Add(1)) }}
	c := newSpellingClient(t, e2e.Start(t, e2e.Options{}), o, newSpellingTransport(t, false))
	adds := []client.TransferAdd{{Key: "ann", Amount: big.NewInt(-1)}, {Key: "bob", Amount: big.NewInt(1)}}
	results, err := c.SubmitTransfers(t.Context(), []client.Transfer{{Key: "t/1", Adds: adds}, {Key: "t/2", Adds: adds}})
	testkit.NoError(t, err)
	for _, r := range results {
		if r.Outcome != client.TransferApplied {
			t.Errorf("%s: %v", r.Outcome, r.Err)
		}
	}
	w := c.NewWriter(nil)
	testkit.NoError(t, w.Write(t.Context(), client.BatchOp{Op: client.OpPut, Key: "k"}))
	testkit.NoError(t, w.Flush(t.Context()))
}
