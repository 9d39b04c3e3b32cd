//go:build sdk

package sdk

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/iotest"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// sdkLostResponses checks that writes whose responses are lost are applied once.
func sdkLostResponses(t *testing.T) {
	node := e2e.Start(t, e2e.Options{})
	g, ledger := startGateway(t, node), newLedgerReader(t, client.Options{}, node.URL(""))
	modes := map[string]sdkRequest{"unverified": nil, "verified": {"verify": []string{node.VerifierKey()}}}
	forEachLanguage(t, func(t *testing.T, d *driver) {
		for mode, options := range modes {
			for name, check := range map[string]func(*session, *gateway, sdkRequest){
				"retried": (*session).checkRetries, "unknown": (*session).checkUnknownOutcome,
				"conflict": (*session).checkConflict, "watch": (*session).checkResumedWatch,
			} {
				t.Run(mode+"/"+name, func(t *testing.T) {
					s := newSession(t, d, node, ledger)
					g.use(http.DefaultTransport)
					s.open(options, g.url)
					check(s, g, options)
				})
			}
		}
	})
}

func (s *session) checkRetries(g *gateway, options sdkRequest) {
	file := filepath.Join(s.t.TempDir(), "value")
	if err := os.WriteFile(file, []byte("file"), 0o600); err != nil {
		s.t.Fatal(err)
	}
	for i, r := range []sdkRequest{s.put("a", "1").with("if_absent", true), s.put("b", "2"), s.on("delete", "b"),
		batchRequest(s.put("c", "3"), s.put("d", "4")), transferRequest(s.prefix+"c", s.prefix+"d", 1)} {
		g.use(loseResponses(1, i%2 == 1))
		s.write(r)
	}
	// A stream that cannot be read again cannot be retried.
	g.use(loseResponses(1, false))
	if a := s.call(s.on("put_file", "e").with("path", file)); a.Kind != "" && a.Kind != "outcome_unknown" {
		s.t.Errorf("put_file: %v", a)
	}
	s.wantWrites("a=1", "b=2", "b deleted", "c=3", "d=4", "c=2", "d=5", "e=file")
	counts := map[bool]int{false: 50, true: 50}
	if options == nil {
		counts[true] = 4200 // several requests
	}
	for midway, count := range counts {
		g.use(loseResponses(1, midway))
		r := prefixRequest("bulk", fmt.Sprint(s.prefix, midway)).with("count", count)
		s.ledger.wantBulk(s.t, r, s.write(r))
	}
}

func (s *session) checkUnknownOutcome(g *gateway, options sdkRequest) {
	s.open(options.with("attempts", 2), g.url)
	var seqs []uint64
	for _, r := range []sdkRequest{s.put("a", "1").with("if_absent", true), s.on("delete", "a"), batchRequest(s.put("b", "2"))} {
		g.use(loseResponses(-1, false))
		key := s.wantError(r, "outcome_unknown").IdempotencyKey
		g.use(http.DefaultTransport)
		s.check(s.on("get", "a")) // The client now knows the entry.
		receipt := s.write(r.with("idempotency_key", key))
		seqs = append(seqs, max(receipt.Seq, receipt.FirstSeq))
	}
	wantSeqs(s.t, seqs, s.wantWrites("a=1", "a deleted", "b=2"))

	// A rejection does not resolve the outcome of an earlier attempt.
	lose, overloaded := loseResponses(1, false), &e2e.Meddler{}
	overloaded.Reject(503, client.CodeOverloaded, "PUT")
	g.use(roundTripFunc(func(r *http.Request) (*http.Response, error) {
		if isWrite(r) {
			g.transport = overloaded
		}
		return lose(r)
	}))
	s.wantError(s.put("c", "3"), "outcome_unknown")
	s.wantError(s.put("d", "4"), "unavailable server")

	// A write that was never sent has a known outcome.
	down := "http://" + e2e.FreePorts(s.t, 1)[0]
	s.open(options.with("attempts", 1), down)
	s.wantError(s.put("e", "5"), "unavailable")
	s.wantError(s.on("get", "a"), "unavailable")
	s.open(options, down, s.node.URL(""))
	s.write(s.put("f", "6"))
	s.wantWrites("a=1", "a deleted", "b=2", "c=3", "f=6")
}

// checkConflict writes to a key between the reads and the commit of a transaction.
func (s *session) checkConflict(g *gateway, _ sdkRequest) {
	var once sync.Once
	g.use(&e2e.Meddler{Answer: func(r *http.Request) *http.Response {
		if isWrite(r) {
			once.Do(func() {
				if _, err := s.ledger.Put(r.Context(), s.prefix+"b", []byte("100"), client.PutOptions{}); err != nil {
					s.t.Error(err)
				}
			})
		}
		return nil
	}})
	s.write(transferRequest(s.prefix+"a", s.prefix+"b", 1))
	s.wantWrites("b=100", "a=-1", "b=101")
}

// checkResumedWatch cuts the first two connections of a watch in the middle of an entry, and writes
// the last entries only after that.
func (s *session) checkResumedWatch(g *gateway, _ sdkRequest) {
	first := s.write(s.list("bulk").with("count", 10)).Seqs[0]
	connections := 0
	g.use(roundTripFunc(func(r *http.Request) (*http.Response, error) {
		resp, err := http.DefaultTransport.RoundTrip(r)
		if err != nil || r.URL.Path != "/v1/watch" {
			return resp, err
		}
		if connections++; connections <= 2 {
			resp.Body = struct {
				io.Reader
				io.Closer
			}{io.MultiReader(io.LimitReader(resp.Body, 700), iotest.ErrReader(errLost)), resp.Body}
		} else if connections == 3 {
			_, err = s.ledger.Put(s.t.Context(), s.prefix+"live", nil, client.PutOptions{})
		}
		return resp, err
	}))
	watch := s.list("watch").with("from", first).with("count", 11)
	if got, a := s.read(watch); !slices.Equal(got, watch.correctResult(s.ledger.entries(s.t))) || len(got) != 11 {
		s.t.Errorf("%v: %v: %q", watch, a, got)
	}
}
