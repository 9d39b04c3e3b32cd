package e2e

import (
	"fmt"
	"maps"
	"strings"
	"testing"
)

// TestFailbackAfterTwoFailovers loses eu and then us, each with a write of its own. The eu voter
// returns at a new HTTP address, and a client has retried one of its writes in the meantime.
func TestFailbackAfterTwoFailovers(t *testing.T) {
	t.Parallel()
	w := formMultiRegion(t, nil, site{"eu", 1}, site{"us", 1}, site{"ap", 1})
	eu, us, ap := w.regions["eu"][0], w.regions["us"][0], w.regions["ap"][0]
	env := []string{"SCRIBE_ENDPOINT=" + ap.url("")}
	order := func(p *peer) { p.do("PUT", "/v1/kv/order", []byte("pending"), "Idempotency-Key", "17").wantStatus(201) }

	backups := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	eu.put("first", "v")
	for _, dir := range backups {
		untilOK(t, nil, "backup", dir, "--endpoint", eu.url(""))
	}

	w.setLinksOf("eu", condition{cut: true})
	eu.put("only-eu", "v")
	order(eu)
	untilOK(t, nil, "backup", backups[2], "--endpoint", eu.url(""))
	eu.kill()
	untilOK(t, []string{"SCRIBE_ENDPOINT=" + us.url("")}, "region", "failover", "--to", "us", "--yes")
	w.awaitReady(us, ap)
	ap.awaitVoters(map[uint64]bool{us.id: true, ap.id: false})
	w.setLinksOf("us", condition{cut: true})
	us.put("only-us", "v")
	us.kill()
	untilOK(t, env, "region", "failover", "--to", "ap", "--yes")
	w.awaitReady(ap)
	order(ap)
	ap.put("order", "paid")
	wantOutput(t, env, 0, "backup --prune-after 1ms "+backups[0])
	wantOutput(t, env, 1, "backup "+backups[2], "--take-over") // it has the lost writes
	if _, out, _ := run(t, env, "scribe", "doctor"); !strings.Contains(out, "node 1 at") || !strings.Contains(out, "node 2 at") {
		t.Errorf("doctor does not name both lost voters:\n%s", out)
	}

	w.setLinksOf("eu", condition{})
	w.setLinksOf("us", condition{})
	us.start()
	untilOK(t, env, "reconcile")
	wantOutput(t, env, 1, "reconcile --append all --yes", "node 1", "--incomplete")

	eu.addr = freePorts(t, 1)[0]
	eu.args = append(eu.args, "--listen", eu.addr)
	eu.start()
	untilOK(t, env, "reconcile", "--append", "all", "--yes")
	wantOutput(t, env, 0, "region failback --yes --timeout 1m", "is done")
	wantOutput(t, env, 0, "reconcile --append all --yes", "1 retried")
	wantOutput(t, env, 0, "region failback", "nothing to do")
	for key, value := range map[string]string{"only-eu": "v", "only-us": "v", "order": "paid"} {
		eu.do("GET", "/v1/kv/"+key, nil).wantBody(value)
	}
	eu.awaitVoters(map[uint64]bool{eu.id: true, us.id: false, ap.id: false})
	for _, dir := range backups[:2] {
		wantOutput(t, nil, 0, "backup "+dir+" --endpoint "+eu.url(""))
	}
}

// TestFailbackOfAReplicaAlone returns a replica that missed a failover whose voter is gone.
func TestFailbackOfAReplicaAlone(t *testing.T) {
	t.Parallel()
	w := formMultiRegion(t, nil, site{"eu", 1}, site{"us", 3})
	us := w.regions["us"]
	env := []string{"SCRIBE_ENDPOINT=" + us[0].url("")}
	us[2].kill()
	w.regions["eu"][0].kill()
	untilOK(t, env, "region", "failover", "--yes")
	us[2].start()
	untilOK(t, env, "region", "failback", "--yes", "--without", "1", "--timeout", "1m")
	us[2].awaitVoters(map[uint64]bool{us[0].id: true, us[1].id: true, us[2].id: false})
}

// awaitVoters waits until the node knows exactly the given members, and which of them vote.
func (p *peer) awaitVoters(want map[uint64]bool) {
	p.c.t.Helper()
	eventually(p.c.t, func() string {
		members, err := p.members()
		if err != nil || !maps.EqualFunc(members, want, func(m member, votes bool) bool { return m.Voter == votes && !m.Standby }) {
			return fmt.Sprintf("node %d knows %+v, %v", p.id, members, err)
		}
		return ""
	})
}

// TestRemovalAfterAFailback removes a member that has returned. It must not count as absent again.
func TestRemovalAfterAFailback(t *testing.T) {
	t.Parallel()
	w := formMultiRegion(t, nil, site{"eu", 2}, site{"us", 1})
	eu, us := w.regions["eu"], w.regions["us"][0]
	env := []string{"SCRIBE_ENDPOINT=" + us.url("")}
	for _, p := range eu {
		p.kill()
	}
	untilOK(t, env, "region", "failover", "--yes")
	startEach(eu...)
	untilOK(t, env, "region", "failback", "--yes", "--timeout", "1m")
	for _, p := range w.nodes {
		eventually(t, func() string {
			if _, body, err := quickRequest(p, "GET", "/v1/admin/failback"); !strings.Contains(body, `"returned":[1,2]`) {
				return fmt.Sprintf("node %d has not recorded the returns: %s, %v", p.id, body, err)
			}
			return ""
		})
	}
	untilOK(t, env, "leave", "2")
	eu[1].kill()
	eu[0].stop()
	eu[0].start()
	w.awaitReady(eu[0], us)
	for _, p := range []*peer{eu[0], us} {
		p.awaitVoters(map[uint64]bool{eu[0].id: true, us.id: false})
		if body := string(p.get("/cluster/status").body); strings.Contains(body, `"absent"`) {
			t.Errorf("node %d awaits the removed member: %s", p.id, body)
		}
	}
	wantOutput(t, env, 0, "region failback", "nothing to do")
}
