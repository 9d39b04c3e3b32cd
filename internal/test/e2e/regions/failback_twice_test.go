package regions

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestFailbackAfterTwoFailovers loses eu and then us, each with a write of its own. The eu voter
// returns at a new HTTP address, and a client has retried one of its writes in the meantime.
func TestFailbackAfterTwoFailovers(t *testing.T) {
	t.Parallel()
	w := e2e.FormMultiRegion(t, nil, e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 1}, e2e.Site{Name: "ap", Nodes: 1})
	eu, us, ap := w.Regions["eu"][0], w.Regions["us"][0], w.Regions["ap"][0]
	env := []string{"SCRIBE_ENDPOINT=" + ap.URL("")}
	order := func(p *e2e.Peer) {
		p.Do("PUT", "/v1/kv/order", []byte("pending"), "Idempotency-Key", "17").WantStatus(201)
	}

	backups := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	eu.Put("first", "v")
	for _, dir := range backups {
		untilOK(t, nil, "backup", dir, "--endpoint", eu.URL(""))
	}

	w.SetLinksOf("eu", e2e.Condition{Cut: true})
	eu.Put("only-eu", "v")
	order(eu)
	untilOK(t, nil, "backup", backups[2], "--endpoint", eu.URL(""))
	eu.Kill()
	untilOK(t, []string{"SCRIBE_ENDPOINT=" + us.URL("")}, "region", "failover", "--to", "us", "--yes")
	w.AwaitReady(us, ap)
	awaitVoters(ap, map[uint64]bool{us.ID: true, ap.ID: false})
	w.SetLinksOf("us", e2e.Condition{Cut: true})
	us.Put("only-us", "v")
	us.Kill()
	untilOK(t, env, "region", "failover", "--to", "ap", "--yes")
	w.AwaitReady(ap)
	order(ap)
	ap.Put("order", "paid")
	e2e.WantOutput(t, env, 0, "backup --prune-after 1ms "+backups[0])
	e2e.WantOutput(t, env, 1, "backup "+backups[2], "--take-over") // it has the lost writes
	if _, out, _ := e2e.Run(t, env, "scribe", "doctor"); !strings.Contains(out, "node 1 at") || !strings.Contains(out, "node 2 at") {
		t.Errorf("doctor does not name both lost voters:\n%s", out)
	}

	w.SetLinksOf("eu", e2e.Condition{})
	w.SetLinksOf("us", e2e.Condition{})
	us.Start()
	untilOK(t, env, "reconcile")
	e2e.WantOutput(t, env, 1, "reconcile --append all --yes", "node 1", "--incomplete")

	eu.Addr = e2e.FreePorts(t, 1)[0]
	eu.Args = append(eu.Args, "--listen", eu.Addr)
	eu.Start()
	untilOK(t, env, "reconcile", "--append", "all", "--yes")
	e2e.WantOutput(t, env, 0, "region failback --yes --timeout 1m", "is done")
	e2e.WantOutput(t, env, 0, "reconcile --append all --yes", "1 retried")
	e2e.WantOutput(t, env, 0, "region failback", "nothing to do")
	for key, value := range map[string]string{"only-eu": "v", "only-us": "v", "order": "paid"} {
		eu.Do("GET", "/v1/kv/"+key, nil).WantBody(value)
	}
	awaitVoters(eu, map[uint64]bool{eu.ID: true, us.ID: false, ap.ID: false})
	for _, dir := range backups[:2] {
		e2e.WantOutput(t, nil, 0, "backup "+dir+" --endpoint "+eu.URL(""))
	}
}

// TestFailbackOfAReplicaAlone returns a replica that missed a failover whose voter is gone.
func TestFailbackOfAReplicaAlone(t *testing.T) {
	t.Parallel()
	w := e2e.FormMultiRegion(t, nil, e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 3})
	us := w.Regions["us"]
	env := []string{"SCRIBE_ENDPOINT=" + us[0].URL("")}
	us[2].Kill()
	w.Regions["eu"][0].Kill()
	untilOK(t, env, "region", "failover", "--yes")
	us[2].Start()
	untilOK(t, env, "region", "failback", "--yes", "--without", "1", "--timeout", "1m")
	awaitVoters(us[2], map[uint64]bool{us[0].ID: true, us[1].ID: true, us[2].ID: false})
}

// awaitVoters waits until the node knows exactly the given members, and which of them vote.
func awaitVoters(p *e2e.Peer, want map[uint64]bool) {
	p.C.T.Helper()
	e2e.Eventually(p.C.T, func() string {
		members, err := p.Members()
		if err != nil || !maps.EqualFunc(members, want, func(m e2e.Member, votes bool) bool { return m.Voter == votes && !m.Standby }) {
			return fmt.Sprintf("node %d knows %+v, %v", p.ID, members, err)
		}
		return ""
	})
}

// TestRemovalAfterAFailback removes a member that has returned. It must not count as absent again.
func TestRemovalAfterAFailback(t *testing.T) {
	t.Parallel()
	w := e2e.FormMultiRegion(t, nil, e2e.Site{Name: "eu", Nodes: 2}, e2e.Site{Name: "us", Nodes: 1})
	eu, us := w.Regions["eu"], w.Regions["us"][0]
	env := []string{"SCRIBE_ENDPOINT=" + us.URL("")}
	for _, p := range eu {
		p.Kill()
	}
	untilOK(t, env, "region", "failover", "--yes")
	e2e.StartEach(eu...)
	untilOK(t, env, "region", "failback", "--yes", "--timeout", "1m")
	for _, p := range w.Nodes {
		e2e.Eventually(t, func() string {
			if _, body, err := e2e.QuickRequest(p, "GET", "/v1/admin/failback"); !strings.Contains(body, `"returned":[1,2]`) {
				return fmt.Sprintf("node %d has not recorded the returns: %s, %v", p.ID, body, err)
			}
			return ""
		})
	}
	untilOK(t, env, "leave", "2")
	eu[1].Kill()
	eu[0].Stop()
	eu[0].Start()
	w.AwaitReady(eu[0], us)
	for _, p := range []*e2e.Peer{eu[0], us} {
		awaitVoters(p, map[uint64]bool{eu[0].ID: true, us.ID: false})
		if body := string(p.Get("/cluster/status").Body); strings.Contains(body, `"absent"`) {
			t.Errorf("node %d awaits the removed member: %s", p.ID, body)
		}
	}
	e2e.WantOutput(t, env, 0, "region failback", "nothing to do")
}
