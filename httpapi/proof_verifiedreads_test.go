package httpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// interceptor sits between a client and the API, and can modify requests and responses.
type interceptor struct {
	x        *ledgerFixture
	target   func(string) string
	response func(target string, w *httptest.ResponseRecorder)
	// hasStateProofs lets the client use state proofs. By default it must use the JSON proofs.
	hasStateProofs bool
}

func (m *interceptor) RoundTrip(r *http.Request) (*http.Response, error) {
	target, w := r.URL.RequestURI(), httptest.NewRecorder()
	if !m.hasStateProofs && r.URL.Path == "/v1/proof/state" {
		return &http.Response{StatusCode: http.StatusNotFound, Body: http.NoBody, Request: r}, nil
	}
	if m.target != nil {
		target = m.target(target)
	}
	request := httptest.NewRequest(r.Method, target, r.Body)
	request.Header.Set("Content-Type", r.Header.Get("Content-Type"))
	if m.x.api.ServeHTTP(w, request); m.response != nil {
		m.response(target, w)
	}
	resp := w.Result()
	resp.ContentLength, resp.Request = int64(w.Body.Len()), r
	return resp, nil
}

func (m *interceptor) client(o client.Options) *client.Client {
	o.HTTPClient, o.Rounds = &http.Client{Transport: m}, 1
	c, err := client.New(nil, o)
	if err != nil {
		m.x.t.Fatal(err)
	}
	return c
}

func (m *interceptor) verifyingClient() *client.Client {
	return m.client(client.Options{Verifiers: []string{m.x.key.Verifier()}})
}

func collectEntries(list iter.Seq2[*client.Entry, error]) (out []client.Entry, _ error) {
	for e, err := range list {
		if err != nil {
			return out, err
		}
		e.Proven = client.Proven{}
		out = append(out, *e)
	}
	return out, nil
}

// withoutSealing rewrites target so that its proof covers only the entries that are already sealed,
// under the latest checkpoint.
func withoutSealing(target string) string {
	switch {
	case !strings.HasPrefix(target, "/v1/proof/"):
		return target
	case strings.Contains(target, "?"):
		return target + "&consistency=stale"
	}
	return target + "?consistency=stale"
}

// TestVerifiedReadsMatchPlainReads checks that a verifying client reads the same data as a plain
// one, even if the server's proofs end early.
func TestVerifiedReadsMatchPlainReads(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		x, ctx := newLedgerFixture(t), t.Context()
		m := &interceptor{x: x, hasStateProofs: rapid.Bool().Draw(t, "state proofs")}
		if rapid.Bool().Draw(t, "proofs end early") {
			m.target = withoutSealing
		}
		checking, plain := m.verifyingClient(), m.client(client.Options{})
		for range 2 {
			x.runRandomOps(t)
			key := rapid.SampledFrom(fixtureKeys()).Draw(t, "key")
			seq, limit := rapid.Uint64Range(0, uint64(len(x.all))-1).Draw(t, "seq"), rapid.Uint64Range(0, 3).Draw(t, "limit")
			span := client.RangeOptions{Prefix: rapid.SampledFrom([]string{"", "a", "\xff"}).Draw(t, "prefix"), Limit: limit, PageSize: 2,
				KeysOnly: rapid.Bool().Draw(t, "keys only"), Reverse: rapid.Bool().Draw(t, "reverse")}
			past := span
			past.AsOfSeq = &seq
			for i, read := range []func(*client.Client) (any, error){
				func(c *client.Client) (any, error) { return withoutProven(c.Get(ctx, key, client.GetOptions{})) },
				func(c *client.Client) (any, error) {
					return withoutProven(c.Get(ctx, key, client.GetOptions{Version: client.AtSeq(seq)}))
				},
				func(c *client.Client) (any, error) { return collectEntries(c.Range(ctx, span)) },
				func(c *client.Client) (any, error) { return collectEntries(c.Range(ctx, past)) },
				func(c *client.Client) (any, error) {
					return collectEntries(c.Entries(ctx, client.EntriesOptions{From: seq, Limit: limit, PageSize: 2, Prefix: span.Prefix}))
				},
				func(c *client.Client) (any, error) {
					return collectEntries(c.History(ctx, key, client.HistoryOptions{Values: true}))
				},
				func(c *client.Client) (any, error) {
					return collectEntries(c.Entries(ctx, client.EntriesOptions{From: seq, Limit: limit}))
				},
			} {
				got, err := read(checking)
				want, wantErr := read(plain)
				if !reflect.DeepEqual(got, want) || (err == nil) != (wantErr == nil) ||
					err != nil && !client.IsCode(err, client.CodeKeyNotFound, client.CodeVersionNotFound) {
					t.Fatalf("read %d: %+v, %v; want %+v, %v", i, got, err, want, wantErr)
				}
			}
		}
	})
}

