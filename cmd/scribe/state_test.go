package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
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
		if got, err := os.ReadFile(state); err != nil || string(got) != l.checkpoint() {
			t.Fatalf("%q, %v, want %q", got, err, l.checkpoint())
		}
	}
}

// TestNewerStateIsKept covers another command writing to the state file after this one has read it.
func TestNewerStateIsKept(t *testing.T) {
	ctx := context.Background()
	l, _ := newTestCLI(t)
	c, err := client.New([]string{newGrowingServer(t, l)}, client.Options{Rounds: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer c.CloseIdleConnections()
	state := filepath.Join(t.TempDir(), "state")
	write := func() string {
		if err := os.WriteFile(state, []byte(l.checkpoint()), 0o600); err != nil {
			t.Fatal(err)
		}
		return l.checkpoint()
	}
	verify := func() {
		if _, err := c.Verify(ctx, "a", client.VerifyOptions{NoValue: true}); err != nil {
			t.Fatal(err)
		}
	}
	verify()
	l.size = 9
	newer := write()
	if err := saveState(ctx, vfs.NewOS(), state, c, tlog.Checkpoint{}); err != nil {
		t.Fatal(err)
	}
	if got, _ := os.ReadFile(state); string(got) != newer || c.Pin().Size != 9 {
		t.Errorf("%q, pinned %+v", got, c.Pin())
	}

	// An older checkpoint is replaced. One from a different history is a fork, and changes nothing.
	known := c.Pin()
	verify()
	l.size = 7
	write()
	l.size = 10
	if err := saveState(ctx, vfs.NewOS(), state, c, known); err != nil {
		t.Fatal(err)
	}
	if got, _ := os.ReadFile(state); string(got) != l.checkpoint() {
		t.Errorf("%q", got)
	}
	known = c.Pin()
	verify()
	l.salt = "!"
	other := write()
	l.salt = ""
	if err := saveState(ctx, vfs.NewOS(), state, c, known); !client.Refused(err) {
		t.Errorf("two histories: %v", err)
	}
	if got, _ := os.ReadFile(state); string(got) != other {
		t.Errorf("%q", got)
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
