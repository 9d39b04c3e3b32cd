package e2e

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/sign"
)

const withinAnHour = "?consistency=stale&max_staleness=1h"

var anHourOld = client.Consistency{Stale: true, MaxStaleness: time.Hour}

// verifyingClient returns a client that trusts only the given verifier key and never retries.
func verifyingClient(t testing.TB, url, verifier string, o client.Options) *client.Client {
	o.Verifiers, o.Rounds = []string{verifier}, 1
	c, err := client.New([]string{url}, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.CloseIdleConnections)
	return c
}

func (s *process) verifierKey() (key string) {
	eventually(s.t, func() string {
		a := s.get("/checkpoint/key")
		if key = strings.TrimSpace(string(a.body)); a.status != 200 {
			return key
		}
		return ""
	})
	return key
}

func (a *response) signedTime(verifier string) (sign.Time, error) {
	note, _ := base64.StdEncoding.DecodeString(a.header.Get("X-Scribe-Signed-Time"))
	return sign.OpenTime(string(note), verifier)
}

// awaitSignedTime waits for a signed time later than the call.
func (s *process) awaitSignedTime(verifier string) (signed sign.Time) {
	s.t.Helper()
	began := time.Now()
	eventually(s.t, func() string {
		var err error
		if signed, err = s.get("/checkpoint?consistency=stale").signedTime(verifier); !signed.At.After(began) {
			return fmt.Sprintf("the signed time is %v: %v", signed.At, err)
		}
		return ""
	})
	return signed
}

// awaitTooStale waits until a read with a short staleness bound is rejected with the replica's age.
func (s *process) awaitTooStale(key string) {
	s.t.Helper()
	eventually(s.t, func() string {
		a, err := s.try(quickClient, "GET", "/v1/kv/"+key+"?consistency=stale&max_staleness=300ms", nil)
		if err != nil {
			return err.Error()
		}
		age, err := strconv.ParseFloat(a.header.Get("X-Scribe-Staleness"), 64)
		if err != nil || (age > 0.3) != (a.status == 503) {
			s.t.Fatalf("%d at an age of %v: %v", a.status, age, err)
		}
		if !strings.Contains(string(a.body), "s old") {
			return "no rejection with the age: " + string(a.body)
		}
		return ""
	})
}

// writeAccounts writes some versions to a segment and some after it.
func (s *process) writeAccounts() {
	for _, key := range []string{"a/1", "a/2", "a/gone"} {
		s.put(key, "old")
	}
	s.seal()
	s.put("a/1", "new")
	s.put("a/3", "new")
	s.del("a/gone")
}

func listAccounts(t testing.TB, c *client.Client) (got []string, _ error) {
	for e, err := range c.Range(t.Context(), client.RangeOptions{Prefix: "a/", Consistency: anHourOld}) {
		if err != nil {
			return got, err
		}
		got = append(got, e.Key+"="+string(e.Value))
	}
	return got, nil
}

// checkProvenAccounts reads and verifies what writeAccounts wrote.
func checkProvenAccounts(t testing.TB, c *client.Client) {
	t.Helper()
	for key, want := range map[string]string{"a/1": "new", "a/2": "old", "a/gone": "", "a/never": ""} {
		v, err := c.Get(t.Context(), key, client.GetOptions{Consistency: anHourOld})
		if want == "" && !client.IsCode(err, client.CodeKeyNotFound) || want != "" && (err != nil || string(v.Data) != want || v.NewestAt.IsZero()) {
			t.Errorf("%s: %+v, %v", key, v, err)
		}
	}
	if got, err := listAccounts(t, c); err != nil || !slices.Equal(got, []string{"a/1=new", "a/2=old", "a/3=new"}) {
		t.Errorf("the range: %v, %v", got, err)
	}
	checkManyAccounts(t, c, anHourOld)
	versions := ""
	for e, err := range c.History(t.Context(), "a/1", client.HistoryOptions{Values: true, Limit: 2, Consistency: anHourOld}) {
		if err != nil {
			t.Fatal(err)
		}
		versions += string(e.Value)
	}
	if versions != "newold" {
		t.Errorf("the history: %s", versions)
	}
}

