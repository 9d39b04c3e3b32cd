package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// awaitSaying runs scribe against the node until it prints a text.
func (p *peer) awaitSaying(text string, args ...string) {
	p.c.t.Helper()
	eventually(p.c.t, func() string {
		out := p.cli(0, args...)
		if !strings.Contains(out, text) {
			return fmt.Sprintf("scribe %s does not say %q:\n%s", args[0], text, out)
		}
		p.c.t.Logf("scribe %s\n%s", strings.Join(args, " "), out)
		return ""
	})
}

// TestReplaceAfter: a dead voter is shown with a time, stays while it has no successor, and goes when one has joined.
func TestReplaceAfter(t *testing.T) {
	c := formCluster(t, clusterOptions{env: []string{"SCRIBE_CLUSTER_VOTERS=3", "SCRIBE_CLUSTER_REPLACE_AFTER=3s"}})
	c.awaitMembers(c.nodes, c.nodes...)
	leader := c.leader()
	leader.signedAll()
	leader.awaitSaying("nothing to confirm", "upgrade") // the ledger is new
	dead, other := c.except(leader)[0], c.except(leader)[1]
	if dead.hasLedgerKey() {
		dead, other = other, dead
	}
	dead.kill()
	eventually(t, func() string {
		if other.metricOr0("scribe_member_silent_seconds", fmt.Sprintf(`member="%d"`, dead.id)) < 3 {
			return "no metric tells of the silence"
		}
		return ""
	})
	other.awaitSaying("start a new node that joins", "status")
	other.awaitSaying("s ago", "members")
	var list struct {
		Members []struct {
			Liveness  string
			LastHeard time.Time `json:"last_heard"`
		}
	}
	if err := other.ask("/cluster/members", &list); err != nil {
		t.Fatal(err)
	}
	if m := list.Members[dead.id-1]; m.Liveness != "silent" || m.LastHeard.IsZero() || !m.LastHeard.Before(list.Members[other.id-1].LastHeard) {
		t.Errorf("%+v", list)
	}
	c.joiner(other).start()
	c.awaitMembers(c.up(), c.up()...)
	dead.start()
	dead.awaitFault("was removed")
}

// TestEmptiedMachineWaits: --join at the address of a dead voter waits for cluster.replace_after.
func TestEmptiedMachineWaits(t *testing.T) {
	c := formCluster(t, clusterOptions{env: []string{"SCRIBE_CLUSTER_REPLACE_AFTER=3s"}})
	c.leader().signedAll()
	emptied := c.joiner(c.except(c.leader())[0])
	emptied.start()
	c.awaitMembers(c.up(), c.up()...)
	emptied.kill()
	emptied.wipe()
	emptied.start()
	c.awaitReady(emptied)
}
