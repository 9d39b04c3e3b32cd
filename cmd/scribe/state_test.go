package main

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/trust"
)

// newGrowingServer returns the URL of a server whose ledger gains an entry with each proof.
func newGrowingServer(t *testing.T, l *ledgerServer) string {
	var mu sync.Mutex
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if strings.HasPrefix(r.URL.Path, "/verify/") {
			l.size++
		}
		l.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestConcurrentCommandsShareState(t *testing.T) {
	l, c, file := newSignedCLI(t)
	c.env[endpointEnv] = newGrowingServer(t, l)
	state := file("state")
	for range 3 {
		var all sync.WaitGroup
		for range 12 {
			all.Go(func() {
				if code, _, stderr := c.run("verify", "a", "--no-value", "--state", state, "--key", l.key.Verifier()); code != exitOK {
					t.Errorf("exit %d, %s", code, stderr)
				}
			})
		}
		all.Wait()
		if got, err := trust.Load(state); err != nil || got.Pin.Note != l.checkpoint() {
			t.Fatalf("%q, %v, want %q", got.Pin.Note, err, l.checkpoint())
		}
	}
}

// TestConcurrentAuditsShareState checks that, among concurrent audits, one reads the new entries
// and the others resume from its state.
func TestConcurrentAuditsShareState(t *testing.T) {
	_, c := newAuditCLI(t)
	state := filepath.Join(t.TempDir(), "state")
	outs := make([]string, 12)
	var all sync.WaitGroup
	for i := range outs {
		all.Go(func() {
			code, out, stderr := c.run("audit", "--state", state, "--json")
			if outs[i] = out; code != exitOK {
				t.Errorf("exit %d, %s", code, stderr)
			}
		})
	}
	all.Wait()
	if n := strings.Count(strings.Join(outs, ""), `"audited_before":5`); n != len(outs)-1 {
		t.Errorf("%d audits resumed from another's state: %s", n, outs)
	}
}
