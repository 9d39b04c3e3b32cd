package node

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// A member keeps up with a stalled one if that one waits stallRatio times as long.
	stallRatio = 4
	// A leader is slow if its typical sync takes minSlowSync, and slowRatio times as long as a
	// follower's. It hands over once that has lasted for slowTime.
	minSlowSync, slowRatio, slowTime = 50 * time.Millisecond, 8, 10 * time.Second
	// suspectTime is how long a disk that has cost its member the leadership must work well again.
	suspectTime = 5 * time.Minute
)

// slowDiskGuard keeps a stalled or slow disk from holding up the cluster. It runs on the raft loop.
//
// Heartbeats need no disk, so Raft never replaces such a leader. A member applies only the entries that
// are durable on its own disk, so it also holds up all of its own clients. The guard acts only if other
// members are much faster. If all disks are slow, another leader or another node would not help.
type slowDiskGuard struct {
	opts         *Options
	status       *atomic.Pointer[raft.Status]
	syncs        *syncTimer
	raft         *raftState
	health       *health
	memberDisks  *memberDisks
	leaderStatus *leaderStatusExchange
	waiters      *waiters
	queue        *proposalQueue
	reads        *readIndexer

	wasStalled     bool
	slowFor        time.Duration // how long this leader has been slow
	syncsBefore    uint64        // the number of syncs before that time
	nextTransferAt uint64        // a tick
}

func (g *slowDiskGuard) tick() {
	g.syncs.tick()
	st, own := g.status.Load(), g.syncs.speed()
	g.logChange(own)
	keepsUp := func(other diskSpeed) bool { return other.keepsUpWith(own) }
	isOutpaced := own.isStalled && g.canOthersServe(st, keepsUp)
	isBypassed := isOutpaced && st.Role != raft.Leader
	g.health.isBypassed.Store(isBypassed)
	faster := g.trackSlowness(st, own)
	switch {
	case isBypassed:
		g.dismissClients()
	case isOutpaced:
		to := g.memberDisks.pickSuccessor(st, func(s successor) bool {
			// A voter that cannot flush still serves for a while. It would hand back to a merely slow leader.
			isLastResort := own.isFrozen() && s.fitness == fitnessImpaired
			return (s.fitness.canLead() || isLastResort) && keepsUp(s.report.speed)
		})
		g.handOver(to.id, "this node's disk has stalled")
	case faster != 0:
		g.handOver(faster, fmt.Sprintf("this node's disk takes %v for a sync", own.typical.Round(time.Millisecond)))
	}
}

// keepsUpWith reports whether this disk serves much better than a stalled one. A disk whose syncs are
// merely slow reports a stall as well, but it must still take over from one that is frozen.
func (s diskSpeed) keepsUpWith(stalled diskSpeed) bool {
	return !s.isFrozen() && s.peak <= stalled.peak/stallRatio
}

func (g *slowDiskGuard) logChange(own diskSpeed) {
	switch {
	case own.isStalled && !g.wasStalled:
		g.opts.Logger.Error("this node's disk has stalled", "dir", g.opts.Dir)
	case !own.isStalled && g.wasStalled:
		g.opts.Logger.Info("this node's disk completes writes again", "dir", g.opts.Dir, "waited", own.peak)
	}
	g.wasStalled = own.isStalled
}

// canOthersServe reports whether a quorum of the other members is up, has space, and has disks that are
// fast enough. Unless this node leads, the quorum must include the leader.
func (g *slowDiskGuard) canOthersServe(st *raft.Status, isFastEnough func(diskSpeed) bool) bool {
	isWell := make(map[uint64]bool)
	peers, _ := g.leaderStatus.peerStatus(st)
	for _, p := range peers {
		disk := g.leaderStatus.diskOf(p.ID)
		isWell[p.ID] = p.ID != st.ID && p.Active && !disk.isLow && isFastEnough(disk.diskSpeed)
	}
	hasLeader := st.Role == raft.Leader || isWell[st.Leader]
	return hasLeader && st.Members.Tally(isWell) == raft.VoteWon
}

// trackSlowness returns the voter that should take over because this leader has stayed slow, or 0.
func (g *slowDiskGuard) trackSlowness(st *raft.Status, own diskSpeed) (faster uint64) {
	if st.Role == raft.Leader && own.typical >= minSlowSync && !own.isStalled {
		// A suspect may be fast only as long as it does not lead, which would make leadership circle.
		faster = g.memberDisks.pickSuccessor(st, func(s successor) bool {
			typical := s.report.speed.typical
			return s.fitness == fitnessSound && typical > 0 && typical <= own.typical/slowRatio
		}).id
	}
	syncs := g.syncs.countSyncs()
	isWorking := func(other diskSpeed) bool { return !other.isStalled && other.peak <= minStallTime }
	if faster == 0 || !g.canOthersServe(st, isWorking) {
		g.slowFor, g.syncsBefore = 0, syncs
		return 0
	}
	g.slowFor += g.opts.Heartbeat
	// Without new samples, a short hiccup before an idle period would seem to last.
	hasNewMedian := syncs-g.syncsBefore > typicalSamples/2
	if g.slowFor < slowTime || !hasNewMedian {
		return 0
	}
	return faster
}

func (g *slowDiskGuard) handOver(to uint64, reason string) {
	isTransferring := g.status.Load().Transferee != 0
	if to == 0 || isTransferring || g.raft.ticks < g.nextTransferAt {
		return
	}
	g.nextTransferAt = g.raft.ticks + uint64(2*g.opts.ElectionMaxTicks)
	if err := g.raft.core.Transfer(to); err != nil {
		return // Another transfer is in progress.
	}
	g.syncs.suspect(suspectTime)
	g.opts.Logger.Warn(reason+"; transferring leadership", "dir", g.opts.Dir, "node_id", to)
}

// dismissClients ends the requests that wait for this node's disk, so that they are retried elsewhere.
// Writes that it has forwarded end with the leader's response.
func (g *slowDiskGuard) dismissClients() {
	rejection := &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node cannot serve requests: " + bypassedReason}
	g.reads.rejectConfirmed(rejection)
	g.queue.returnForwarded()
	g.queue.rejectAll(rejection)
	g.waiters.rejectAll(&nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
		Detail: "the leader's disk stalled before the write was confirmed"})
}

// bypassedReason is for clients, so it does not name the directory.
const bypassedReason = "its disk has stalled; use another node"

// stallWarning describes a stalled disk, or returns the zero Report.
func stallWarning(dir string, speed diskSpeed) condition.Report {
	if !speed.isStalled {
		return condition.Report{}
	}
	return condition.Report{Code: condition.DiskStalled,
		Message: fmt.Sprintf("the disk of %s has stalled: a write to the log has waited for %v", dir, speed.peak.Round(time.Second))}
}
