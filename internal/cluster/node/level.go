package node

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// A node opens and replays a directory of any feature level, but writes only the formats of
// identity.Floor and above. One gate keeps those formats out of a cluster that is still below it:
//
//  1. The transport sends nothing to a program below the floor. A node therefore wins an election only
//     with a quorum of programs that support the floor, and never helps an older one to win or to commit.
//  2. A leader below the floor marks its directory, and proposes the floor before anything else
//     (confChanger.raiseToFloor). It needs only a quorum, because a cluster with a member down would
//     otherwise not serve at all. The initial membership of a new ledger is raised in the same way.
//  3. Until the floor is committed, a node proposes no command and confirms no read, and so is not
//     ready. The tasks that write on their own wait too.
//
// A member that neither leads nor receives the floor keeps a directory that its former release can open.

// RequireLevel returns a *nodeapi.Unavailable unless the cluster has committed a feature level. A feature
// above identity.Floor calls it before it writes anything. The argument feature must be a plural noun.
func (n *Node) RequireLevel(level uint16, feature string) error {
	if n.level.hasReached(level) {
		return nil
	}
	return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: fmt.Sprintf("%s require feature level %d: %s",
		feature, level, n.net.levels().Blocker(n.status.Load().Members, level))}
}

// committedLevel is the highest feature level that this node knows to be committed. Unlike the level of
// the newest membership, another leader cannot take it back. Any goroutine may read it.
type committedLevel struct {
	level        atomic.Uint32
	floorReached chan struct{} // closed once level is at least identity.Floor
}

// advance records that a membership with the given level is committed. Only the owner of the core may
// call it.
func (c *committedLevel) advance(level uint16) {
	if c.hasReached(level) {
		return
	}
	wasBelowFloor := c.isBelowFloor()
	c.level.Store(uint32(level))
	if wasBelowFloor && !c.isBelowFloor() {
		close(c.floorReached)
	}
}

func (c *committedLevel) hasReached(level uint16) bool { return c.level.Load() >= uint32(level) }

func (c *committedLevel) isBelowFloor() bool { return !c.hasReached(identity.Floor) }

// floorMonitor finds out whether the cluster needs an operator to reach the floor. It runs on the raft
// loop.
type floorMonitor struct {
	opts         *Options
	status       *atomic.Pointer[raft.Status]
	level        *committedLevel
	net          *peerNetwork
	identity     *datadir.Dir
	health       *health
	queue        *proposalQueue
	reads        *readIndexer
	leaderStatus *leaderStatusExchange

	idleLeader uint64 // the leader that idleTicks refers to
	idleTicks  int    // the ticks at which this node had that leader's whole log, without the floor
}

// tick publishes the fault of a node that cannot reach the floor, and rejects the requests that wait.
func (f *floorMonitor) tick() {
	cause := f.findObstacle()
	if cause == "" {
		f.health.floorFault.Store(nil)
		return
	}
	fault := condition.Report{Code: condition.Outdated, Message: fmt.Sprintf("this release needs feature level %d, but %s; %s",
		identity.Floor, cause, identity.FloorRemedies)}
	if was := f.health.floorFault.Swap(&fault); was == nil || *was != fault {
		f.opts.Logger.Error(fault.Message)
	}
	rejection := &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: fault.Message}
	f.queue.rejectAll(rejection)
	f.reads.rejectPending(rejection)
}

// findObstacle returns the reason why the cluster stays below the floor, or "" if there is none.
func (f *floorMonitor) findObstacle() string {
	st := f.status.Load()
	if !f.level.isBelowFloor() || st.Members.Level >= identity.Floor || st.Role == raft.Leader {
		return ""
	}
	if st.Leader != 0 && !f.isOlder(st.Leader) {
		// Older members do not matter to a leader that supports the floor. It may have raised the level
		// in a part of the log that this node still lacks. Only 0.9.0 waits for a confirmation instead.
		if f.countIdleTicks(st) < 2*f.opts.ElectionTicks {
			return ""
		}
		return fmt.Sprintf("the leader, node %d, keeps the cluster at level %d", st.Leader, st.Members.Level)
	}
	peers := otherMembers(st, f.opts.NodeID)
	for _, contact := range f.identity.Record.Contacts { // a node that has just joined knows only these
		peers = append(peers, contact.NodeID)
	}
	i := slices.IndexFunc(peers, f.isOlder)
	if i < 0 {
		return ""
	}
	level, _ := f.net.peerLevel(peers[i])
	return fmt.Sprintf("node %d runs a release that supports only level %d", peers[i], level)
}

// isOlder reports whether a member is known to run a program below the floor.
func (f *floorMonitor) isOlder(id uint64) bool {
	level, isKnown := f.net.peerLevel(id)
	return isKnown && level < identity.Floor
}

// countIdleTicks updates and returns idleTicks.
func (f *floorMonitor) countIdleTicks(st *raft.Status) int {
	if f.idleLeader != st.Leader {
		f.idleLeader, f.idleTicks = st.Leader, 0
	}
	reported := f.leaderStatus.latest.Load()
	if reported != nil && reported.from == st.Leader && reported.last <= st.Last {
		f.idleTicks++
	}
	return f.idleTicks
}
