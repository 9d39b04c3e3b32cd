package main

import (
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
)

func otherKey(t *testing.T, origin string) *sign.Key {
	k, err := sign.NewKey(origin, strings.NewReader(strings.Repeat("another", 9)))
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// expect runs a command and checks its exit status and standard error, which must be empty if want
// is.
func (c *testCLI) expect(code int, want string, args ...string) (stdout string) {
	c.t.Helper()
	c.warns = true
	got, stdout, stderr := c.run(args...)
	if got != code || !strings.Contains(stderr, want) || want == "" && stderr != "" {
		c.t.Errorf("%v: exit %d with %q, want %d with %q", args, got, stderr, code, want)
	}
	return stdout
}

// intercept routes the CLI through a server that rejects requests for one path with status.
func (c *testCLI) intercept(l *ledgerServer, path string, status int, code string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != path {
			l.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(status)
		json.NewEncoder(w).Encode(map[string]string{"code": code})
	}))
	c.t.Cleanup(server.Close)
	c.env[endpointEnv] = server.URL
}

func TestVerifyRemembersLedgers(t *testing.T) {
	l, c, _ := newSignedCLI(t)
	key, address := l.key.Verifier(), c.env[endpointEnv]
	if out := c.mustRun("verify", "a"); !strings.Contains(out, "server's own root") || !strings.Contains(out, "is remembered in") {
		t.Error(out)
	}
	l.size++
	if out := c.mustRun("verify", "a"); !strings.Contains(out, "\nverified: ") {
		t.Error(out)
	}
	if out := c.mustRun("trust"); !strings.Contains(out, key) || !strings.Contains(out, "6 entries") || !strings.Contains(out, address) {
		t.Error(out)
	}

	l.salt = "rewritten"
	c.expect(exitFailure, "scribe trust forget", "verify", "a")
	c.expect(exitCorrupt, "not the one seen before", "verify", "a", "--verifier-key", key)
	c.expect(exitCorrupt, "not the one seen before", "get", "a", "--seq", "0", "--verifier-key", key)
	c.intercept(l, "/checkpoint/key", http.StatusNotFound, "no_route") // also a new address
	c.expect(exitFailure, "did not present its key", "verify", "a")
	c.expect(exitCorrupt, "not the one seen before", "verify", "a", "--verifier-key", key)

	c.env[endpointEnv] = address
	c.expect(exitUsage, "either", "trust", "forget")
	c.expect(exitFailure, "no ledger is known", "trust", "forget", "other")
	c.expect(exitOK, "", "trust", "forget", address)
	if out := c.mustRun("trust", "show", "--json"); out != "" {
		t.Error(out)
	}
	c.expect(exitOK, "", "verify", "a")
}

func TestDifferentLedgerAtKnownAddress(t *testing.T) {
	for _, origin := range []string{"ledger.test", "other.test"} {
		l, c, file := newSignedCLI(t)
		first := l.key
		c.mustRun("verify", "a")
		c.mustRun("verify", "a", "--state", file("state"))
		l.key, l.salt = otherKey(t, origin), "fresh"
		c.expect(exitCorrupt, "not by a trusted key", "verify", "a", "--verifier-key", first.Verifier())
		c.expect(exitFailure, "not by a trusted key", "verify", "a", "--state", file("state"))
		for _, command := range []string{"verify a", "verify a", "verify absent", "verify --prefix a", "evidence --prefix a/ -o -",
			"statement a", "books --accounts a/ --records t/", "trust accept-loss"} {
			c.expect(exitFailure, "scribe trust forget "+c.env[endpointEnv], strings.Fields(command)...)
		}
		c.expect(exitOK, "", "verify", "a", "--verifier-key", l.key.Verifier())
		c.expect(exitOK, "", "verify", "a")
		l.key = first // The first ledger is still known.
		c.expect(exitFailure, "not the one seen before", "verify", "a")
		l.salt = ""
		c.expect(exitFailure, "scribe trust forget", "verify", "a")
		c.expect(exitOK, "", "trust", "forget", c.env[endpointEnv])
		c.expect(exitOK, "", "verify", "a")
		l.key = nil
		c.expect(exitFailure, "presents no key", "verify", "a")
	}
}

func TestDeletedStateFileIsForgotten(t *testing.T) {
	l, c, _ := newSignedCLI(t)
	c.mustRun("verify", "a")
	states, _ := filepath.Glob(filepath.Join(filepath.Dir(c.login), "ledgers", "*"+ledgerSuffix))
	if err := os.Remove(states[0]); err != nil {
		t.Fatal(err)
	}
	l.key, l.salt = otherKey(t, "other.test"), "fresh"
	c.expect(exitOK, "", "verify", "a")
}

func TestGeneratedOriginKeepsItsHistoryUnderAnyKey(t *testing.T) {
	l, c, _ := newSignedCLI(t)
	l.key = otherKey(t, "scribe/52c4caef")
	c.mustRun("verify", "a")
	var err error
	if l.key, err = sign.NewKey("scribe/52c4caef", rand.Reader); err != nil {
		t.Fatal(err)
	}
	l.salt = "rewritten"
	c.expect(exitFailure, "not the one seen before", "verify", "a")
	c.expect(exitCorrupt, "not the one seen before", "verify", "a", "--verifier-key", l.key.Verifier())
}