func TestReplicaProvesItselfWithoutTheLeader(t *testing.T) {
	t.Parallel()
	w := formMultiRegion(t, nil, site{"eu", 2}, site{"us", 1})
	us, key := w.regions["us"][0], w.nodes[0].verifierKey()
	w.nodes[0].writeAccounts()
	size := us.awaitSignedTime(key).Checkpoint.Size
	other := w.except(w.leader(), us)[0] // without TLS, only one of the two has the signing key
	other.do("POST", "/cluster/transfer", fmt.Appendf(nil, `{"node_id":%d}`, other.id)).wantStatus(200)
	if now := us.awaitSignedTime(key).Checkpoint.Size; now != size {
		t.Errorf("an idle ledger has grown from %d to %d entries", size, now)
	}

	// A leader without a quorum signs no time, although the replica can still reach it.
	w.links.setBetween(w.nodes[:1], w.nodes[1:2], condition{cut: true})
	cut := time.Now()
	us.awaitTooStale("a/1")
	w.setLinksOf("us", condition{cut: true})
	a := us.get("/v1/kv/a/1" + withinAnHour + "&proof=1").wantStatus(200).wantBody("new")
	if signed, err := a.signedTime(key); err != nil || signed.At.After(cut) {
		t.Errorf("%v is signed, and the quorum was lost at %v: %v", signed.At, cut, err)
	}
	proof, _ := base64.StdEncoding.DecodeString(a.header.Get("X-Scribe-Proof"))
	file := filepath.Join(t.TempDir(), "proof")
	if err := os.WriteFile(file, proof, 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := run(t, nil, "scribe", "verify", "--proof", file, "--key", key, "--value", "new"); code != 0 {
		t.Errorf("X-Scribe-Proof: %s", stderr)
	}
	checkProvenAccounts(t, verifyingClient(t, us.url(""), key, client.Options{}))
	if _, out, stderr := run(t, nil, "scribe", "get", "a/1", "--endpoint", us.url(""), "--key", key, "--max-staleness", "1h"); out != "new" {
		t.Errorf("scribe get: %s%s", out, stderr)
	}
	if a, err := us.try(quickClient, "GET", "/health", nil); err != nil || !strings.Contains(string(a.body), `"staleness_seconds":`) {
		t.Errorf("/health has no age: %v", err)
	}
}

func TestArchiveReaderProvesItsAge(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := start(t, options{args: []string{"--region", "eu"}, env: append(noCompaction(), "SCRIBE_TIER_DIR="+dir, "SCRIBE_TIER_POLICY_INTERVAL=1s")})
	key, store := n.verifierKey(), testBucket{url: "dir:" + dir}
	n.awaitSignedTime(key)
	n.put("first", "")
	n.seal()
	n.publish()
	r := store.startReader(t)
	r.awaitSignedTime(key)
	c := verifyingClient(t, r.url(""), key, client.Options{RequireSignedTime: true})
	// no entry in the archive records its only segment
	if got, err := listAccounts(t, c); err != nil || got != nil {
		t.Errorf("%v, %v", got, err)
	}
	if _, err := c.Get(t.Context(), "first", client.GetOptions{Consistency: anHourOld}); err != nil {
		t.Error(err)
	}
	n.writeAccounts()
	n.seal()
	n.publish()
	r.awaitSignedTime(key)
	checkProvenAccounts(t, c)

	n.put("a/1", "unpublished")
	written := time.Now()
	n.awaitSignedTime(key)
	n.publish()
	r = store.startReader(t)
	if signed, err := r.get("/checkpoint").signedTime(key); err != nil || signed.At.After(written) {
		t.Errorf("the archive lacks a write of %v, and is signed for %v: %v", written, signed.At, err)
	}
	r.awaitTooStale("a/1")
}

func TestMaxStalenessWithoutRegions(t *testing.T) {
	t.Parallel()
	n := start(t, options{})
	n.put("k", "v")
	n.get("/v1/kv/k"+withinAnHour).wantStatus(200).wantHeader("X-Scribe-Staleness", "")
	v, err := verifyingClient(t, n.url(""), n.verifierKey(), client.Options{}).Get(t.Context(), "k", client.GetOptions{Consistency: anHourOld})
	if err != nil || !v.NewestAt.IsZero() {
		t.Errorf("%+v, %v", v, err)
	}
	code, _, stderr := run(t, nil, "scribe", "get", "k", "--endpoint", n.url(""), "--key", n.verifierKey(), "--max-staleness", "1h")
	if code == 0 || !strings.Contains(stderr, "node.region") {
		t.Errorf("exit %d: %s", code, stderr)
	}
}
