package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/sign"
)

// A scriptedLedger answers checks and puts as described in sdk/testdata/README.md.
type scriptedLedger struct {
	Checkpoints, Proofs []string

	own, foreign  *fake
	mu            sync.Mutex
	checks, sends int
	sendsByKey    map[string]int
}

// connect starts the ledger, and returns a client that does not sleep.
func (l *scriptedLedger) connect(t *testing.T, o Options, hasKey bool) *Client {
	var key *sign.Key
	l.own, _, key = signedFake(t, Options{})
	l.foreign, _, _ = signedFake(t, Options{})
	l.foreign.signer.keys = []*sign.Key{ledgerKey(t, 2)}
	l.sendsByKey = make(map[string]int)

	if hasKey {
		o.Verifiers = []string{key.Verifier()}
	}
	o.HTTPClient = &http.Client{Transport: handlerTransport(l.ServeHTTP)}
	o.Sleep = func(context.Context, time.Duration) error { return nil }
	return l.own.client(o)
}

func stepOf(script []string, n int) string {
	if len(script) == 0 {
		return "ok"
	}
	return script[min(n, len(script))-1]
}

func (l *scriptedLedger) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	l.mu.Lock()
	defer l.mu.Unlock()

	step := "ok"
	switch {
	case r.URL.Path == "/checkpoint":
		l.checks++
		step = stepOf(l.Checkpoints, l.checks)
	case r.Method == http.MethodPut:
		l.sends++
		l.sendsByKey[r.Header.Get("Idempotency-Key")]++
		step = stepOf(l.Proofs, l.sends)
	}

	switch step {
	case "ok":
		l.own.ServeHTTP(w, r)
	case "foreign":
		l.foreign.ServeHTTP(w, r)
	case "none":
		l.own.problem(w, http.StatusNotFound, "no_route", nil)
	case "unavailable":
		l.own.problem(w, http.StatusServiceUnavailable, step, nil)
	case "forbidden":
		l.own.problem(w, http.StatusForbidden, step, nil)
	default:
		l.alterProof(w, r, step)
	}
}

func (l *scriptedLedger) alterProof(w http.ResponseWriter, r *http.Request, step string) {
	recorder := httptest.NewRecorder()
	l.own.ServeHTTP(recorder, r)
	var receipt map[string]any
	testkit.NoError(l.own.t, json.Unmarshal(recorder.Body.Bytes(), &receipt))

	if step == "missing" {
		receipt["proof"], receipt["proof_missing"] = nil, "no member can sign"
	} else {
		proof := receipt["proof"].(string)
		receipt["proof"] = flip(proof, lastSignature(proof))
	}
	l.own.send(w, r.URL.Path, recorder.Code, receipt)
}

// classifyWrite returns the name that proven_writes.json has for a result.
func classifyWrite(r Receipt, err error) string {
	unknown, isUnknown := errors.AsType[*OutcomeUnknownError](err)
	switch {
	case err == nil && r.Proven.Guarantee != Unverified:
		return "proven"
	case err == nil:
		return "receipt"
	case isUnknown && Refused(err):
		return "invalid"
	case isUnknown && errors.Is(err, ErrUnproven) && unknown.IdempotencyKey != "" && !unknown.RepeatUntil.IsZero():
		return "unproven"
	case isUnknown:
		return "unknown"
	case errors.Is(err, ErrNoTrustedEndpoint):
		return "no_trusted_endpoint"
	case errors.As(err, new(*Error)):
		return "rejected"
	}
	return "failed"
}

func TestProvenWriteVectors(t *testing.T) {
	text, err := os.ReadFile("../sdk/testdata/proven_writes.json")
	testkit.NoError(t, err)
	var rows []struct {
		Name                string
		Writes              int
		HasKey              *bool `json:"has_key"`
		OptedOut            bool  `json:"opted_out"`
		Prove               bool
		Checkpoints, Proofs []string
		Want                struct {
			Result        string
			Checks, Sends *int
		}
	}
	testkit.NoError(t, json.Unmarshal(text, &rows))

	for _, row := range rows {
		t.Run(row.Name, func(t *testing.T) {
			l := &scriptedLedger{Checkpoints: row.Checkpoints, Proofs: row.Proofs}
			c := l.connect(t, Options{UnprovenWrites: row.OptedOut}, row.HasKey == nil || *row.HasKey)

			writes := cmp.Or(row.Writes, 1)
			for range writes {
				r, err := c.Put(t.Context(), "k", []byte("v"), PutOptions{Prove: row.Prove})
				if got := classifyWrite(r, err); got != row.Want.Result {
					t.Errorf("got %s, want %s: %v", got, row.Want.Result, err)
				}
			}

			if want := row.Want.Checks; want != nil && l.checks != *want {
				t.Errorf("%d checks, want %d", l.checks, *want)
			}
			if want := row.Want.Sends; want != nil && l.sends != *want {
				t.Errorf("%d sends, want %d", l.sends, *want)
			}
			if len(l.sendsByKey) > writes {
				t.Errorf("%d writes have used the idempotency keys %v", writes, l.sendsByKey)
			}
		})
	}
}

func TestConcurrentFirstWritesShareOneCheck(t *testing.T) {
	l := new(scriptedLedger)
	c := l.connect(t, Options{NoSharing: true}, true)

	var writers sync.WaitGroup
	for range 8 {
		writers.Go(func() {
			if _, err := c.Put(t.Context(), "k", []byte("v"), PutOptions{}); err != nil {
				t.Error(err)
			}
		})
	}
	writers.Wait()

	if l.checks != 1 {
		t.Errorf("%d checks, want 1", l.checks)
	}
}

func TestOneShotUploadAsksForItsMissingProof(t *testing.T) {
	l := &scriptedLedger{Proofs: []string{"missing"}}
	c := l.connect(t, Options{}, true)

	r, err := c.PutReader(t.Context(), "k", io.MultiReader(strings.NewReader("v")), PutOptions{})
	if classifyWrite(r, err) != "proven" || r.Proof == "" || l.sends != 1 {
		t.Errorf("got %+v, %v after %d sends", r, err, l.sends)
	}
}

// An unmetPolicy is a Policy that rejects every checkpoint.
type unmetPolicy struct{}

func (unmetPolicy) Open(string, ...string) (sign.Signed, error) {
	return sign.Signed{}, errors.New("too few cosignatures")
}

func TestMissingCosignaturesPassTheCheckButNotTheProof(t *testing.T) {
	l := new(scriptedLedger)
	c := l.connect(t, Options{Policy: unmetPolicy{}}, true)

	r, err := c.Put(t.Context(), "k", []byte("v"), PutOptions{})
	if got := classifyWrite(r, err); got != "unproven" {
		t.Errorf("got %s: %v", got, err)
	}
}
