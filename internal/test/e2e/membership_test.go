package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// changeMembers requests a membership change and waits until it is committed. It retries after a
// failed or indeterminate attempt, which is safe because joins and leaves are idempotent.
func (p *peer) changeMembers(what, body string) {
	p.c.t.Helper()
	client := newHTTPClient(p.c.t)
	eventually(p.c.t, func() string {
		a, v, err := p.attempt(client, waitTimeout, "POST", "/cluster/"+what, []byte(body), "Content-Type", "application/json")
		if v == malformed || v == definite && a.status != 200 {
			p.c.t.Fatalf("%s %s at node %d: status %d: %.300s (%v)", what, body, p.id, a.status, a.body, err)
		}
		if v != definite {
			return fmt.Sprintf("%s %s at node %d: %+v, %v", what, body, p.id, a, err)
		}
		return ""
	})
}

func (p *peer) leave(gone *peer)  { p.changeMembers("leave", fmt.Sprintf(`{"node_id":%d}`, gone.id)) }
func (p *peer) promote(who *peer) { p.changeMembers("promote", fmt.Sprintf(`{"node_id":%d}`, who.id)) }
func (p *peer) transfer(who *peer) {
	p.changeMembers("transfer", fmt.Sprintf(`{"node_id":%d}`, who.id))
}

// TestMembership grows a cluster from three members to five and shrinks it to a different three,
// with writers on all nodes. Every write must succeed when retried.
func TestMembership(t *testing.T) {
	c := formCluster(t, clusterOptions{env: []string{"SCRIBE_CLUSTER_LEARNER=false"}})
	n := func(id int) *peer { return c.nodes[id-1] }
	f := c.startTraffic("change", 6, 500, c.nodes...)
	f.awaitAck(time.Now())
	step := func(what string, do func()) {
		t.Helper()
		f.awaitAck(time.Now())
		began := time.Now()
		do()
		f.awaitAck(time.Now())
		gap, at := f.longestGap(began, time.Now())
		t.Logf("%-40s %6v; longest write stall %v, starting at %v", what, time.Since(began).Round(time.Millisecond),
			gap.Round(time.Millisecond), at.Round(time.Millisecond))
		if t.Failed() {
			t.FailNow()
		}
	}
	step("two join", func() {
		for _, through := range c.nodes[:2:2] {
			c.addJoiner(through).start()
		}
		c.awaitReady(n(4), n(5))
		c.awaitMembers(c.nodes, c.nodes...)
		f.setTargets(c.nodes...)
	})
	step("leadership goes to a new member", func() {
		c.except(c.leader(), n(4))[0].transfer(n(4))
		if leader := c.leader(); leader != n(4) {
			t.Errorf("node %d leads after the transfer to node 4", leader.id)
		}
	})
	step("a dead member is replaced", func() {
		n(2).kill()
		c.except()[0].leave(n(2))
		c.addJoiner(n(3)).start()
		c.awaitReady(n(6))
		c.awaitMembers(c.runningNodes(), c.runningNodes()...)
		f.setTargets(c.runningNodes()...)
	})
	step("a learner joins and is promoted", func() {
		p := c.addJoiner(n(1))
		p.start("SCRIBE_CLUSTER_LEARNER=true")
		c.awaitReady(p)
		members, err := p.members()
		if m := members[p.id]; err != nil || m.Voter || m.Role != "learner" {
			t.Errorf("the learner is %+v, %v", m, err)
		}
		p.promote(p)
		c.awaitMembers(c.runningNodes(), c.runningNodes()...)
	})
	var gone []*peer
	step("the leader leaves", func() {
		gone = append(gone, c.leader())
		gone[0].leave(gone[0])
		c.awaitMembers(c.except(gone...), c.except(gone...)...)
	})
	step("two others leave", func() {
		gone = append(gone, c.except(c.leader(c.except(gone...)...), gone[0])[:2]...)
		gone[1].leave(gone[1]) // sent to the departing node
		c.except(gone...)[0].leave(gone[2])
		c.awaitMembers(c.except(gone...), c.except(gone...)...)
	})
	f.setTargets(c.except(gone...)...)
	step("removed nodes learn of their removal", func() {
		for _, p := range gone {
			c.awaitRemoved(p)
		}
	})
	step("one of them is started again", func() {
		c.wantStableTerm(f, c.except(gone...), func() {
			gone[1].kill()
			gone[1].start()
			c.awaitRemoved(gone[1])
		})
		for _, p := range gone {
			began := time.Now()
			p.stop()
			wantWithin(t, "shutdown of a removed node", time.Since(began), 3*time.Second)
		}
	})
	f.end()
	members := c.runningNodes()
	if len(members) != 3 {
		t.Fatalf("%d nodes are left", len(members))
	}
	t.Logf("%d writes acknowledged", len(f.acks))
	f.verify(t, c.replayAll(members...))
}

