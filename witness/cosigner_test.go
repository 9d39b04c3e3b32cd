package witness

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/scribe-ledger/scribe/internal/server/httpserver/servertest"
	"github.com/scribe-ledger/scribe/sign"
)

// serve starts an HTTP server for a witness or a handler that wraps one.
func serve(t *testing.T, w http.Handler) *httptest.Server {
	s := httptest.NewServer(w)
	t.Cleanup(s.Close)
	return s
}

type testCosigner struct {
	*Cosigner
	log *log
	out strings.Builder
	err error // result of the last round
}

func newTestCosigner(t *testing.T, l *log, o Options) *testCosigner {
	b := &testCosigner{log: l}
	o.Proof = l.proof
	o.Logger = slog.New(slog.NewTextHandler(&b.out, nil))
	b.Cosigner = New(o)
	t.Cleanup(b.Close)
	return b
}

// cosign requests cosignatures for a checkpoint and returns how many witnesses signed.
func (b *testCosigner) cosign(t *testing.T, size uint64) (signed int, enough bool) {
	t.Helper()
	c := b.log.signed(t, size)
	note, enough, err := b.Cosign(t.Context(), c)
	if enough != (err == nil) {
		t.Fatalf("enough %v, and %v", enough, err)
	}
	b.err, c.Note = err, note
	have, err := b.o.Policy.Signers(&c)
	if err != nil {
		t.Fatal(err)
	}
	return have.Len(), enough
}

// TestCosignOverHTTP uses well-behaved witnesses, one that stalls, one that sends an endless
// response and one that redirects to another host.
func TestCosignOverHTTP(t *testing.T) {
	l := newLog(t, 0)
	good1, good2, slow, loud, moved := newFakeWitness(l, "w/1"), newFakeWitness(l, "w/2"), newFakeWitness(l, "w/3"), newFakeWitness(l, "w/4"), newFakeWitness(l, "w/5")
	var elsewhere atomic.Int64
	trap := serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { elsewhere.Add(1) }))
	free := make(chan struct{})
	t.Cleanup(func() { close(free) })
	urls := []string{
		serve(t, good1).URL,
		serve(t, http.StripPrefix("/below", good2)).URL + "/below/",
		serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			select {
			case <-free:
			case <-r.Context().Done():
			}
		})).URL,
		serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			request, _ := io.ReadAll(r.Body)
			_, _, line := loud.add(string(request))
			for _, err := io.WriteString(w, line); err == nil; {
				_, err = io.WriteString(w, line)
			}
		})).URL,
		serve(t, http.RedirectHandler(trap.URL+"/add-checkpoint", http.StatusTemporaryRedirect)).URL,
	}
	reg := prometheus.NewPedanticRegistry()
	b := newTestCosigner(t, l, Options{Policy: policyOf(t, 2, func(i int) string { return urls[i] }, good1, good2, slow, loud, moved), Required: true,
		Registerer: reg})
	for _, size := range []uint64{1, 7, 300} {
		if signed, enough := b.cosign(t, size); signed != 2 || !enough {
			t.Fatalf("%d entries: %d have signed, enough %v\n%s", size, signed, enough, b.out.String())
		}
	}
	if elsewhere.Load() != 0 {
		t.Error("a witness sent the node to another host")
	}
	status := b.Status()
	if status[0].Entries != 300 || status[0].Signed.IsZero() || status[3].Trouble != Wrong || status[4].Trouble != Wrong ||
		!strings.Contains(status[4].Problem, "redirects") {
		t.Errorf("%+v", status)
	}
	if err := testutil.GatherAndCompare(reg, strings.NewReader(`# HELP scribe_witness_cosigned_entries Entries of the newest checkpoint that the witness has cosigned, as far as this node knows.
# TYPE scribe_witness_cosigned_entries gauge
scribe_witness_cosigned_entries{witness="w1"} 300
scribe_witness_cosigned_entries{witness="w2"} 300
scribe_witness_cosigned_entries{witness="w3"} 0
scribe_witness_cosigned_entries{witness="w4"} 0
scribe_witness_cosigned_entries{witness="w5"} 0
`), "scribe_witness_cosigned_entries"); err != nil {
		t.Error(err)
	}
}

