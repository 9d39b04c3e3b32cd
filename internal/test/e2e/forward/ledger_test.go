package forward

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func (l *ledger) restartNode() {
	l.node = e2e.Launch(l.T, l.options)
	l.Nodes[0] = l.node
	l.Use(l.Secret("alice"))
	l.node.AwaitReady()
}

// restore replaces the stopped node with one that has a backup's entries, at the same address.
func (l *ledger) restore(backup string) {
	l.options.Dir = filepath.Join(l.T.TempDir(), "restored")
	code, _, stderr := e2e.Run(l.T, l.options.Env, "scribe", "restore", backup, l.options.Dir)
	if code != 0 {
		l.T.Fatal(stderr)
	}

	l.restartNode()
	l.MustRun("disaster", "done", "access")
	l.node.AwaitSigned()
}

func TestLedgerOutageOnlyDelays(t *testing.T) {
	t.Parallel()
	l, r := startLedger(t), startReceiver(t)
	l.put(1, "acme/1")
	l.node.Stop()

	forwarder := l.startForwarder(r)
	awaitMetric(t, forwarder, `scribe_forward_failures_total{cause="ledger"}`, isPositive)
	l.restartNode()
	r.wantKeys("acme/1")

	l.node.Kill()
	l.restartNode()
	l.put(1, "acme/2")
	r.wantKeys("acme/1", "acme/2")
}

func TestRevokedKeyStopsForwarder(t *testing.T) {
	t.Parallel()
	l, r := startLedger(t), startReceiver(t)
	l.put(1, "acme/1")
	forwarder := l.startForwarder(r)
	r.wantKeys("acme/1")

	l.MustRun("key", "revoke", "siem")
	wantExit(t, forwarder, 1, "provide a valid access key")
}

func TestReplacedKeyMustSelectTheSameKeys(t *testing.T) {
	t.Parallel()
	l, r := startLedger(t), startReceiver(t)
	keyFile := l.File("current")
	writeFile(t, keyFile, l.Secret("siem"))
	forwarder := l.startForwarder(r, "--access-key-file", keyFile)
	l.put(1, "acme/eu/1")
	r.wantKeys("acme/eu/1")

	// The revocation makes the forwarder reread the file.
	writeFile(t, keyFile, l.Add("same", "--role", "reader", "--prefix", "acme/"))
	l.MustRun("key", "revoke", "siem")
	l.put(1, "acme/us/2")
	r.wantKeys("acme/eu/1", "acme/us/2")

	writeFile(t, keyFile, l.Add("narrow", "--role", "reader", "--prefix", "acme/eu/"))
	l.MustRun("key", "revoke", "same")
	l.put(1, "acme/us/3", "acme/eu/4")
	wantExit(t, forwarder, 1, `select the keys under "acme/eu/"`)

	l.startForwarder(r, "--access-key-file", l.File("alice"))
	r.wantKeys("acme/eu/1", "acme/us/2", "acme/us/3", "acme/eu/4")
}

func TestRedefinedKeyIsCheckedOnNewConnection(t *testing.T) {
	t.Parallel()
	l, r := startLedger(t), startReceiver(t)

	var isDown atomic.Bool
	proxy := testkit.NewProxy(&url.URL{Scheme: "http", Host: l.node.Addr})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if isDown.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		proxy.ServeHTTP(w, request)
	}))
	t.Cleanup(server.Close)

	// The forwarder sees neither the revocation nor a change of its key file.
	redefine := func(prefixes ...string) {
		isDown.Store(true)
		defer isDown.Store(false)
		server.CloseClientConnections()

		l.MustRun("key", "revoke", "siem")
		key := client.AccessKey{Name: "siem", Role: "reader", Prefixes: prefixes}
		_, err := l.admin.AddKey(t.Context(), client.NewAccessKey{AccessKey: key, Secret: l.Secret("siem")})
		testkit.NoError(t, err)
	}

	forwarder := l.startForwarder(r, "--endpoint", server.URL)
	l.put(1, "acme/eu/1")
	r.wantKeys("acme/eu/1")

	redefine("acme/", "other/")
	l.put(1, "acme/us/2")
	r.wantKeys("acme/eu/1", "acme/us/2")

	redefine("acme/eu/")
	l.put(1, "acme/us/3", "acme/eu/4")
	wantExit(t, forwarder, 1, `select the keys under "acme/eu/"`)

	l.startForwarder(r, "--access-key-file", l.File("alice"))
	r.wantKeys("acme/eu/1", "acme/us/2", "acme/us/3", "acme/eu/4")
}

