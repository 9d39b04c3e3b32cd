package cluster

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func promote(p *e2e.Peer, who *e2e.Peer) {
	p.ChangeMembers("promote", fmt.Sprintf(`{"node_id":%d}`, who.ID))
}

// TestMembership grows a cluster from three members to five and shrinks it to a different three,
// with writers on all nodes. Every write must succeed when retried.
func TestMembership(t *testing.T) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: []string{"SCRIBE_CLUSTER_LEARNER=false"}})
	n := func(id int) *e2e.Peer { return c.Nodes[id-1] }
	f := c.StartTraffic("change", 6, 500, c.Nodes...)
	f.AwaitAck(time.Now())
	step := func(what string, do func()) {
		t.Helper()
		f.AwaitAck(time.Now())
		began := time.Now()
		do()
		f.AwaitAck(time.Now())
		gap, at := f.LongestGap(began, time.Now())
		t.Logf("%-40s %6v; longest write stall %v, starting at %v", what, time.Since(began).Round(time.Millisecond),
			gap.Round(time.Millisecond), at.Round(time.Millisecond))
		if t.Failed() {
			t.FailNow()
		}
	}
	step("two join", func() {
		for _, through := range c.Nodes[:2:2] {
			c.AddJoiner(through).Start()
		}
		c.AwaitReady(n(4), n(5))
		c.AwaitMembers(c.Nodes, c.Nodes...)
		f.SetTargets(c.Nodes...)
	})
	step("leadership goes to a new member", func() {
		c.Except(c.Leader(), n(4))[0].Transfer(n(4))
		if leader := c.Leader(); leader != n(4) {
			t.Errorf("node %d leads after the transfer to node 4", leader.ID)
		}
	})
	step("a dead member is replaced", func() {
		n(2).Kill()
		c.Except()[0].Leave(n(2))
		c.AddJoiner(n(3)).Start()
		c.AwaitReady(n(6))
		c.AwaitMembers(c.RunningNodes(), c.RunningNodes()...)
		f.SetTargets(c.RunningNodes()...)
	})
	step("a learner joins and is promoted", func() {
		p := c.AddJoiner(n(1))
		p.Start("SCRIBE_CLUSTER_LEARNER=true")
		c.AwaitReady(p)
		members, err := p.Members()
		if m := members[p.ID]; err != nil || m.Voter || m.Role != "learner" {
			t.Errorf("the learner is %+v, %v", m, err)
		}
		promote(p, p)
		c.AwaitMembers(c.RunningNodes(), c.RunningNodes()...)
	})
	var gone []*e2e.Peer
	step("the leader leaves", func() {
		gone = append(gone, c.Leader())
		gone[0].Leave(gone[0])
		c.AwaitMembers(c.Except(gone...), c.Except(gone...)...)
	})
	step("two others leave", func() {
		gone = append(gone, c.Except(c.Leader(c.Except(gone...)...), gone[0])[:2]...)
		gone[1].Leave(gone[1]) // sent to the departing node
		c.Except(gone...)[0].Leave(gone[2])
		c.AwaitMembers(c.Except(gone...), c.Except(gone...)...)
	})
	f.SetTargets(c.Except(gone...)...)
	step("removed nodes learn of their removal", func() {
		for _, p := range gone {
			awaitRemoved(c, p)
		}
	})
	step("one of them is started again", func() {
		wantStableTerm(c, f, c.Except(gone...), func() {
			gone[1].Kill()
			gone[1].Start()
			awaitRemoved(c, gone[1])
		})
		for _, p := range gone {
			began := time.Now()
			p.Stop()
			e2e.WantWithin(t, "shutdown of a removed node", time.Since(began), 3*time.Second)
		}
	})
	f.End()
	members := c.RunningNodes()
	if len(members) != 3 {
		t.Fatalf("%d nodes are left", len(members))
	}
	t.Logf("%d writes acknowledged", len(f.Acks))
	f.Verify(t, c.ReplayAll(members...))
}

// awaitRemoved waits until a node reports its removal in /health and in its log.
func awaitRemoved(c *e2e.Cluster, p *e2e.Peer) {
	c.T.Helper()
	awaitFault(p, "removed from the cluster")
}