// TestUnsealedEntriesCannotBeHidden checks that a valid proof over old segments, under a new
// checkpoint, is not accepted as current.
func TestUnsealedEntriesCannotBeHidden(t *testing.T) {
	// within one tile, across several, and more than the client reads
	for _, unsealed := range []int{0, 600, 2100} {
		x, _ := sampleProofs(t)
		x.writeKey("hidden", tlog.OpPut, "")
		for range unsealed {
			x.writeKey("hot", tlog.OpPut, "")
		}
		size := x.l.NextSeq()
		m := &interceptor{x: x, target: func(s string) string {
			return withoutSealing(strings.NewReplacer("as_of=", "_=", "tail=", "_=").Replace(s))
		},
			response: func(_ string, w *httptest.ResponseRecorder) {
				w.Body = bytes.NewBuffer(bytes.Replace(w.Body.Bytes(), []byte("\x06hidden"), []byte("\x06hiddeN"), 1))
			}}
		if l, err := m.verifyingClient().VerifyLatest(t.Context(), "hidden", client.LatestOptions{}); !client.Refused(err) {
			t.Errorf("%d unsealed, and one hidden: %+v, %v", unsealed, l, err)
		}
		if got, err := collectEntries(m.verifyingClient().Range(t.Context(), client.RangeOptions{Prefix: "hidden"})); !client.Refused(err) {
			t.Errorf("%d unsealed, and one hidden from a range: %+v, %v", unsealed, got, err)
		}
		m = &interceptor{x: x, target: withoutSealing}
		if l, err := m.verifyingClient().VerifyLatest(t.Context(), "hidden", client.LatestOptions{}); err != nil || !l.Live() || l.AsOf < size {
			t.Errorf("%d unsealed: %+v, %v", unsealed, l, err)
		}
		if sealed := x.l.NextSeq() > size; sealed != (unsealed > 2048) {
			t.Errorf("%d unsealed: sealed is %v", unsealed, sealed)
		}
	}
}

// checkedLists reads the three kinds of list and returns the error from each.
func checkedLists(t *testing.T, c *client.Client) (errs [3]error) {
	_, errs[0] = collectEntries(c.Range(t.Context(), client.RangeOptions{Prefix: "a"}))
	_, errs[1] = collectEntries(c.Entries(t.Context(), client.EntriesOptions{From: 1}))
	_, errs[2] = collectEntries(c.History(t.Context(), "a", client.HistoryOptions{Values: true}))
	return errs
}

func TestAlteredLists(t *testing.T) {
	x, _ := sampleProofs(t)
	for member, lie := range map[string]any{"value": "X", "time": "2020-01-01T00:00:00.000000Z", "op": "delete", "principal": "mallory",
		"content_type": "text/html", "leaf_hash": strings.Repeat("0", 64), "entries": []any{}} {
		m := &interceptor{x: x, response: func(_ string, w *httptest.ResponseRecorder) {
			if !strings.HasPrefix(w.Body.String(), `{"entries"`) {
				return
			}
			d := readDocument(t, w.Body.Bytes())
			if d.list("entries")[0].(map[string]any)[member] = lie; member == "entries" {
				d = document{member: lie}
			}
			w.Body.Reset()
			json.NewEncoder(w.Body).Encode(d)
		}}
		for i, err := range checkedLists(t, m.verifyingClient()) {
			if !client.Refused(err) {
				t.Errorf("list %d with other %s: %v", i, member, err)
			}
		}
	}
	// the entries are dated 1970
	old := (&interceptor{x: x}).client(client.Options{Verifiers: []string{x.key.Verifier()}, MaxAge: time.Hour})
	for i, err := range checkedLists(t, old) {
		if !errors.As(err, new(*client.StaleError)) {
			t.Errorf("list %d of an old ledger: %v", i, err)
		}
	}
}

