package interop

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const (
	policySetting = "SCRIBE_WITNESS_POLICY_FILE="
	failClosed    = "SCRIBE_WITNESS_REQUIRED=true"
	healthy       = `"status":"ok"`
	degraded      = `"status":"degraded"`
)

// TestWitnessesFailOpen follows docs/guides/witnesses.md, and then stops a witness and the leader.
func TestWitnessesFailOpen(t *testing.T) {
	t.Parallel()
	key := newKey(t)
	north, south := startWitness(t, "north", key.public), startWitness(t, "south")
	text := policyText(key.public, north, south)
	file, both, northAlone := writeFile(t, text), parsePolicy(t, text), parsePolicy(t, policyText(key.public, north))
	c := startCluster(t, 3, key, policySetting+file)

	t.Log("a witness learns of the ledger late, and cosigns though nothing more is written")
	seq := c.node(0).put(t, "greeting", "hello").Seq
	c.awaitFault(t, south, "refuses").awaitHealth(t, degraded, "does not know this ledger")
	south.addLedger(t, key.public)
	c.awaitCheckpoint(t, seq, both)

	t.Log("a client with the policy verifies what was written just now")
	for _, n := range c.nodes {
		n.putProven(t, "greeting", "again")
		_, err := verifyPortable(both, n.save(t, "greeting", "--policy", file))
		testkit.NoError(t, err)
	}

	t.Run("while every write demands a checkpoint", func(t *testing.T) {
		for range 4 {
			c.keepWriting(t, "busy?wait=checkpoint", time.Millisecond)
		}
		for i := range 2 {
			c.awaitCheckpoint(t, c.node(i).put(t, "greeting", "busy").Seq, both)
		}
	})

	t.Log("checkpoints are published without a witness that is down")
	south.kill()
	c.awaitCheckpoint(t, c.node(1).put(t, "greeting", "alone").Seq, northAlone)
	if _, err := verifyPortable(both, c.node(2).save(t, "greeting", "--verifier-key", key.public)); err == nil {
		t.Error("torchwood finds the cosignature of a witness that is down")
	}
	run(t, 1, "scribe", "verify", "greeting", "--policy", file, "--endpoint", c.node(2).url)
	old := c.awaitFault(t, south, "silent")
	old.awaitHealth(t, degraded, "is unreachable")

	t.Log("the witness catches up under another leader, and the old one learns of that")
	old.call(t, nil, "POST", "/cluster/transfer", fmt.Sprintf(`{"node_id":%d}`, c.node(old.id).id), "Content-Type", "application/json")
	south.start(t)
	c.awaitCheckpoint(t, old.put(t, "greeting", "back").Seq, both)
	testkit.AwaitSuccess(t, func() error {
		if health := old.get(t, nil, "/health"); bytes.Contains(health, []byte("problem")) {
			return fmt.Errorf("health of the old leader = %s", health)
		}
		return nil
	})

	t.Log("the leader is killed right after it has signed")
	old = c.leader(t)
	seq = old.putProven(t, "greeting", "last words").Seq
	old.kill()
	c.awaitCheckpoint(t, seq, both)
	old.start(t)
	c.awaitCheckpoint(t, old.put(t, "greeting", "restarted").Seq, both)
}

// No signed checkpoint is served without the cosignature.
func TestWitnessesFailClosed(t *testing.T) {
	t.Parallel()
	key := newKey(t)
	w := startWitness(t, "north", key.public)
	text := policyText(key.public, w)
	policy := parsePolicy(t, text)
	c := startCluster(t, 3, key, policySetting+writeFile(t, text), failClosed)
	for _, n := range c.nodes {
		_, err := verifyPortable(policy, n.putProven(t, "greeting", "hello").Proof)
		testkit.NoError(t, err)
	}
	published := c.node(0).get(t, nil, "/checkpoint")

	w.kill()
	r := c.node(0).put(t, "greeting?wait=checkpoint", "unseen")
	if r.Proof != "" || !strings.Contains(r.Missing, "the write succeeded") {
		t.Errorf("the receipt is %+v", r)
	}
	c.leader(t).awaitHealth(t, degraded, "too few witnesses have signed", "north: the witness is unreachable")
	for _, n := range c.nodes {
		if got := n.get(t, nil, "/checkpoint"); !bytes.Equal(got, published) {
			t.Errorf("node %d publishes\n%s", n.id, got)
		}
		proofPath := fmt.Sprintf("/verify/greeting?seq=%d", r.Seq)
		if response, body, err := n.send("GET", proofPath, ""); err != nil || response.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("node %d proves without its witness: %s, %v", n.id, body, err)
		}
		var unsigned verifyResponse
		n.call(t, &unsigned, "GET", proofPath, "", "X-Scribe-Signature", "optional")
		if got := unsigned.Ledger.Checkpoint; strings.Contains(got, "—") {
			t.Errorf("node %d proves with\n%s", n.id, got)
		}
		if got := n.get(t, nil, "/v1/kv/greeting"); string(got) != "unseen" {
			t.Errorf("node %d reads %q", n.id, got)
		}
	}

	c.leader(t).kill()
	w.start(t)
	c.awaitCheckpoint(t, r.Seq, policy)
	for _, n := range c.running() {
		n.awaitHealth(t, healthy)
	}
}