func TestRestoredLedgerAtKnownAddress(t *testing.T) {
	l, c, file := newSignedCLI(t)
	c.mustRun("verify", "a")
	c.mustRun("verify", "a", "--state", file("state"))
	l.key, l.size = otherKey(t, "ledger.test/1f3a99c0"), 4
	c.expect(exitFailure, "pinned entries are missing", "verify", "a")
	l.size = 6
	c.expect(exitOK, "warning", "verify", "a")
	c.expect(exitOK, "", "verify", "a", "--state", file("state"), "--verifier-key", l.key.Verifier())
	c.expect(exitOK, "", "verify", "a", "--state", file("state"))
}

func TestUnusableHomeIsAWarning(t *testing.T) {
	l, c, file := newSignedCLI(t)
	c.mustRun("verify", "a")
	states, _ := filepath.Glob(filepath.Join(filepath.Dir(c.login), "ledgers", "*"+ledgerSuffix))
	// Permissions do not stop root, so block the write in another way.
	if err := os.MkdirAll(filepath.Join(states[0]+".tmp", "in the way"), 0o700); err != nil {
		t.Fatal(err)
	}
	l.size++
	if out := c.expect(exitOK, "warning: this checkpoint is not remembered", "verify", "a"); strings.Contains(out, "remembered") {
		t.Error(out)
	}
	l.salt = "rewritten"
	c.expect(exitFailure, "not the one seen before", "verify", "a")

	if err := os.Mkdir(file("home"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file("home/ledgers"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c.login = range []string{"", file("home/login.json")} {
		c.expect(exitOK, "warning: this checkpoint is not remembered", "verify", "a")
	}
}

func TestPolicyDoesNotReplaceKey(t *testing.T) {
	l, c := newAuditCLI(t)
	proof, other := filepath.Join(t.TempDir(), "proof"), otherKey(t, "other.test").Verifier()
	c.mustRun("verify", "a", "--verifier-key", l.key.Verifier(), "--save", proof)
	for _, command := range [][]string{{"verify", "a"}, {"verify", "--proof", proof}, {"audit"}} {
		both := "log " + other + "\nlog " + l.key.Verifier()
		for _, tc := range [][2]string{{other, "log " + l.key.Verifier()}, {other, both}, {l.key.Verifier(), "log " + other}} {
			c.expect(exitCorrupt, "scribe: ", append(command, "--verifier-key", tc[0], "--policy", textFile(t, tc[1]+"\nquorum none\n"))...)
		}
	}
}

func TestVerifyAndAuditShareState(t *testing.T) {
	l, c := newAuditCLI(t)
	state := filepath.Join(t.TempDir(), "state")
	c.mustRun("verify", "a", "--state", state)
	c.mustRun("audit", "--state", state)
	l.size++
	c.mustRun("verify", "a", "--state", state)
	if out := c.mustRun("audit", "--state", state, "--json"); !strings.Contains(out, `"audited_before":5`) || strings.Contains(out, "shown_keys") {
		t.Error(out)
	}
	l.size++
	c.mustRun("verify", "a", "--state", state)
	l.salt = "rewritten"
	c.expect(exitCorrupt, "violation", "audit", "--state", state)
	if s, err := trust.Load(state); err != nil || s.Pin.Size != 7 {
		t.Errorf("%+v, %v", s, err)
	}
}

func TestWithheldValueIsNoFailedProof(t *testing.T) {
	l, c, _ := newSignedCLI(t)
	c.intercept(l, "/v1/kv/a", http.StatusForbidden, "forbidden")
	if out := c.expect(exitFailure, "--no-value", "verify", "a", "--verifier-key", l.key.Verifier()); strings.Contains(out, "FAIL") ||
		strings.Contains(out, "verified") {
		t.Error(out)
	}
	c.expect(exitOK, "", "verify", "a", "--verifier-key", l.key.Verifier(), "--no-value")
}

func TestVerifyWhileNoMemberCanSign(t *testing.T) {
	l, c, file := newSignedCLI(t)
	key := l.key.Verifier()
	c.mustRun("verify", "a")
	c.mustRun("verify", "a", "--state", file("state"))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/checkpoint/key" {
			w.Write([]byte(key))
			return
		}
		l.ServeHTTP(w, r)
	}))
	defer server.Close()
	c.env[endpointEnv], l.key, l.size = server.URL, nil, 6
	if out := c.expect(exitFailure, "server's own root", "verify", "a"); !strings.HasPrefix(out, "ok ") ||
		strings.Contains(out, "verified") || strings.Contains(out, "remembered") {
		t.Error(out)
	}
	c.expect(exitCorrupt, "unsigned", "verify", "a", "--verifier-key", key)
	c.expect(exitFailure, "unsigned", "verify", "a", "--state", file("state"))
	l.salt = "rewritten"
	c.expect(exitFailure, "not the one seen before", "verify", "a")
}

// TestVerifyWhileTheKeyIsUnavailable checks that a temporary error is not mistaken for a ledger
// without a signing key, or for a server that hides its key.
func TestVerifyWhileTheKeyIsUnavailable(t *testing.T) {
	l, c, _ := newSignedCLI(t)
	c.intercept(l, "/checkpoint/key", http.StatusServiceUnavailable, "no_signer")
	c.expect(exitFailure, "no_signer", "verify", "a")
	c.expect(exitOK, "", "verify", "a", "--verifier-key", l.key.Verifier())
	c.expect(exitOK, "", "verify", "a") // with the remembered key
	l.salt = "rewritten"
	c.expect(exitFailure, "not the one seen before", "verify", "a")
}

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
				if code, _, stderr := c.run("verify", "a", "--no-value", "--state", state, "--verifier-key", l.key.Verifier()); code != exitOK {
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
