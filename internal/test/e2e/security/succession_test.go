package security

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestSuccession partitions the leader's region, which keeps signing, and fails over to the other
// region. Either of two survivors may become the leader, so each holds the old signing key in one
// subtest.
func TestSuccession(t *testing.T) {
	t.Parallel()
	for name, holder := range map[string]int{"the first has the key": 0, "the second has the key": 1, "neither has the key": -1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testSuccession(t, holder)
		})
	}
}

func testSuccession(t *testing.T, holder int) {
	w := e2e.FormMultiRegion(t, nil, e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 2})
	eu, us, dir := w.Regions["eu"][0], w.Regions["us"][0], t.TempDir()
	eu.Put("kept", "1")
	key := eu.VerifierKeys()[0]
	if holder >= 0 {
		p := w.Regions["us"][holder]
		p.Kill()
		p.Start("SCRIBE_SIGNING_KEY_FILE=" + filepath.Join(eu.Dir, "signing-key"))
		w.AwaitReady(p)
	}
	// check runs scribe verify and scribe audit against a node, each with its own named state
	// file. WantOutput is the output expected of both, or of verify and then of audit.
	check := func(p *e2e.Peer, state string, code int, wantOutput ...string) {
		t.Helper()
		p.AwaitSigned()
		for i, args := range [][]string{{"verify", "kept"}, {"audit"}} {
			want := wantOutput[min(i, len(wantOutput)-1)]
			args = append(args, "--verifier-key", key, "--state", filepath.Join(dir, state+"."+args[0]), "--endpoint", p.URL(""))
			got, out, errs := e2e.Run(t, nil, "scribe", args...)
			if got != code || !strings.Contains(out+errs, want) {
				t.Errorf("scribe %s with the %s state at node %d: exit status %d, want %d and %q\n%s%s", args[0], state, p.ID, got, code, want, out, errs)
			}
		}
	}
	v := w.NewRemoteClient(client.Options{Rounds: 2, Measure: true})
	v.SetLink("eu", e2e.WanLink(40*time.Millisecond))
	v.AwaitServedBy("eu", v.Write)
	check(eu, "early", 0, "")
	end := w.AwaitAgreement(w.Nodes...).TreeSize
	w.SetLinksOf("eu", e2e.Condition{Cut: true})
	eu.Put("lost", "2")
	check(eu, "late", 0, "")

	e2e.AwaitNoLeader(w.Regions["us"]...)
	us.CLI(0, "region", "failover", "--yes")
	w.AwaitReady(w.Regions["us"]...)
	us.Put("new", "3")
	us.Put("new", "4")
	if holder < 0 {
		check(us, "early", 1, fmt.Sprintf("that kept the first %d entries", end),
			fmt.Sprintf("it claims that it has failed over with the first %d entries", end))
		key = us.VerifierKeys()[0]
	}
	check(us, "early", 0, "")
	check(us, "early", 0, "")
	check(us, "late", 1, "scribe reconcile")
	check(eu, "early", 5, "predates a failover or restore: use a member of the new cluster",
		"from before a failover or restore: query a member of the new cluster")

	v.AwaitServedBy("us", v.Write)
	v.SetLink("us", e2e.Condition{Cut: true})
	before := eu.Status().TreeSize
	if err := v.Write(); err == nil || eu.Status().TreeSize != before {
		t.Errorf("the client fell back to the pre-failover leader: %v", err)
	}
	eu.Put("not fenced", "5")

	if holder >= 0 {
		c, err := client.New([]string{us.URL("")}, client.Options{Verifiers: []string{key}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.CloseIdleConnections()
		if _, err := c.Get(t.Context(), "new", client.GetOptions{}); err != nil {
			t.Error(err)
		}
		if _, err := c.Accept(t.Context(), eu.AwaitSigned()); !errors.As(err, new(*client.EndedError)) {
			t.Errorf("a checkpoint of the lost region: %v", err)
		}
	}
}

// TestSuccessionTwiceWithAWitness checks that a client with a witness policy can catch up across
// two failovers and a key rotation between them.
func TestSuccessionTwiceWithAWitness(t *testing.T) {
	t.Parallel()
	witness := e2e.NewCosigner(t)
	file, key := e2e.Keygen(t, "example.com/ledger")
	w := e2e.FormMultiRegion(t, []string{witness.Env, "SCRIBE_SIGNING_KEY_FILE=" + file}, e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 1}, e2e.Site{Name: "ap", Nodes: 1})
	eu, us, ap := w.Nodes[0], w.Nodes[1], w.Nodes[2]
	_, policy, _ := strings.Cut(witness.Env, "=")
	verify := []string{"verify", "a", "--verifier-key", key, "--policy", policy, "--state", filepath.Join(t.TempDir(), "state")}
	failOver := func(from, to *e2e.Peer) {
		w.AwaitAgreement(w.RunningNodes()...)
		from.Kill()
		e2e.AwaitNoLeader(w.RunningNodes()...)
		to.CLI(0, "region", "failover", "--yes")
		w.AwaitReady(w.RunningNodes()...)
		to.Put("a", to.Addr)
	}
	eu.Put("a", "1")
	eu.CLI(0, verify...)

	witness.FailStatus.Store(http.StatusNotFound)
	failOver(eu, us)
	us.AwaitHealthWith("does not know")
	witness.FailStatus.Store(0)
	us.CLI(0, "signing", "rotate", "--overlap", "0s")
	ap.Kill()
	ap.Start("SCRIBE_SIGNING_KEY_FILE=" + filepath.Join(us.Dir, "signing-key"))
	w.AwaitReady(ap)

	failOver(us, ap)
	ap.AwaitSigned()
	ap.CLI(0, verify...)
}

// TestSuccessionAfterARecovery recovers a member that lacks the last entry. Its clients have only
// the ledger's first key, which was rotated since.
func TestSuccessionAfterARecovery(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 3})
	survivor, other, dir := c.Nodes[0], c.Nodes[1], t.TempDir()
	other.Put("kept", "1")
	key := other.VerifierKeys()[0]
	check := func(p *e2e.Peer, state string, code int, want string) {
		t.Helper()
		p.AwaitSigned()
		for _, args := range [][]string{{"verify", "kept"}, {"audit"}} {
			args = append(args, "--verifier-key", key, "--state", filepath.Join(dir, state+"."+args[0]), "--endpoint", p.URL(""))
			if got, out, errs := e2e.Run(t, nil, "scribe", args...); got != code || !strings.Contains(out+errs, want) {
				t.Errorf("scribe %s with the %s state: exit status %d, want %d and %q\n%s%s", args[0], state, got, code, want, out, errs)
			}
		}
	}
	check(other, "early", 0, "")
	c.Leader(c.Nodes...).Transfer(other)
	other.CLI(0, "signing", "rotate", "--overlap", "0s")
	end := c.AwaitAgreement(c.Nodes...).TreeSize
	survivor.AwaitHealthWith(`"has_key":true`)
	survivor.Stop()
	other.Put("lost", "2")
	check(other, "late", 0, "")
	other.Kill()
	c.Nodes[2].Kill()

	c.Recover(survivor, "--yes")
	survivor.Start()
	c.AwaitReady(survivor)
	survivor.Put("new", "3")
	survivor.Put("new", "4")
	check(survivor, "early", 0, "")
	check(survivor, "late", 1, fmt.Sprintf("entries %d to %d", end, end))
	survivor.CLI(0, "trust", "accept-loss", "--verifier-key", key, "--state", filepath.Join(dir, "late.verify"))
	survivor.CLI(0, "verify", "new", "--verifier-key", key, "--state", filepath.Join(dir, "late.verify"))
}
