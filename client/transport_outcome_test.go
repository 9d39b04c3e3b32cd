package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// outcomeTables is sdk/testdata/outcomes.json.
type outcomeTables struct {
	Attempts []struct {
		Name     string
		Failure  string
		Response *struct {
			Status  int
			Problem json.RawMessage
		}
		IsStream            bool `json:"is_stream"`
		EarlierMayBeApplied bool `json:"earlier_may_be_applied"`
		WasRepeated         bool `json:"was_repeated"`
		IsLate              bool `json:"is_late"`
		Want                struct {
			Retry   bool
			Outcome string
		}
	}
	Resends []struct {
		Name      string
		Wall      time.Duration `json:"wall_ms"`
		Monotonic time.Duration `json:"monotonic_ms"`
		Retention time.Duration `json:"retention_s"`
		Want      struct{ Age, Retention string }
	}
}

func loadOutcomeTables(t *testing.T) (tables outcomeTables) {
	text, err := os.ReadFile("../sdk/testdata/outcomes.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &tables); err != nil || len(tables.Attempts) == 0 || len(tables.Resends) == 0 {
		t.Fatalf("outcomes.json: %v", err)
	}
	return tables
}

// problemJSON returns the ledger's problem with a code.
func problemJSON(code Code) string {
	return fmt.Sprintf(`{"type":"%s%s","code":"%[2]s"}`, problemTypePrefix, code)
}

func TestDecideAttempt(t *testing.T) {
	failures := map[string]error{
		"unsent":    &unsentError{error: io.EOF},
		"partial":   &unsentError{error: io.EOF, isPartial: true},
		"lost":      &net.OpError{Op: "dial", Err: io.EOF},
		"malformed": &ProtocolError{},
	}
	outcomes := map[string]writeOutcome{"not_applied": outcomeNotApplied, "unknown": outcomeUnknown, "forgotten": outcomeForgotten}

	for _, row := range loadOutcomeTables(t).Attempts {
		err := failures[row.Failure]
		if r := row.Response; r != nil {
			header := http.Header{"Content-Type": {"application/problem+json"}}
			err = problemOf(&response{status: r.Status, header: header, body: r.Problem})
		}
		outcome, isKnown := outcomes[row.Want.Outcome]
		if err == nil || !isKnown {
			t.Fatalf("%s: unknown failure or outcome", row.Name)
		}

		facts := factsOf(err)
		facts.isStream = row.IsStream
		facts.earlierMayBeApplied = row.EarlierMayBeApplied
		facts.sentRequest = sentRequest{wasRepeated: row.WasRepeated, isLate: row.IsLate}
		if got, want := decideAttempt(facts), (attemptDecision{row.Want.Retry, outcome}); got != want {
			t.Errorf("%s: %+v, want %+v", row.Name, got, want)
		}
	}
}

func TestOnlyTheLedgersProblemHasItsCode(t *testing.T) {
	for body, want := range map[string]Code{
		problemJSON(CodeKeyNotFound):                                    CodeKeyNotFound,
		`{"code":"key_not_found"}`:                                      CodeKeyNotFound,
		`{"type":"https://gateway.example/404","code":"key_not_found"}`: "",
	} {
		header := http.Header{"Content-Type": {"application/problem+json"}}
		e := problemOf(&response{status: http.StatusNotFound, header: header, body: []byte(body)})
		if e.Code != want || !strings.Contains(e.Error(), "key_not_found") {
			t.Errorf("%s has the code %q and the text %q", body, e.Code, e)
		}
	}
}

// repeating returns a transport that tries a request up to three times, each under the context from contextOf.
func repeating(base http.RoundTripper, contextOf func(r *http.Request, try int) context.Context) http.RoundTripper {
	return roundTripFunc(func(r *http.Request) (resp *http.Response, err error) {
		var body []byte
		if r.Body != nil {
			body, _ = io.ReadAll(r.Body)
		}
		for try := range 3 {
			again := r.Clone(contextOf(r, try))
			again.Body = io.NopCloser(bytes.NewReader(body))
			if resp, err = base.RoundTrip(again); err == nil {
				return resp, nil
			}
		}
		return nil, fmt.Errorf("giving up: %w", err)
	})
}

