package regional

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// requestChange returns the outcome of a membership change that was started on p.
func (w *world) requestChange(p *process, op membership.Op, id uint64) error {
	return w.awaitChange(p, func(deadline time.Time) *node.PendingChange { return p.Driver().BeginChange(op, id, deadline) })
}

// joinReplica asks contact to add a replica on a new machine, and starts it if that succeeds.
func (w *world) joinReplica(contact *process, id uint64, region string) (*process, error) {
	p := w.addMachine(id, region)
	r := nodeapi.JoinRequest{NodeID: id, Instance: 100 + uint64(p.machine), RaftAddr: p.raftAddr, HTTPAddr: p.httpAddr, Region: region, Learner: true}
	err := w.awaitChange(contact, func(deadline time.Time) *node.PendingChange { return contact.Driver().BeginJoin(r, deadline) })
	if s := contact.Status(); err == nil {
		p.join = &datadir.JoinInfo{ClusterID: s.ClusterID, LedgerID: s.LedgerID, Members: s.Members, Instance: r.Instance}
		p.start()
	}
	return p, err
}

// newSingleReplicaWorld returns a world whose only replica is us[0].
func newSingleReplicaWorld(t *testing.T, lease time.Duration) *world {
	w := newWorld(t, 1, lease)
	for _, p := range w.survivors[1:] {
		w.must(w.requestChange(w.eu[0], membership.Leave, p.id))
		crash(p)
	}
	w.survivors = w.us[:1]
	w.runFor(time.Second)
	return w
}

func (w *world) restart(nodes ...*process) {
	crash(nodes...)
	for _, p := range nodes {
		p.start()
	}
}

// TestChangesDoNotReviveTheOldSide changes the members of a cluster whose only replica has failed
// over. The lease must stay out of its reach.
func TestChangesDoNotReviveTheOldSide(t *testing.T) {
	t.Parallel()
	w := newSingleReplicaWorld(t, 2*time.Second)
	old, replica := w.eu[0], w.us[0]
	w.cutOff()
	f := w.failOver(replica, false)
	done := w.now
	for range 2 {
		_, joined := w.joinReplica(old, 6, "ap")
		_, replaced := w.joinReplica(old, replica.id, "us")
		for i, err := range []error{joined, replaced, w.requestChange(old, membership.Leave, replica.id)} {
			if !strings.Contains(fmt.Sprint(err), "no confirmation from node 4") {
				t.Fatalf("change %d: %v", i, err)
			}
		}
		w.eu[2].region = "ap" // as a member of the electorate, it would grant a lease
		w.restart(w.eu...)
		w.runFor(4 * time.Second)
	}
	if last := w.lastAck(f.Cluster); last > done {
		t.Errorf("the old side acknowledged a write %v after the failover", last-done)
	}
	w.healLinks()
	w.awaitFenced(w.eu...)
}

// TestPartitionDuringAJoin cuts off the only replica after it has approved a second one, but before
// it has the new membership. The leader continues with the second one's lease.
func TestPartitionDuringAJoin(t *testing.T) {
	t.Parallel()
	w := newSingleReplicaWorld(t, 2*time.Second)
	replica := w.us[0]
	second, err := w.joinReplica(w.eu[0], 6, "ap")
	w.must(err)
	w.setLinks(w.survivors, []*process{second}, link{cut: true})
	w.cutOff()
	w.restart(w.eu[0], w.eu[1], w.eu[2], replica)
	w.awaitWrite(second.ClusterID())
	if n := len(replica.Status().Members); n != 4 {
		t.Fatalf("the replica knows %d members, so the cut came too late", n)
	}
	w.wantRejection(replica, failover.Request{Confirm: true}, "the membership was changing")
}

// TestForcedRemovalResumesWrites checks the remedy for replicas that are permanently lost.
func TestForcedRemovalResumesWrites(t *testing.T) {
	t.Parallel()
	w := newSingleReplicaWorld(t, 2*time.Second)
	crash(w.us[0])
	w.runFor(w.lease)
	if err := w.requestChange(w.eu[0], membership.ForceLeave, w.us[0].id); err == nil {
		t.Fatal("a replica that may have failed over was removed without accepting a split brain")
	}
	w.must(w.requestChange(w.eu[0], membership.SplitLeave, w.us[0].id))
	w.awaitWrite(w.eu[0].ClusterID())
}

// TestFailoverByRemovedReplica checks that the cluster of a removed replica is fenced, and that the
// real cluster is not, even if it has reused the ID or has failed over itself.
func TestFailoverByRemovedReplica(t *testing.T) {
	for _, c := range []struct {
		name      string
		id        uint64 // of the replica that replaces it
		failsOver bool
	}{{"replaced", 6, false}, {"its ID is reused", 4, false}, {"after a real failover", 6, true}} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := newSingleReplicaWorld(t, 0)
			removed := w.us[0]
			w.cutOff()
			w.must(w.requestChange(w.eu[0], membership.Leave, removed.id))
			next, err := w.joinReplica(w.eu[0], c.id, "ap")
			w.must(err)
			w.setLinks(w.survivors, []*process{next}, link{cut: true})
			w.awaitReady(next)
			members := append(slices.Clone(w.eu), next)
			if c.failsOver {
				w.setLinks(w.eu, members[3:], link{cut: true})
				members = members[3:]
				w.awaitNoLeader(members)
				w.failOver(next, false)
			}
			w.failOver(removed, false)
			if c.failsOver { // the former voters pass the news on, and are fenced by the real failover
				w.setLinks(w.eu, members, link{})
				w.awaitFenced(w.eu...)
			}
			w.healLinks()
			w.await("the fence", w.survivors, func(s nodeapi.Status) bool { return s.FaultCode == condition.FailoverVoid })
			w.restart(removed)
			w.runFor(2 * time.Second)
			w.awaitFenced(removed)
			w.awaitReady(members...)
			if id, err := identity.Read(members[0].disk, dataDir); !c.failsOver && (err != nil || !slices.Contains(id.VoidClusters, removed.ClusterID())) {
				t.Errorf("after a restart, the real cluster would not take the archive back: %+v, %v", id, err)
			}
		})
	}
}

// TestRemovedReplicaCannotFailOver checks that a replica that learns of its removal during the
// survey stops there.
func TestRemovedReplicaCannotFailOver(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, 0)
	removed := w.us[:1]
	w.setLinks(removed, w.all, link{cut: true})
	w.must(w.requestChange(w.eu[0], membership.Leave, removed[0].id))
	w.runFor(time.Second)
	w.cutOff()
	w.setLinks(removed, w.survivors, link{})
	w.wantRejection(removed[0], failover.Request{Confirm: true, Force: true}, "was removed")
}

// TestLaterMemberLearnsOfFailovers checks that a member that joins a single-region cluster learns
// of every failover. As the leader, it would otherwise sweep the lost members' objects.
func TestLaterMemberLearnsOfFailovers(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, 0)
	w.cutOff()
	w.failOver(w.us[0], false)
	w.awaitVoters("us", w.survivors...)
	crash(w.us...)
	w.awaitNoLeader(w.ap)
	w.failOver(w.ap[0], false)
	w.awaitVoters("ap", w.ap...)
	later, err := w.joinReplica(w.ap[0], 4, "ap")
	w.must(err)
	w.setLinks(w.eu, []*process{later}, link{cut: true})
	w.runUntil("both failovers in IDENTITY", func() bool {
		id, err := identity.Read(later.disk, dataDir)
		return err == nil && id.Failover != nil && len(id.EarlierFailovers) == 1
	})
}
