package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// awaitOutput runs a CLI command against the node until it prints text.
func awaitOutput(p *e2e.Peer, text string, args ...string) {
	p.C.T.Helper()
	e2e.Eventually(p.C.T, func() string {
		out := p.CLI(0, args...)
		if !strings.Contains(out, text) {
			return fmt.Sprintf("scribe %s does not print %q:\n%s", args[0], text, out)
		}
		p.C.T.Logf("scribe %s\n%s", strings.Join(args, " "), out)
		return ""
	})
}

// TestReplaceAfter checks that a dead voter is listed with its last contact, stays while there is
// no replacement, and is removed once one has joined.
func TestReplaceAfter(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: []string{"SCRIBE_CLUSTER_VOTERS=3", "SCRIBE_CLUSTER_REPLACE_AFTER=3s"}})
	c.AwaitMembers(c.Nodes, c.Nodes...)
	leader := c.Leader()
	leader.AwaitSigned()
	awaitOutput(leader, "nothing to confirm", "upgrade") // the ledger is new
	dead, other := c.Except(leader)[0], c.Except(leader)[1]
	if dead.HasSigningKey() {
		dead, other = other, dead
	}
	dead.Kill()
	e2e.Eventually(t, func() string {
		if other.MetricOr0("scribe_member_silent_seconds", fmt.Sprintf(`member="%d"`, dead.ID)) < 3 {
			return "no metric reports the silent member"
		}
		return ""
	})
	awaitOutput(other, "join a new node", "status")
	awaitOutput(other, "s ago", "members")
	var list struct {
		Members []struct {
			Liveness  string
			LastHeard time.Time `json:"last_heard"`
		}
	}
	if err := other.GetJSON("/cluster/members", &list); err != nil {
		t.Fatal(err)
	}
	if m := list.Members[dead.ID-1]; m.Liveness != "silent" || m.LastHeard.IsZero() || !m.LastHeard.Before(list.Members[other.ID-1].LastHeard) {
		t.Errorf("%+v", list)
	}
	c.AddJoiner(other).Start()
	c.AwaitMembers(c.RunningNodes(), c.RunningNodes()...)
	dead.Start()
	awaitFault(dead, "was removed")
}

// TestWipedNodeWaitsForReplacement checks that --join at the address of a dead voter waits for
// cluster.replace_after.
func TestWipedNodeWaitsForReplacement(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: []string{"SCRIBE_CLUSTER_REPLACE_AFTER=3s"}})
	c.Leader().AwaitSigned()
	emptied := c.AddJoiner(c.Except(c.Leader())[0])
	emptied.Start()
	c.AwaitMembers(c.RunningNodes(), c.RunningNodes()...)
	emptied.Kill()
	emptied.Wipe()
	emptied.Start()
	c.AwaitReady(emptied)
}