func TestVerifierKeyIsRequired(t *testing.T) {
	t.Parallel()
	command := "forward --to http://127.0.0.1:1 --endpoint 127.0.0.1:1 --position " + filepath.Join(t.TempDir(), "position")
	e2e.WantOutput(t, nil, 2, command, "forward requires --verifier-key")
}

// A forgingReader replaces a value with another of the same length. The value arrives in one read.
type forgingReader struct{ io.ReadCloser }

func (r forgingReader) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	copy(p, bytes.ReplaceAll(p[:n], []byte("genuine"), []byte("altered")))
	return n, err
}

func TestAlteredEntryIsNotSent(t *testing.T) {
	t.Parallel()
	l := startLedger(t)
	l.put(1, "acme/1")
	l.MustRun("put", "acme/2", "genuine")

	proxy := testkit.NewProxy(&url.URL{Scheme: "http", Host: l.node.Addr})
	proxy.ModifyResponse = func(response *http.Response) error {
		response.Body = forgingReader{response.Body}
		return nil
	}
	server := httptest.NewServer(proxy)
	defer server.Close()

	for _, key := range []string{"siem", "alice"} {
		r := startReceiver(t)
		flags := []string{"--endpoint", server.URL, "--access-key-file", l.File(key), "--position", l.position + key}

		// A receiver that is down does not hide the failed proof.
		r.setResponder(respondWith(http.StatusServiceUnavailable))
		wantExit(t, l.startForwarder(r, flags...), 5, "invalid proof")

		r.setResponder(nil)
		wantExit(t, l.startForwarder(r, flags...), 5, "invalid proof")
		r.wantKeys("acme/1")
	}
}

func TestRestoreThatLosesForwardedEntries(t *testing.T) {
	t.Parallel()
	l, r := startLedger(t), startReceiver(t)
	backup := filepath.Join(t.TempDir(), "backup")
	l.put(1, "acme/kept")
	l.MustRun("backup", backup)
	l.put(1, "acme/lost")

	running := l.startForwarder(r, "--detailed-exit-codes")
	r.wantKeys("acme/kept", "acme/lost")
	l.node.Kill()
	l.restore(backup)
	l.put(1, numberedKeys("acme/new", 3)...)

	// The loss is reported both with the former verifier key and with the new one.
	const message = "a restore or failover has lost entries that were forwarded"
	wantExit(t, running, 10, message)
	l.saveVerifier()
	wantExit(t, l.startForwarder(r), 1, message)

	// The documented remedy finds the last line that the ledger still has.
	ids := fieldOf(r.received(), "id")
	if _, err := l.Scribe("entries", "--limit", "1", "--after", ids[1]); err == nil {
		t.Error("scribe entries accepts the lost position")
	}
	l.MustRun("entries", "--limit", "1", "--after", ids[0])
	testkit.NoError(t, os.Remove(l.position))
	l.startForwarder(r, "--after", ids[0])
	r.wantKeys("acme/kept", "acme/lost", "acme/new0", "acme/new1", "acme/new2")
}

func TestRestoreThatLosesOnlyUnsentEntries(t *testing.T) {
	t.Parallel()
	l, r := startLedger(t), startReceiver(t)
	backup := filepath.Join(t.TempDir(), "backup")
	l.put(1, "acme/kept")
	l.MustRun("backup", backup)

	forwarder := l.startForwarder(r)
	r.wantKeys("acme/kept")
	r.setResponder(respondWith(http.StatusServiceUnavailable))
	l.put(1, "acme/lost")
	forwarder.AwaitLine("the receiver is unavailable")

	l.node.Kill()
	l.restore(backup)
	forwarder.AwaitLine("checking the saved position")
	l.saveVerifier()
	r.setResponder(nil)
	l.put(1, "acme/new")

	// The forwarder may have met the new key before it was in the file. A supervisor would restart it.
	forwarder.Kill()
	l.startForwarder(r)
	r.wantKeys("acme/kept", "acme/new")
}