// awaitFault waits until /health returns 503 with text and the log contains text too.
func awaitFault(p *e2e.Peer, text string) {
	p.C.T.Helper()
	e2e.Eventually(p.C.T, func() string {
		a, err := p.Try(e2e.QuickClient, "GET", "/health", nil)
		switch {
		case err != nil:
			return err.Error()
		case a.Status != 503 || !strings.Contains(string(a.Body), text):
			return fmt.Sprintf("node %d: status %d: %s", p.ID, a.Status, a.Body)
		}
		return ""
	})
	p.AwaitLine(text)
}

// wantStableTerm calls do, which must not disturb nodes. Until 1.5 seconds after it returns, which
// exceeds the election timeout, their term must not change and writes must continue.
func wantStableTerm(c *e2e.Cluster, f *e2e.Traffic, nodes []*e2e.Peer, do func()) {
	c.T.Helper()
	c.Leader(nodes...)
	before := nodes[0].Status()
	began := time.Now()
	do()
	for end := time.Now().Add(1500 * time.Millisecond); time.Now().Before(end); {
		f.AwaitAck(time.Now())
	}
	gap, _ := f.LongestGap(began, time.Now())
	for _, p := range nodes {
		if st := p.Status(); st.Term != before.Term || st.Leader != before.Leader {
			c.T.Errorf("node %d: term %d, leader %d; it was %d, %d", p.ID, st.Term, st.Leader, before.Term, before.Leader)
		}
	}
	c.T.Logf("stable in term %d for %v; longest write stall %v", before.Term,
		time.Since(began).Round(time.Millisecond), gap.Round(time.Millisecond))
	e2e.WantWithin(c.T, "longest time without an acknowledged write", gap, 500*time.Millisecond)
}

// TestWipedMember checks that a member that returns without its data is kept out and reports why,
// since it may have forgotten votes and acknowledgements. Once removed, it can rejoin with its old
// ID.
func TestWipedMember(t *testing.T) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	f := c.StartTraffic("wiped", 4, 500, c.Nodes...)
	f.AwaitAck(time.Now())
	c.AwaitMembers(c.Nodes, c.Nodes...)
	wiped := c.Except(c.Leader())[0]
	others := c.Except(wiped)
	f.SetTargets(others...)
	wiped.Kill()
	wiped.Wipe()
	wantStableTerm(c, f, others, func() {
		wiped.Start()
		awaitFault(wiped, fmt.Sprintf("scribe leave %d", wiped.ID))
	})
	if a, err := wiped.Try(http.DefaultClient, "GET", "/v1/kv/wiped/w0/0", nil); err != nil || a.Status != 503 {
		t.Errorf("a read at the wiped node: %+v, %v", a, err)
	}
	wiped.Kill()
	wiped.Wipe()
	others[0].Leave(wiped)
	wiped.Args = []string{"--node-id", fmt.Sprint(wiped.ID), "--listen", wiped.Addr, "--raft-listen", wiped.Raft, "--join",
		others[0].Addr}
	wiped.Start()
	c.AwaitReady(wiped)
	c.AwaitMembers(c.Nodes, c.Nodes...)
	f.SetTargets(c.Nodes...)
	f.AwaitAck(time.Now())
	f.End()
	f.Verify(t, c.ReplayAll(c.Nodes...))
}

// TestRolledBackMember restores a member's directory from a copy that lacks entries it has since
// acknowledged. The member must report this and recover all entries and its vote automatically.
func TestRolledBackMember(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	f := c.StartTraffic("put back", 4, 500, c.Nodes...)
	f.AwaitAck(time.Now())
	c.AwaitMembers(c.Nodes, c.Nodes...)
	m := c.Except(c.Leader())[0]
	others := c.Except(m)
	f.SetTargets(others...)
	e2e.AwaitSigningKey(t, m)
	m.Stop()
	older := e2e.CopyDir(t, m.Dir)
	m.Start()
	c.AwaitReady(m)
	f.AwaitAck(time.Now())
	m.Kill()
	m.Wipe()
	if err := os.CopyFS(m.Dir, os.DirFS(older)); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(filepath.Join(m.Dir, "signing-key"), 0o600); err != nil { // CopyFS drops the mode
		t.Fatal(err)
	}
	m.Start()
	m.AwaitLine("its directory was put back from an older copy")
	c.AwaitReady(m)
	c.AwaitMembers(c.Nodes, c.Nodes...)
	f.SetTargets(c.Nodes...)
	f.AwaitAck(time.Now())
	f.End()
	f.Verify(t, c.ReplayAll(c.Nodes...))
}
