package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// awaitOutput runs a CLI command against the node until it prints text.
func (p *peer) awaitOutput(text string, args ...string) {
	p.c.t.Helper()
	eventually(p.c.t, func() string {
		out := p.cli(0, args...)
		if !strings.Contains(out, text) {
			return fmt.Sprintf("scribe %s does not print %q:\n%s", args[0], text, out)
		}
		p.c.t.Logf("scribe %s\n%s", strings.Join(args, " "), out)
		return ""
	})
}

// TestReplaceAfter checks that a dead voter is listed with its last contact, stays while there is
// no replacement, and is removed once one has joined.
func TestReplaceAfter(t *testing.T) {
	c := formCluster(t, clusterOptions{env: []string{"SCRIBE_CLUSTER_VOTERS=3", "SCRIBE_CLUSTER_REPLACE_AFTER=3s"}})
	c.awaitMembers(c.nodes, c.nodes...)
	leader := c.leader()
	leader.awaitSigned()
	leader.awaitOutput("nothing to confirm", "upgrade") // the ledger is new
	dead, other := c.except(leader)[0], c.except(leader)[1]
	if dead.hasSigningKey() {
		dead, other = other, dead
	}
	dead.kill()
	eventually(t, func() string {
		if other.metricOr0("scribe_member_silent_seconds", fmt.Sprintf(`member="%d"`, dead.id)) < 3 {
			return "no metric reports the silent member"
		}
		return ""
	})
	other.awaitOutput("join a new node", "status")
	other.awaitOutput("s ago", "members")
	var list struct {
		Members []struct {
			Liveness  string
			LastHeard time.Time `json:"last_heard"`
		}
	}
	if err := other.getJSON("/cluster/members", &list); err != nil {
		t.Fatal(err)
	}
	if m := list.Members[dead.id-1]; m.Liveness != "silent" || m.LastHeard.IsZero() || !m.LastHeard.Before(list.Members[other.id-1].LastHeard) {
		t.Errorf("%+v", list)
	}
	c.addJoiner(other).start()
	c.awaitMembers(c.runningNodes(), c.runningNodes()...)
	dead.start()
	dead.awaitFault("was removed")
}

// TestWipedNodeWaitsForReplacement checks that --join at the address of a dead voter waits for
// cluster.replace_after.
func TestWipedNodeWaitsForReplacement(t *testing.T) {
	c := formCluster(t, clusterOptions{env: []string{"SCRIBE_CLUSTER_REPLACE_AFTER=3s"}})
	c.leader().awaitSigned()
	emptied := c.addJoiner(c.except(c.leader())[0])
	emptied.start()
	c.awaitMembers(c.runningNodes(), c.runningNodes()...)
	emptied.kill()
	emptied.wipe()
	emptied.start()
	c.awaitReady(emptied)
}