// Each misbehaving witness is reported with its fault. None adds a line to the checkpoint or blocks
// the honest witness.
func TestWitnessesThatMisbehave(t *testing.T) {
	t.Parallel()
	key := newKey(t)
	honest, impostor := startWitness(t, "honest", key.public), startWitness(t, "impostor", key.public)
	stalled, misled := startWitness(t, "stalled"), startWitness(t, "misled", newKey(t).public)
	impostor.key = startWitness(t, "impostor").key
	stall := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	}))
	t.Cleanup(stall.Close)
	stalled.url = stall.URL

	c := startCluster(t, 1, key, policySetting+writeFile(t, policyText("", honest, impostor, stalled, misled)), "SCRIBE_WITNESS_TIMEOUT=2s")
	n := c.node(0)
	c.awaitCheckpoint(t, n.put(t, "greeting", "hello").Seq, parsePolicy(t, policyText(key.public, honest)))
	n.awaitHealth(t, degraded, "no signature by the witness's key", "timed out", "knows no key that signed")
	if got := string(n.get(t, nil, "/checkpoint")); strings.Count(got, "—") != 2 {
		t.Errorf("want the signatures of the ledger and one witness:\n%s", got)
	}
}

// The node fails to start, and names the line of the policy.
func TestWitnessPolicyThatCannotBeMet(t *testing.T) {
	w := startWitness(t, "north")
	good := policyText("", w)
	for text, want := range map[string]string{
		strings.Replace(good, w.url, "", 1):               ":3: witness.policy_file: the quorum cannot be met",
		strings.Replace(good, " all ", " 2 ", 1):          ":2: witness.policy_file: group",
		strings.Replace(good, w.key, newKey(t).public, 1): ":1: witness.policy_file: witness",
	} {
		config := writeFile(t, fmt.Sprintf("[witness]\npolicy_file = %q\n", writeFile(t, text)))
		out := run(t, 2, "scribe-node", "--config", config, "--data-dir", t.TempDir(), "--listen", freeAddr(t), "--raft-listen", freeAddr(t))
		if !strings.Contains(out, want) {
			t.Errorf("%s\ngives %q, want %q", text, out, want)
		}
	}
}

// A witness accepts the old signing key during the overlap, and needs the new one afterwards.
func TestWitnessAndANewKey(t *testing.T) {
	t.Parallel()
	key := newKey(t)
	w := startWitness(t, "north", key.public)
	c := startCluster(t, 1, key, policySetting+writeFile(t, policyText("", w)), failClosed)
	n := c.node(0)
	n.putProven(t, "greeting", "hello")
	rotate := func(overlap string) (public string, seq int64) {
		run(t, 0, "scribe", "signing", "rotate", "--overlap", overlap, "--endpoint", n.url)
		return strings.Fields(string(n.get(t, nil, "/checkpoint/key")))[0], n.put(t, "greeting", overlap).Seq
	}

	second, seq := rotate("1h")
	for _, public := range []string{key.public, second} {
		c.awaitCheckpoint(t, seq, parsePolicy(t, policyText(public, w)))
	}

	third, seq := rotate("0s")
	c.awaitFault(t, w, "refuses").awaitHealth(t, degraded, "knows no key that signed")
	run(t, 0, "interop/witnessctl", "add-key", "-db", w.database, "-origin", origin, "-key", third)
	c.awaitCheckpoint(t, seq, parsePolicy(t, policyText(third, w)))
	n.awaitHealth(t, healthy)
}