// awaitRemoved waits until a node reports its removal in /health and in its log.
func (c *cluster) awaitRemoved(p *peer) {
	c.t.Helper()
	p.awaitFault("removed from the cluster")
}

// awaitFault waits until /health returns 503 with text and the log contains text too.
func (p *peer) awaitFault(text string) {
	p.c.t.Helper()
	eventually(p.c.t, func() string {
		a, err := p.try(quickClient, "GET", "/health", nil)
		switch {
		case err != nil:
			return err.Error()
		case a.status != 503 || !strings.Contains(string(a.body), text):
			return fmt.Sprintf("node %d: status %d: %s", p.id, a.status, a.body)
		}
		return ""
	})
	p.awaitLine(text)
}

// wantStableTerm calls do, which must not disturb nodes. Until 1.5 seconds after it returns, which
// exceeds the election timeout, their term must not change and writes must continue.
func (c *cluster) wantStableTerm(f *traffic, nodes []*peer, do func()) {
	c.t.Helper()
	c.leader(nodes...)
	before := nodes[0].status()
	began := time.Now()
	do()
	for end := time.Now().Add(1500 * time.Millisecond); time.Now().Before(end); {
		f.awaitAck(time.Now())
	}
	gap, _ := f.longestGap(began, time.Now())
	for _, p := range nodes {
		if st := p.status(); st.Term != before.Term || st.Leader != before.Leader {
			c.t.Errorf("node %d: term %d, leader %d; it was %d, %d", p.id, st.Term, st.Leader, before.Term, before.Leader)
		}
	}
	c.t.Logf("stable in term %d for %v; longest write stall %v", before.Term,
		time.Since(began).Round(time.Millisecond), gap.Round(time.Millisecond))
	wantWithin(c.t, "longest time without an acknowledged write", gap, 500*time.Millisecond)
}

// TestWipedMember checks that a member that returns without its data is kept out and reports why,
// since it may have forgotten votes and acknowledgements. Once removed, it can rejoin with its old
// ID.
func TestWipedMember(t *testing.T) {
	c := formCluster(t, clusterOptions{})
	f := c.startTraffic("wiped", 4, 500, c.nodes...)
	f.awaitAck(time.Now())
	c.awaitMembers(c.nodes, c.nodes...)
	wiped := c.except(c.leader())[0]
	others := c.except(wiped)
	f.setTargets(others...)
	wiped.kill()
	wiped.wipe()
	c.wantStableTerm(f, others, func() {
		wiped.start()
		wiped.awaitFault(fmt.Sprintf("scribe leave %d", wiped.id))
	})
	if a, err := wiped.try(http.DefaultClient, "GET", "/v1/kv/wiped/w0/0", nil); err != nil || a.status != 503 {
		t.Errorf("a read at the wiped node: %+v, %v", a, err)
	}
	wiped.kill()
	wiped.wipe()
	others[0].leave(wiped)
	wiped.args = []string{"--node-id", fmt.Sprint(wiped.id), "--listen", wiped.addr, "--raft-listen", wiped.raft, "--join",
		others[0].addr}
	wiped.start()
	c.awaitReady(wiped)
	c.awaitMembers(c.nodes, c.nodes...)
	f.setTargets(c.nodes...)
	f.awaitAck(time.Now())
	f.end()
	f.verify(t, c.replayAll(c.nodes...))
}

// TestRolledBackMember restores a member's directory from a copy that lacks entries it has since
// acknowledged. The member must report this and recover all entries and its vote automatically.
func TestRolledBackMember(t *testing.T) {
	c := formCluster(t, clusterOptions{})
	f := c.startTraffic("put back", 4, 500, c.nodes...)
	f.awaitAck(time.Now())
	c.awaitMembers(c.nodes, c.nodes...)
	m := c.except(c.leader())[0]
	others := c.except(m)
	f.setTargets(others...)
	awaitSigningKey(t, m)
	m.stop()
	older := copyDir(t, m.dir)
	m.start()
	c.awaitReady(m)
	f.awaitAck(time.Now())
	m.kill()
	m.wipe()
	if err := os.CopyFS(m.dir, os.DirFS(older)); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(filepath.Join(m.dir, "signing-key"), 0o600); err != nil { // CopyFS drops the mode
		t.Fatal(err)
	}
	m.start()
	m.awaitLine("its directory was put back from an older copy")
	c.awaitReady(m)
	c.awaitMembers(c.nodes, c.nodes...)
	f.setTargets(c.nodes...)
	f.awaitAck(time.Now())
	f.end()
	f.verify(t, c.replayAll(c.nodes...))
}
