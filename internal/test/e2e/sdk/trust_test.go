//go:build sdk

package sdk

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// sdkAccess uses a protected ledger over TLS, with each kind of access key.
func sdkAccess(t *testing.T) {
	ca, otherCA := e2e.NewCA(t), e2e.NewCA(t)
	e2e.IssueCert(t, ca, "node", "node", "127.0.0.1")
	node := e2e.StartTLS(t, e2e.TLSOptions(ca, "node"))
	url, secrets := "https://"+node.Addr, map[string]string{"unknown": client.DrawSecret()}
	var ledger *ledgerReader
	for _, key := range []client.AccessKey{{Name: "admin", Role: "admin"}, {Name: "writer", Role: "writer"}, {Name: "reader", Role: "reader"},
		{Name: "limited", Role: "writer", Prefixes: []string{"own/"}},
		{Name: "neighbors", Role: "writer", Prefixes: []string{"own/"}, NeighborProofs: true}} {
		ledger = newLedgerReader(t, client.Options{Key: secrets["admin"], HTTPClient: e2e.ClientTrusting(t, ca, true)}, url)
		secrets[key.Name] = ledger.addKey(t, key)
	}
	verifiers, err := ledger.FetchVerifiers(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	forEachLanguage(t, func(t *testing.T, d *driver) {
		options := sdkRequest{"ca_file": filepath.Join(ca, "ca.pem"), "verify": verifiers, "attempts": 1}
		use := func(name string) { d.open(options.with("access_key", secrets[name]), url) }
		own, other := "own/"+d.name+"/", "other/"+d.name+"/"
		get, absent, keys := keyRequest("get", own+"k"), keyRequest("get", own+"absent"), prefixRequest("range", own)
		history, watch := keyRequest("history", own+"k"), prefixRequest("watch", own).with("count", 1)

		use("writer")
		d.write(putRequest(own+"k", "1").with("prove", true))
		d.write(transferRequest(other+"a", other+"b", 1))
		bulk := prefixRequest("bulk", other+"bulk/").with("count", 3)
		ledger.wantBulk(t, bulk, d.write(bulk))

		use("reader")
		d.wantRead(ledger.entries(t), get, absent, keys, history, watch)
		for _, r := range []sdkRequest{putRequest(own+"k", "no"), keyRequest("delete", own+"k"), batchRequest(putRequest(own+"k", "no")), bulk} {
			d.wantError(r, "forbidden")
		}

		use("limited")
		d.write(putRequest(own+"k", "2"))
		d.wantError(putRequest(own+"k", "no").with("if_absent", true), "condition_failed")
		d.wantRead(ledger.entries(t), get, history)
		d.wantError(putRequest(other+"a", "no"), "forbidden")
		d.wantError(keyRequest("get", other+"a"), "forbidden")
		d.wantRead(ledger.entries(t), absent, keys, watch, prefixRequest("entries", own))

		use("neighbors")
		d.write(putRequest(own+"k", "3"))
		d.wantRead(ledger.entries(t), get, absent, keys, history)

		d.open(sdkRequest{"ca_file": options["ca_file"], "access_key": secrets["limited"]}, url)
		d.wantRead(ledger.entries(t), get, absent, keys, watch)

		use("unknown")
		for _, r := range []sdkRequest{get, keys, watch, putRequest(own+"k", "no")} {
			if a := d.wantError(r, "unauthenticated"); strings.Contains(a.Message, secrets["unknown"]) {
				t.Errorf("%v: the error contains the access key", r)
			}
		}
		d.open(options, url)
		d.wantError(get, "unauthenticated")

		// Without a handshake, nothing was sent, so the outcome is known.
		d.open(options.with("ca_file", filepath.Join(otherCA, "ca.pem")).with("access_key", secrets["writer"]), url)
		d.wantError(putRequest(own+"k", "no"), "unavailable")
		ledger.wantWrites(t, own, "k=1", "k=2", "k=3")
	})
}

func (l *ledgerReader) rotate(t *testing.T, r client.SigningRotation) (verifier string) {
	t.Helper()
	key, err := l.RotateSigningKey(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return key.Key
}

// sdkRotation checks that a client follows the rotations that its key endorses, that it rejects a
// ledger with another key, and that max_age applies.
func sdkRotation(t *testing.T) {
	node := e2e.Start(t, e2e.Options{})
	ledger, key := newLedgerReader(t, client.Options{}, node.URL("")), node.VerifierKey()
	origin, _, _ := strings.Cut(key, "+")
	_, foreign := e2e.Keygen(t, origin)
	forEachLanguage(t, func(t *testing.T, d *driver) {
		s, first := newSession(t, d, node, ledger), sdkRequest{"verify": []string{key}}
		writeAndRead := func() {
			t.Helper()
			s.write(s.put("k", "v").with("prove", true))
			s.check(s.on("get", "k"), s.list("range"))
		}
		s.open(first, node.URL(""))
		writeAndRead()
		for _, overlap := range []time.Duration{time.Hour, 0} {
			ledger.rotate(t, client.SigningRotation{Overlap: overlap})
			writeAndRead()
		}
		s.open(first, node.URL(""))
		writeAndRead()

		s.open(sdkRequest{"verify": []string{foreign}}, node.URL(""))
		s.wantError(s.on("get", "k"), "verification")

		s.open(first.with("max_age_ms", 3_600_000), node.URL(""))
		writeAndRead()
		s.open(first.with("max_age_ms", 1), node.URL(""))
		e2e.Eventually(t, func() string {
			if a := s.call(s.on("get", "k")); a.Kind != "inconclusive" {
				return "a read beyond max_age: " + a.String()
			}
			return ""
		})
	})
}

// sdkTrustFile passes one trust file from each client to the next, and through scribe in between.
func sdkTrustFile(t *testing.T) {
	node := e2e.Start(t, e2e.Options{})
	ledger, given := newLedgerReader(t, client.Options{}, node.URL("")), node.VerifierKey()
	dir := t.TempDir()
	shared, keyFile := filepath.Join(dir, "ledger.trust"), filepath.Join(dir, "ledger.key")
	if err := os.WriteFile(keyFile, []byte(given), 0o600); err != nil {
		t.Fatal(err)
	}
	node.Put("k", "v")
	node.AwaitSigned()
	node.CLI(0, "audit", "--verifier-key", keyFile, "--state", shared)
	audit := loadTrust(t, shared).Audit
	forEachLanguage(t, func(t *testing.T, d *driver) {
		s, created := newSession(t, d, node, ledger), filepath.Join(t.TempDir(), "new.trust")
		current := ledger.rotate(t, client.SigningRotation{})
		for _, options := range []sdkRequest{
			{"state_file": created, "verify": []string{given}},
			{"state_file": shared, "verify": []string{given}},
			{"state_file": shared}, // The file has the keys.
		} {
			file := fieldOf[string](options, "state_file")
			s.open(options, node.URL(""))
			for round := range 2 {
				if round > 0 { // The client must merge what scribe has written.
					node.Put("k", "for scribe")
					node.CLI(0, "verify", "k", "--state", file)
				}
				seq := node.Put("k", t.Name()).Seq
				s.check(keyRequest("get", "k"))
				state := loadTrust(t, file)
				if state.Pin.Size <= seq || !slices.Equal(state.Keys.Given, []string{given}) || !slices.Equal(state.Keys.Valid(time.Now()), []string{current}) {
					t.Errorf("%v: after reading entry %d, the file has\n%s", options, seq, state.Encode())
				}
			}
		}
		var before, after any
		if json.Unmarshal(audit, &before) != nil || json.Unmarshal(loadTrust(t, shared).Audit, &after) != nil || !reflect.DeepEqual(before, after) {
			t.Errorf("the audit's progress changed from %v to %v", before, after)
		}

		s.checkWaitsForLock(shared)

		// A file that cannot be read is not a missing one.
		if err := os.WriteFile(created, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		open := sdkRequest{"op": "open", "endpoints": []string{node.URL("")}, "verify": []string{given}, "state_file": created}
		if s.call(open).Kind == "" && s.call(keyRequest("get", "k")).Kind == "" {
			t.Error("the client accepts an empty trust file")
		}
	})
	node.CLI(0, "audit", "--verifier-key", keyFile, "--state", shared)
}

// checkWaitsForLock checks that a read under a new checkpoint returns only after another process
// has released the trust file's lock.
func (s *session) checkWaitsForLock(file string) {
	lock, err := trust.Lock(s.t.Context(), file)
	if err != nil {
		s.t.Fatal(err)
	}
	seq := s.node.Put("k", "while locked").Seq
	var released atomic.Bool
	time.AfterFunc(200*time.Millisecond, func() { // A slow client passes without having waited.
		released.Store(true)
		lock.Close()
	})
	if s.check(keyRequest("get", "k")); !released.Load() || loadTrust(s.t, file).Pin.Size <= seq {
		s.t.Error("a read did not wait for the lock, or did not update the trust file")
	}
}

func loadTrust(t *testing.T, file string) trust.State {
	t.Helper()
	state, err := trust.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	return state
}
