//go:build sdk

package sdk

import (
	"encoding/base64"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A recovery takes clients through the loss of a ledger's newest entries. Each client has two trust
// files: "early" from before those entries, and "late" from after them.
type recovery struct {
	driverGroup
	dir string
}

// open opens a client with one of its trust files.
func (r recovery) open(d *driver, file, verifier string, endpoints ...string) {
	d.t.Helper()
	d.open(sdkRequest{"verify": []string{verifier}, "state_file": filepath.Join(r.dir, d.name+"."+file)}, endpoints...)
}

// pin writes a version of k, which each client verifies with that trust file.
func (r recovery) pin(node *e2e.Process, file, verifier string) {
	node.Put("k", file)
	entries := newLedgerReader(r.t, client.Options{}, node.URL("")).entries(r.t)
	r.run(file, func(_ *testing.T, d *driver) {
		r.open(d, file, verifier, node.URL(""))
		d.wantRead(entries, keyRequest("get", "k"))
	})
}

// checkContinues checks that a client can use the recovered ledger.
func checkContinues(t *testing.T, d *driver, node *e2e.Process) {
	s := newSession(t, d, node, newLedgerReader(t, client.Options{}, node.URL("")))
	s.write(s.put("a", "1").with("prove", true))
	s.check(keyRequest("get", "k"), keyRequest("history", "k"), s.list("range"), s.list("watch").with("count", 1))
	s.wantWrites("a=1")
}

// sdkFailover cuts off the leader's region, which acknowledges one more write, and fails over.
func sdkFailover(t *testing.T) {
	file, key := e2e.Keygen(t, "example.com/ledger")
	w := e2e.FormMultiRegion(t, []string{"SCRIBE_SIGNING_KEY_FILE=" + file}, e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 1})
	eu, us, r, get := w.Nodes[0], w.Nodes[1], recovery{newDriverGroup(t), t.TempDir()}, keyRequest("get", "k")
	r.pin(eu.Process, "early", key)
	w.AwaitAgreement(w.Nodes...)
	entries := newLedgerReader(t, client.Options{}, eu.URL("")).entries(t)
	us.AwaitSignedTime(key)
	running, g := newDriverGroup(t), startGateway(t, eu.Process)
	running.run("replica", func(_ *testing.T, d *driver) {
		d.open(sdkRequest{"verify": []string{key}}, us.URL(""))
		d.wantRead(entries, get.with("stale", true).with("max_staleness_ms", 60_000))
		d.open(sdkRequest{"verify": []string{key}}, g.url, us.URL(""))
		d.wantRead(entries, get)
	})
	w.AwaitAgreement(w.Nodes...)
	w.SetLinksOf("eu", e2e.Condition{Cut: true})
	r.pin(eu.Process, "late", key)
	e2e.AwaitNoLeader(us)
	us.CLI(0, "region", "failover", "--yes")
	w.AwaitReady(us)
	us.AwaitSigned()

	g.use(roundTripFunc(func(*http.Request) (*http.Response, error) { return nil, errLost }))
	running.run("running", func(t *testing.T, d *driver) { checkContinues(t, d, us.Process) })
	r.run("restarted", func(t *testing.T, d *driver) {
		r.open(d, "early", key, us.URL(""))
		checkContinues(t, d, us.Process)
		r.open(d, "early", key, eu.URL(""))
		d.wantError(get, "verification")
	})
	r.run("lost-entry", func(_ *testing.T, d *driver) {
		r.open(d, "late", key, us.URL(""))
		d.wantError(get, "verification inconclusive")
	})

	// The former leader is reachable again, and does not know of the failover.
	g.use(http.DefaultTransport)
	us.Kill()
	running.run("former-leader", func(t *testing.T, d *driver) {
		s := newSession(t, d, eu.Process, newLedgerReader(t, client.Options{}, eu.URL("")))
		s.wantError(s.put("a", "1"), "unavailable outcome_unknown")
		s.wantWrites()
	})
}

