package regions

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

const withinAnHour = "?consistency=stale&max_staleness=1h"

var anHourOld = client.Consistency{Stale: true, MaxStaleness: time.Hour}

func listAccounts(t testing.TB, c *client.Client) (got []string, _ error) {
	for e, err := range c.Range(t.Context(), client.RangeOptions{Prefix: "a/", Consistency: anHourOld}) {
		if err != nil {
			return got, err
		}
		got = append(got, e.Key+"="+string(e.Value))
	}
	return got, nil
}

// checkProvenAccounts reads and verifies what WriteAccounts wrote.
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
	e2e.CheckManyAccounts(t, c, anHourOld)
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
	w := e2e.FormMultiRegion(t, nil, e2e.Site{Name: "eu", Nodes: 2}, e2e.Site{Name: "us", Nodes: 1})
	us, key := w.Regions["us"][0], w.Nodes[0].VerifierKey()
	w.Nodes[0].WriteAccounts()
	size := us.AwaitSignedTime(key).Checkpoint.Size
	other := w.Except(w.Leader(), us)[0] // without TLS, only one of the two has the signing key
	other.Do("POST", "/cluster/transfer", fmt.Appendf(nil, `{"node_id":%d}`, other.ID)).WantStatus(200)
	if now := us.AwaitSignedTime(key).Checkpoint.Size; now != size {
		t.Errorf("an idle ledger has grown from %d to %d entries", size, now)
	}

	// A leader without a quorum signs no time, although the replica can still reach it.
	w.Links.SetBetween(w.Nodes[:1], w.Nodes[1:2], e2e.Condition{Cut: true})
	cut := time.Now()
	us.AwaitTooStale("a/1")
	w.SetLinksOf("us", e2e.Condition{Cut: true})
	a := us.Get("/v1/kv/a/1" + withinAnHour + "&proof=1").WantStatus(200).WantBody("new")
	if signed, err := a.SignedTime(key); err != nil || signed.At.After(cut) {
		t.Errorf("%v is signed, and the quorum was lost at %v: %v", signed.At, cut, err)
	}
	proof, _ := base64.StdEncoding.DecodeString(a.Header.Get("X-Scribe-Proof"))
	file := filepath.Join(t.TempDir(), "proof")
	if err := os.WriteFile(file, proof, 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := e2e.Run(t, nil, "scribe", "verify", "--proof", file, "--verifier-key", key, "--value", "new"); code != 0 {
		t.Errorf("X-Scribe-Proof: %s", stderr)
	}
	checkProvenAccounts(t, e2e.VerifyingClient(t, us.URL(""), key, client.Options{}))
	if _, out, stderr := e2e.Run(t, nil, "scribe", "get", "a/1", "--endpoint", us.URL(""), "--verifier-key", key, "--max-staleness", "1h"); out != "new" {
		t.Errorf("scribe get: %s%s", out, stderr)
	}
	if a, err := us.Try(e2e.QuickClient, "GET", "/health", nil); err != nil || !strings.Contains(string(a.Body), `"staleness_seconds":`) {
		t.Errorf("/health has no age: %v", err)
	}
}

func TestArchiveReaderProvesItsAge(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := e2e.Start(t, e2e.Options{Args: []string{"--region", "eu"}, Env: append(e2e.NoCompaction(), "SCRIBE_TIER_DIR="+dir, "SCRIBE_TIER_POLICY_INTERVAL=1s")})
	key, store := n.VerifierKey(), e2e.TestBucket{URL: "dir:" + dir}
	n.AwaitSignedTime(key)
	n.Put("first", "")
	n.Seal()
	n.Publish()
	r := store.StartReader(t)
	r.AwaitSignedTime(key)
	c := e2e.VerifyingClient(t, r.URL(""), key, client.Options{RequireSignedTime: true})
	// no entry in the archive records its only segment
	if got, err := listAccounts(t, c); err != nil || got != nil {
		t.Errorf("%v, %v", got, err)
	}
	if _, err := c.Get(t.Context(), "first", client.GetOptions{Consistency: anHourOld}); err != nil {
		t.Error(err)
	}
	n.WriteAccounts()
	n.Seal()
	n.Publish()
	r.AwaitSignedTime(key)
	checkProvenAccounts(t, c)

	n.Put("a/1", "unpublished")
	written := time.Now()
	n.AwaitSignedTime(key)
	n.Publish()
	r = store.StartReader(t)
	if signed, err := r.Get("/checkpoint").SignedTime(key); err != nil || signed.At.After(written) {
		t.Errorf("the archive lacks a write of %v, and is signed for %v: %v", written, signed.At, err)
	}
	r.AwaitTooStale("a/1")
}

func TestMaxStalenessWithoutRegions(t *testing.T) {
	t.Parallel()
	n := e2e.Start(t, e2e.Options{})
	n.Put("k", "v")
	n.Get("/v1/kv/k"+withinAnHour).WantStatus(200).WantHeader("X-Scribe-Staleness", "")
	v, err := e2e.VerifyingClient(t, n.URL(""), n.VerifierKey(), client.Options{}).Get(t.Context(), "k", client.GetOptions{Consistency: anHourOld})
	if err != nil || !v.NewestAt.IsZero() {
		t.Errorf("%+v, %v", v, err)
	}
	code, _, stderr := e2e.Run(t, nil, "scribe", "get", "k", "--endpoint", n.URL(""), "--verifier-key", n.VerifierKey(), "--max-staleness", "1h")
	if code == 0 || !strings.Contains(stderr, "node.region") {
		t.Errorf("exit %d: %s", code, stderr)
	}
}
