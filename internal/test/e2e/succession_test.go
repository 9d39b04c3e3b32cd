package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// TestSuccession partitions the leader's region, which keeps signing, and fails over to the other
// region. Either of two survivors may become the leader, so each holds the old signing key in one
// subtest.
func TestSuccession(t *testing.T) {
	for name, holder := range map[string]int{"the first has the key": 0, "the second has the key": 1, "neither has the key": -1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testSuccession(t, holder)
		})
	}
}

func testSuccession(t *testing.T, holder int) {
	w := formMultiRegion(t, nil, site{"eu", 1}, site{"us", 2})
	eu, us, dir := w.regions["eu"][0], w.regions["us"][0], t.TempDir()
	eu.put("kept", "1")
	key := eu.verifierKeys()[0]
	if holder >= 0 {
		p := w.regions["us"][holder]
		p.kill()
		p.start("SCRIBE_SIGNING_KEY_FILE=" + filepath.Join(eu.dir, "signing-key"))
		w.awaitReady(p)
	}
	// check runs scribe verify and scribe audit against a node, each with its own named state
	// file. wantOutput is the output expected of both, or of verify and then of audit.
	check := func(p *peer, state string, code int, wantOutput ...string) {
		t.Helper()
		p.awaitSigned()
		for i, args := range [][]string{{"verify", "kept"}, {"audit"}} {
			want := wantOutput[min(i, len(wantOutput)-1)]
			args = append(args, "--key", key, "--state", filepath.Join(dir, state+"."+args[0]), "--endpoint", p.url(""))
			got, out, errs := run(t, nil, "scribe", args...)
			if got != code || !strings.Contains(out+errs, want) {
				t.Errorf("scribe %s with the %s state at node %d: exit status %d, want %d and %q\n%s%s", args[0], state, p.id, got, code, want, out, errs)
			}
		}
	}
	v := w.newRemoteClient(client.Options{Rounds: 2, Measure: true})
	v.setLink("eu", wanLink(40*time.Millisecond))
	v.awaitServedBy("eu", v.write)
	check(eu, "early", 0, "")
	end := w.awaitAgreement(w.nodes...).TreeSize
	w.setLinksOf("eu", condition{cut: true})
	eu.put("lost", "2")
	check(eu, "late", 0, "")

	awaitNoLeader(w.regions["us"]...)
	us.cli(0, "region", "failover", "--yes")
	w.awaitReady(w.regions["us"]...)
	us.put("new", "3")
	us.put("new", "4")
	if holder < 0 {
		check(us, "early", 5, fmt.Sprintf("that kept the first %d entries", end),
			fmt.Sprintf("it claims that it has failed over with the first %d entries", end))
		key = us.verifierKeys()[0]
	}
	check(us, "early", 0, "")
	check(us, "early", 0, "")
	check(us, "late", 5, "scribe reconcile")
	check(eu, "early", 5, "predates a failover or restore: use a member of the new cluster",
		"from before a failover or restore: query a member of the new cluster")

	v.awaitServedBy("us", v.write)
	v.setLink("us", condition{cut: true})
	before := eu.status().TreeSize
	if err := v.write(); err == nil || eu.status().TreeSize != before {
		t.Errorf("the client fell back to the pre-failover leader: %v", err)
	}
	eu.put("not fenced", "5")

	if holder >= 0 {
		c, err := client.New([]string{us.url("")}, client.Options{Verifiers: []string{key}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.CloseIdleConnections()
		if _, err := c.Get(t.Context(), "new", client.GetOptions{}); err != nil {
			t.Error(err)
		}
		if _, err := c.Accept(t.Context(), eu.awaitSigned()); !errors.As(err, new(*client.EndedError)) {
			t.Errorf("a checkpoint of the lost region: %v", err)
		}
	}
}

// TestSuccessionTwiceWithAWitness checks that a client with a witness policy can catch up across
// two failovers and a key rotation between them.
func TestSuccessionTwiceWithAWitness(t *testing.T) {
	t.Parallel()
	witness := newCosigner(t)
	file, key := keygen(t, "example.com/ledger")
	w := formMultiRegion(t, []string{witness.env, "SCRIBE_SIGNING_KEY_FILE=" + file}, site{"eu", 1}, site{"us", 1}, site{"ap", 1})
	eu, us, ap := w.nodes[0], w.nodes[1], w.nodes[2]
	_, policy, _ := strings.Cut(witness.env, "=")
	verify := []string{"verify", "a", "--key", key, "--policy", policy, "--state", filepath.Join(t.TempDir(), "state")}
	failOver := func(from, to *peer) {
		w.awaitAgreement(w.runningNodes()...)
		from.kill()
		awaitNoLeader(w.runningNodes()...)
		to.cli(0, "region", "failover", "--yes")
		w.awaitReady(w.runningNodes()...)
		to.put("a", to.addr)
	}
	eu.put("a", "1")
	eu.cli(0, verify...)

	witness.failStatus.Store(http.StatusNotFound)
	failOver(eu, us)
	us.awaitHealthWith("does not know")
	witness.failStatus.Store(0)
	us.cli(0, "signing", "rotate", "--overlap", "0s")
	ap.kill()
	ap.start("SCRIBE_SIGNING_KEY_FILE=" + filepath.Join(us.dir, "signing-key"))
	w.awaitReady(ap)

	failOver(us, ap)
	ap.awaitSigned()
	ap.cli(0, verify...)
}