// The wait for an unresponsive witness is bounded. The result then depends on Options.Required.
func TestWitnessThatStalls(t *testing.T) {
	l := newLog(t, 0)
	for _, required := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			quick, slow := newFakeWitness(l, "w/1"), newFakeWitness(l, "w/2")
			var stalls atomic.Bool
			stalls.Store(true)
			urls := []string{"http://127.0.0.1", "http://127.0.0.2"}
			hosts := http.NewServeMux()
			hosts.Handle("127.0.0.1/", quick)
			hosts.HandleFunc("127.0.0.2/", func(rw http.ResponseWriter, r *http.Request) {
				if stalls.Load() {
					_, _ = io.Copy(io.Discard, r.Body)
					<-r.Context().Done()
					return
				}
				slow.ServeHTTP(rw, r)
			})
			b := newTestCosigner(t, l, Options{Policy: policyOf(t, 2, func(i int) string { return urls[i] }, quick, slow), Required: required,
				Timeout: 300 * time.Millisecond, Transport: servertest.NewTransport(t, hosts)})
			if signed, enough := b.cosign(t, 3); signed != 1 || enough == required {
				t.Errorf("required %v: %d have signed, enough %v", required, signed, enough)
			}
			if want := "g has 1 of 2; w2: the request timed out"; required && b.err.Error() != want {
				t.Errorf("%q, want %q", b.err, want)
			}
			stalls.Store(false)
			// until the backoff expires
			for signed, enough := 0, false; signed < 2 || !enough; time.Sleep(10 * time.Millisecond) {
				signed, enough = b.cosign(t, 3)
			}
		})
	}
}

// Shutting down is not blamed on the witness and leaks nothing.
func TestCloseEndsRequests(t *testing.T) {
	l := newLog(t, 0)
	w := newFakeWitness(l, "w/1")
	asked := make(chan struct{}, 1)
	url := serve(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		asked <- struct{}{}
		<-r.Context().Done()
	})).URL
	b := newTestCosigner(t, l, Options{Policy: policyOf(t, 1, func(int) string { return url }, w), Timeout: time.Minute})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() {
		_, _, err := b.Cosign(ctx, l.signed(t, 3))
		done <- err
	}()
	<-asked
	cancel()
	if err := <-done; err == nil {
		t.Error("a round that was given up has a result")
	}
	b.Close()
	if s := b.Status()[0]; s.Problem != "" || b.out.Len() != 0 {
		t.Errorf("%+v\n%s", s, b.out.String())
	}
}

// No checkpoint satisfies a policy that lists a different key from the ledger's.
func TestPolicyOfAnotherKey(t *testing.T) {
	l, w := newLog(t, 0), newFakeWitness(newLog(t, 0), "w/1")
	other, err := sign.NewKey(origin, strings.NewReader(strings.Repeat("x", 32)))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		key      *sign.Key
		required bool
		enough   bool
		problem  string
	}{
		{l.key, true, true, ""},
		{other, false, true, "line 2: the ledger signs with a different key"},
		{other, true, false, "line 2: the ledger signs with a different key"},
	} {
		p, err := ParsePolicy([]byte("# a comment\nlog " + c.key.Verifier() + "\nwitness w1 " + w.verifier() + " " + serve(t, w).URL + "\nquorum w1\n"))
		if err != nil {
			t.Fatal(err)
		}
		b := newTestCosigner(t, l, Options{Policy: p, Required: c.required})
		if signed, enough := b.cosign(t, 3); signed != 1 || enough != c.enough {
			t.Errorf("%d have signed, enough %v: %v", signed, enough, b.err)
		}
		if got := b.Problem(); (got == "") != (c.problem == "") || !strings.Contains(got, c.problem) || !strings.Contains(b.out.String(), c.problem) {
			t.Errorf("%q, want %q; the log has\n%s", got, c.problem, b.out.String())
		}
	}
}

// A follower learns the cosigners from the published checkpoint and forgets its own stale faults.
func TestStatusOfAFollower(t *testing.T) {
	l, w1, w2 := newLog(t, 0), newFakeWitness(newLog(t, 0), "w/1"), newFakeWitness(newLog(t, 0), "w/2")
	c := l.signed(t, 9)
	text, _ := c.Text()
	c.Note += w2.cosign(text, 1)
	b := newTestCosigner(t, l, Options{Policy: policyOf(t, 1, func(int) string { return "http://127.0.0.1:1" }, w1, w2),
		Published: func() sign.Signed { return c }})
	if s := b.Status(); s[0].Entries != 0 || s[1].Entries != 9 {
		t.Errorf("%+v", s)
	}
	s := &b.scheduler.states[0]
	s.trouble, s.detail, s.lastContact = Forked, "it has other entries", time.Now()
	if p := b.Problem(); p != "witness w1 does not agree with this ledger: it has other entries" {
		t.Errorf("%q", p)
	}
	s.lastContact = time.Now().Add(-staleAfter)
	if p := b.Problem(); p != "" {
		t.Errorf("%q, long after", p)
	}
	for i, want := range []string{"", "too few witnesses are cosigning to satisfy the witness policy; w1: it is down"} {
		s := &b.scheduler.states[i]
		s.trouble, s.detail, s.lastContact = Silent, "it is down", time.Now()
		if p := b.Problem(); p != want {
			t.Errorf("%q, with %d of 2 witnesses down", p, i+1)
		}
	}
}