// sdkRestore restores a backup that lacks the last write. The ledger then has a new signing key.
func sdkRestore(t *testing.T) {
	node, r, get := e2e.Start(t, e2e.Options{}), recovery{newDriverGroup(t), t.TempDir()}, keyRequest("get", "k")
	oldKey, backup, data := node.VerifierKey(), filepath.Join(r.dir, "backup"), filepath.Join(r.dir, "data")
	r.pin(node, "early", oldKey)
	pay := func(t *testing.T, d *driver) {
		newSession(t, d, node, nil).wantBalances(keyRequest("add", d.name).with("amount", "5").with("idempotency_key", d.name), "5")
	}
	r.run("payment", pay)
	node.CLI(0, "backup", backup)
	r.pin(node, "late", oldKey)
	node.Kill()
	node.CLI(0, "restore", backup, data)
	node = e2e.Start(t, e2e.Options{Dir: data})
	node.Put("k", "restored")
	newKey := node.VerifierKeys()[0]

	r.run("old-key", func(_ *testing.T, d *driver) {
		r.open(d, "early", oldKey, node.URL(""))
		d.wantError(get, "verification inconclusive")
	})
	r.run("new-key", func(t *testing.T, d *driver) {
		r.open(d, "early", newKey, node.URL(""))
		checkContinues(t, d, node)
	})
	r.run("retried-payment", pay)
	r.run("lost-entry", func(_ *testing.T, d *driver) {
		r.open(d, "late", newKey, node.URL(""))
		d.wantError(get, "verification inconclusive")
	})
}

// sdkIdleWatch restores the ledger under a watch that began at its end, and has delivered nothing yet. A
// proxy then drops the watch's cursor.
func sdkIdleWatch(t *testing.T) {
	forEachLanguage(t, func(t *testing.T, d *driver) {
		if a := watchAcrossRestore(t, d, 0); a.Kind != "" || !strings.Contains(string(a.OK), base64.StdEncoding.EncodeToString([]byte("p/first"))) {
			t.Errorf("after a restore that has lost nothing: %v", a)
		}
		if a := watchAcrossRestore(t, d, 5); a.Code != string(client.CodeHistoryChanged) {
			t.Errorf("after a restore that has lost the watch's start: %v", a)
		}
	})
}

// watchAcrossRestore returns the first event of that watch. The restore loses some entries.
func watchAcrossRestore(t *testing.T, d *driver, lostEntries int) sdkAnswer {
	dir, node := t.TempDir(), e2e.Start(t, e2e.Options{})
	backup, data, keyFile, stateFile := filepath.Join(dir, "backup"), filepath.Join(dir, "data"), filepath.Join(dir, "key"), filepath.Join(dir, "trust")
	saveKey := func() { testkit.NoError(t, os.WriteFile(keyFile, []byte(node.VerifierKeys()[0]), 0o600)) }
	putOthers := func(count int) {
		for range count {
			node.Put("other", "1")
		}
	}
	putOthers(1)
	node.AwaitSigned()
	saveKey()
	node.CLI(0, "backup", backup)
	putOthers(lostEntries)

	g, hasBegun, isRestored := startGateway(t, node), make(chan struct{}), make(chan struct{})
	watches := 0
	g.use(roundTripFunc(func(r *http.Request) (*http.Response, error) {
		if r.URL.Path == "/v1/watch" {
			watches++
		}
		if watches > 1 {
			<-isRestored
			query := r.URL.Query()
			query.Del("cursor")
			r.URL.Host, r.URL.RawQuery = node.Addr, query.Encode()
		}
		response, err := http.DefaultTransport.RoundTrip(r)
		if err == nil && watches == 1 && r.URL.Path == "/v1/watch" {
			response.Body.Close()
			response.Body = http.NoBody // The connection breaks after the headers.
			close(hasBegun)
		}
		return response, err
	}))
	d.open(sdkRequest{"verify_file": keyFile, "state_file": stateFile}, g.url)
	answer := make(chan sdkAnswer, 1)
	go func() { answer <- d.call(sdkRequest{"op": "watch", "prefix": []byte("p/"), "count": 1}) }()
	select {
	case <-hasBegun:
	case a := <-answer:
		return a
	}

	node.Kill()
	node.CLI(0, "restore", backup, data)
	node = e2e.Start(t, e2e.Options{Dir: data})
	node.Put("p/first", "1")
	putOthers(lostEntries + 1)
	node.Put("p/second", "1")
	node.AwaitSigned()
	saveKey()
	node.CLI(0, "trust", "accept-loss", "--verifier-key", keyFile, "--state", stateFile)
	close(isRestored)
	return <-answer
}