func sameContext(r *http.Request, _ int) context.Context { return r.Context() }
func newContext(*http.Request, int) context.Context      { return context.Background() }

// A dialPlan gives each connection of a transport its fate: "refuse", "lose" the response, or "reject" the
// write as a node without a leader does. The last fate repeats.
type dialPlan struct {
	fates []string
	dials atomic.Int32
}

func (p *dialPlan) transport(t *testing.T) *http.Transport {
	lose := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		panic(http.ErrAbortHandler)
	}))
	t.Cleanup(lose.Close)

	reject := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusServiceUnavailable)
		io.WriteString(w, problemJSON(CodeNoLeader))
	}))
	t.Cleanup(reject.Close)

	addresses := map[string]string{"refuse": "127.0.0.1:1", "lose": lose.Listener.Addr().String(), "reject": reject.Listener.Addr().String()}
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		fate := p.fates[min(int(p.dials.Add(1)), len(p.fates))-1]
		return new(net.Dialer).DialContext(ctx, network, addresses[fate])
	}
	return &http.Transport{DialContext: dial, DisableKeepAlives: true}
}

func TestEvidenceCoversEveryTryOfTheHTTPClient(t *testing.T) {
	plain := func(base http.RoundTripper) http.RoundTripper { return base }
	wrapping := func(base http.RoundTripper) http.RoundTripper { return roundTripFunc(base.RoundTrip) }
	traced := func(base http.RoundTripper) http.RoundTripper { return repeating(base, sameContext) }
	untraced := func(base http.RoundTripper) http.RoundTripper { return repeating(base, newContext) }
	tracedOnce := func(base http.RoundTripper) http.RoundTripper {
		return repeating(base, func(r *http.Request, try int) context.Context {
			if try == 0 {
				return r.Context()
			}
			return context.Background()
		})
	}

	for _, tc := range []struct {
		name      string
		wrap      func(http.RoundTripper) http.RoundTripper
		fates     string
		isUnknown bool
	}{
		{"a plain transport is refused", plain, "refuse", false},
		{"a wrapper is refused", wrapping, "refuse", false},
		{"a wrapper is rejected", wrapping, "reject", false},
		{"a wrapper loses the response", wrapping, "lose", true},
		{"every try is refused", traced, "refuse", false},
		{"a refused try precedes a rejected one", traced, "refuse reject", false},
		{"a lost response precedes a refused try", traced, "lose refuse", true},
		{"a lost response precedes a rejected try", traced, "lose reject", true},
		{"a client without hooks loses a response", untraced, "lose refuse", true},
		{"a client without hooks is rejected", untraced, "reject", false},
		{"only the first try has hooks", tracedOnce, "refuse lose refuse", true},
	} {
		writes := map[string]func(*Client) error{
			"add": func(c *Client) error {
				_, _, err := c.Add(t.Context(), "a", big.NewInt(100), AddOptions{})
				return err
			},
			"delete": func(c *Client) error {
				_, err := c.Delete(t.Context(), "a", DeleteOptions{})
				return err
			},
			"writer": func(c *Client) error {
				w := c.NewWriter(nil)
				return errors.Join(w.Write(t.Context(), BatchOp{Op: OpPut, Key: "a"}), w.Flush(t.Context()))
			},
		}
		for kind, write := range writes {
			t.Run(tc.name+"/"+kind, func(t *testing.T) {
				plan := &dialPlan{fates: strings.Fields(tc.fates)}
				httpClient := &http.Client{Transport: tc.wrap(plan.transport(t))}
				err := write(newTestClient(t, []string{"http://ledger.test"}, Options{HTTPClient: httpClient, Rounds: 1}))
				if err == nil || errors.As(err, new(*OutcomeUnknownError)) != tc.isUnknown {
					t.Errorf("%v; want an unknown outcome: %t", err, tc.isUnknown)
				}
			})
		}
	}
}

func TestMissingHookOverTLSIsNoEvidence(t *testing.T) {
	lost := stubTransport(func(*http.Request) (int, string, error) { return 0, "", io.ErrUnexpectedEOF })
	_, err := lost.client(t, "https://ledger.test").Put(t.Context(), "a", nil, PutOptions{})
	if !errors.As(err, new(*OutcomeUnknownError)) {
		t.Errorf("a client without hooks has lost a response: %v", err)
	}
}