// TestNotFoundIsProven checks that the client does not report an existing key as missing, whichever
// route denies it.
func TestNotFoundIsProven(t *testing.T) {
	x, _ := sampleProofs(t)
	denying := func(status int, code client.Code, routes ...string) *client.Client {
		return (&interceptor{x: x, response: func(target string, w *httptest.ResponseRecorder) {
			for _, route := range routes {
				if strings.HasPrefix(target, route) {
					*w = *httptest.NewRecorder()
					w.Header().Set("Content-Type", "application/problem+json")
					w.WriteHeader(status)
					fmt.Fprintf(w, `{"code":%q}`, code)
				}
			}
		}}).verifyingClient()
	}
	for _, routes := range [][]string{{"/v1/kv/", "/v1/history/", "/v1/proof/latest/"}, {"/verify/", "/v1/proof/"}, {"/"}} {
		c := denying(404, client.CodeKeyNotFound, routes...)
		_, newest := c.Get(t.Context(), "a", client.GetOptions{})
		_, bySeq := c.Get(t.Context(), "a", client.GetOptions{Version: client.AtSeq(1)})
		_, included := c.Get(t.Context(), "a", client.GetOptions{InclusionOnly: true})
		_, verified := c.Verify(t.Context(), "a", client.VerifyOptions{})
		_, latest := denying(404, client.CodeKeyNotFound, "/").VerifyLatest(t.Context(), "a", client.LatestOptions{})
		for i, err := range []error{newest, bySeq, included, verified, latest, checkedLists(t, c)[2]} {
			if !client.Refused(err) || client.IsCode(err, client.CodeKeyNotFound) {
				t.Errorf("read %d, denied by %s: %v", i, routes, err)
			}
		}
	}
	_, err := denying(412, client.CodePreconditionFailed, "/").VerifyLatest(t.Context(), "a", client.LatestOptions{})
	if !client.Refused(err) || client.IsCode(err, client.CodePreconditionFailed) {
		t.Errorf("a failed condition instead of a proof: %v", err)
	}
	_, err = denying(403, client.CodeForbidden, "/v1/proof/latest/").Get(t.Context(), "none", client.GetOptions{})
	if !errors.Is(err, client.ErrUnprovable) || client.Refused(err) || client.IsCode(err, client.CodeKeyNotFound, client.CodeVersionNotFound) {
		t.Errorf("read without a proof: %v", err)
	}
}

// cosignedFrom is a witness policy that is met by checkpoints of at least this size.
type cosignedFrom uint64

func (n cosignedFrom) Open(note string, verifiers ...string) (sign.Signed, error) {
	c, err := sign.Open(note, verifiers...)
	if err != nil {
		return sign.Signed{Checkpoint: c, Note: note}, err
	}
	if c.Size < uint64(n) {
		return sign.Signed{Checkpoint: c, Note: note}, errors.New("no witness has cosigned it")
	}
	return sign.Signed{Checkpoint: c, Note: note}, nil
}

// TestProofBeforeCosignatures checks that a proof that arrives before the cosignatures is accepted
// if the cosigned checkpoint is consistent with the proof's own.
func TestProofBeforeCosignatures(t *testing.T) {
	for _, forked := range []bool{false, true} {
		x, _ := sampleProofs(t)
		published, _ := sampleProofs(t)
		x.writeKey("one", tlog.OpPut, "false")
		published.writeKey("one", tlog.OpPut, fmt.Sprint(forked))
		published.writeKey("two", tlog.OpPut, "")
		m := &interceptor{x: x}
		m.response = func(string, *httptest.ResponseRecorder) { m.x = published }
		c := m.client(client.Options{Verifiers: []string{x.key.Verifier()}, Policy: cosignedFrom(published.l.NextSeq())})
		if _, err := c.VerifyLatest(t.Context(), "a", client.LatestOptions{}); forked != (err != nil) || forked && !errors.As(err, new(*client.ForkError)) {
			t.Errorf("forked %v: %v", forked, err)
		}
	}
}
