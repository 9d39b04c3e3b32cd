package node

import (
	"errors"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/catchup"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// raftState holds the Raft core and its logical clock, which the components on the raft loop share.
// Only the raft loop may use it, except where noted.
type raftState struct {
	opts *Options

	// core and incarnation are set when the core is opened, and never change afterwards. core is
	// nil during a rebuild. Any goroutine may read incarnation.
	core        *raft.Core
	incarnation uint64 // identifies this run of the node; random, with largeBatchBit clear

	ticks        uint64         // ticks since Open
	soft         raft.SoftState // from the last Ready
	leaderSeenAt uint64         // the last tick at which a leader was known
	withdrawn    bool           // the core receives no messages because of a failover
}

// noLeaderTimeouts is how many maximum election timeouts a write or read waits for a leader.
const noLeaderTimeouts = 2

// leaderWaitExpired reports whether a request queued at tick since has waited too long for a leader
// to be elected.
func (r *raftState) leaderWaitExpired(since uint64) bool {
	return r.soft.Leader == 0 && r.ticks >= max(since, r.leaderSeenAt)+uint64(noLeaderTimeouts*r.opts.ElectionMaxTicks)
}

// durableTerm returns the term of the durable entry at index. Failovers also call it from outside
// the raft loop.
func (r *raftState) durableTerm(index uint64) (uint64, error) { return r.core.DurableTerm(index) }

// raftLoop drives the Raft core. It feeds the core with ticks and with the contents of the inbox,
// and runs the components that use the core in a fixed order.
type raftLoop struct {
	opts         *Options
	ledger       *ledger.Ledger
	rebuilding   *atomic.Bool
	rootsChanged *atomic.Bool
	steps        *stepCounters
	waiters      *waiters
	responses    *responseBuffer
	detector     *membership.Detector
	copier       *catchup.Copier
	failover     *failover.Agent
	lifecycle    *lifecycle
	net          *peerNetwork
	raft         *raftState
	clock        *clusterClock
	memberDisks  *memberDisks
	impairment   *impairmentMonitor
	queue        *proposalQueue
	reads        *readIndexer
	peers        *peerTracker
	leaderStatus *leaderStatusExchange
	writer       *logWriter
	cleaner      *logCleaner
	installer    *snapshotInstaller
	auth         *authState
	level        *committedLevel
	inbox        *inbox
	fail         func(error)

	// Components and state that only the raft loop uses.
	clockSurveyor *clockSurveyor
	forwarder     *forwarder
	proposer      *proposer
	maintenance   *maintenanceProposer
	introducer    *introducer
	confChanger   *confChanger
	tierMessenger *tierMessenger
	sessions      *sessionExchange
	placement     *leaderPlacement
	slowDisk      *slowDiskGuard
	router        *frameRouter
	dispatcher    *readyDispatcher
	publisher     *statusPublisher
	floor         *floorMonitor
	batch         inboxBatch // taken from the inbox in the current turn
}

// run runs the raft loop until the node stops or fails.
func (l *raftLoop) run() {
	ticker := time.NewTicker(l.opts.Heartbeat)
	defer ticker.Stop()
	for {
		if _, err := l.steps.raft.step(l.step); err != nil {
			return
		}
		select {
		case <-l.lifecycle.stop:
			return
		case <-l.lifecycle.failed:
			return
		case <-ticker.C:
			if _, err := l.steps.raft.step(func() (bool, error) { return true, l.tick() }); err != nil {
				return
			}
		case <-l.inbox.wakeup:
			// Let runnable writers enqueue first, so that one batch includes them all. This costs
			// nothing if there are none.
			runtime.Gosched()
		}
	}
}

// tick implements [Driver.Tick].
func (l *raftLoop) tick() error {
	if err := l.lifecycle.err(); err != nil {
		return err
	}
	if l.rebuilding.Load() {
		return nil
	}
	l.raft.ticks++
	now := l.clock.tick()
	if err := l.tickCore(); err != nil {
		l.fail(err)
		return err
	}
	if known := l.raft.core.SoftState(); known.Leader != 0 {
		l.raft.leaderSeenAt = l.raft.ticks
	}
	l.auth.tick(l.raft.core.SoftState())
	l.publisher.publish()
	l.tickFailover()
	l.introducer.introduce()
	l.floor.tick()
	l.peers.tick(now)
	l.clockSurveyor.pollClocks()
	l.clockSurveyor.logFaults(now)
	l.impairment.tick()
	l.memberDisks.limitCompactions()
	l.leaderStatus.broadcast()
	l.introducer.sendRollbackNotices()
	l.tierMessenger.broadcastPublished()
	l.sessions.broadcast()
	l.memberDisks.sendReport()
	l.memberDisks.updateQuorum()
	l.memberDisks.relayUploadNeeds()
	if l.installer.isStuck() {
		l.copier.WakeFetch()
	}
	l.slowDisk.tick()
	l.placement.handOverIfImpaired()
	l.placement.tickRegions(now)
	l.confChanger.expire()
	l.maintenance.updateHold()
	l.rootsChanged.Store(true)
	l.cleaner.wake()
	l.writer.wake() // to update the commit hint
	l.waiters.expire(now)
	l.forwarder.expireInFlight(now)
	l.forwarder.expireAwaitingApply(now)
	l.queue.expire(now)
	l.reads.expire(now)
	l.responses.flush()
	return nil
}

// tickCore ticks the core. An eager initial member that has seen no election ticks faster: each of
// its first ticks advances the core by a whole election timeout. That causes only a pre-vote, which
// does not disrupt other members.
func (l *raftLoop) tickCore() error {
	if l.failover.Passive() {
		return l.raft.core.TickPassive()
	}
	if l.opts.Eager && l.raft.ticks < uint64(l.opts.ElectionTicks) && l.raft.core.Status().Term == 0 {
		for range l.opts.ElectionMaxTicks {
			if err := l.raft.core.Tick(); err != nil {
				return err
			}
		}
	}
	return l.raft.core.Tick()
}

// tickFailover ticks the failover agent, and commits the whole log if the agent requires it.
func (l *raftLoop) tickFailover() {
	if _, none := l.net.current().(noNetwork); (!none || l.raft.withdrawn) && l.failover.Tick(l.raft.withdrawn) {
		l.raft.core.CommitAll()
	}
}

// step implements [Driver.Turn].
func (l *raftLoop) step() (worked bool, err error) {
	if err := l.lifecycle.err(); err != nil {
		return false, err
	}
	if worked, err = l.turn(); err != nil {
		l.fail(err)
	}
	return worked, err
}

// turn does the work of one step and reports whether there was any.
func (l *raftLoop) turn() (worked bool, err error) {
	if l.rebuilding.Load() {
		// The node takes no part in Raft until it has rebuilt its state from its peers.
		return false, nil
	}

	// Give the core everything that has arrived. A member that is fenced, or promised to a failover,
	// withdraws first. Otherwise it could still vote or acknowledge entries in its former cluster.
	l.inbox.swap(&l.batch)
	worked = !l.batch.isEmpty()
	l.withdrawIfHalted()
	progressed, err := l.advanceCore()
	if err != nil {
		return false, err
	}
	if err := l.router.handleFrames(l.batch.frames); err != nil {
		return false, err
	}

	// failover.Agent.Admit holds back writes only if the published role is leader. Publish a new
	// leader's role now, or its first writes would skip the check that no failover has replaced it.
	if l.raft.core.SoftState().Role == raft.Leader && l.publisher.status.Load().Role != raft.Leader {
		l.publisher.publish()
	}

	// A large frame can take long to arrive. Its progress shows that the peer is alive meanwhile.
	for _, peer := range l.batch.transferring {
		l.raft.core.ReportActivity(peer)
		l.detector.NoteContact(peer)
	}
	l.clock.recordAges()
	l.forwarder.resolveApplied()
	l.forwarder.markBroken(l.batch.broken)
	l.queue.push(l.batch.proposals)
	l.reads.push(l.batch.reads)
	l.confChanger.addLocal(l.batch.changes)
	if l.batch.connected {
		// A network was attached, and does not know the peers yet.
		l.peers.resendPeers()
	}
	l.batch.clear()

	l.reads.checkCaughtUp()
	if err := l.reads.requestReadIndex(); err != nil {
		return false, err
	}

	// A replica that has diverged must stop, instead of serving a state that differs from the
	// others.
	if err := l.checkDivergence(); err != nil {
		return false, err
	}
	if err := l.compactLog(); err != nil {
		return false, err
	}
	if err := l.restoreStagedSnapshot(); err != nil {
		return false, err
	}

	if err := l.propose(); err != nil {
		return false, err
	}

	// One Ready covers all proposals of this turn, so that they share a sync and their messages.
	dispatched, err := l.dispatcher.dispatchReady()
	l.responses.flush()
	return worked || progressed || dispatched, err
}

// propose passes the waiting commands and cluster changes to the core or to the leader.
func (l *raftLoop) propose() error {
	if l.level.isBelowFloor() {
		// Everything else stays queued. See level.go.
		return l.confChanger.raiseToFloor()
	}
	if err := l.maintenance.proposeCommands(); err != nil {
		return err
	}
	if err := l.proposer.proposeSignatures(); err != nil {
		return err
	}
	if err := l.confChanger.step(); err != nil {
		return err
	}
	return l.proposer.proposePending()
}

// withdrawIfHalted disconnects the core from its cluster while this member is promised to a
// failover or is fenced.
func (l *raftLoop) withdrawIfHalted() {
	l.raft.withdrawn = l.failover.Halted()
	if !l.raft.withdrawn {
		return
	}
	l.raft.core.Withdraw()
	clear(l.batch.frames)
	l.batch.frames = l.batch.frames[:0]
	l.forwarder.markBroken(memberIDs(l.peers.current))
	l.queue.rejectAll(&nodeapi.Unavailable{Reason: nodeapi.NotReady,
		Detail: "this node cannot accept writes: " + l.failover.Fault().Message})
	l.waiters.rejectAll(&nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
		Detail: "a failover or a recovery started before the write was confirmed"})
}

// advanceCore reports the progress of the log writer and the apply loop to the core. It reports
// whether there was any.
func (l *raftLoop) advanceCore() (advanced bool, err error) {
	done, applied := l.inbox.takeProgress()
	l.maintenance.markApplied(applied)
	if done == (raft.Progress{}) {
		return false, nil
	}
	return true, l.raft.core.Advance(done)
}

// checkDivergence returns the flusher's or the compactor's error if that error shows that this
// replica has diverged. A retry cannot fix such an error.
func (l *raftLoop) checkDivergence() error {
	if _, err := l.ledger.Installed(); isDiverged(err) {
		return err
	}
	if err := l.ledger.CompactError(); isDiverged(err) {
		return err
	}
	return nil
}

func isDiverged(err error) bool {
	if err == nil {
		return false // avoid an allocation on every turn
	}
	return errors.As(err, new(*ledger.DivergedError))
}

// compactLog compacts the core's log up to the ledger's seal point, and then lets the log cleaner
// discard those entries.
func (l *raftLoop) compactLog() error {
	index, term, encoded := l.ledger.SealPoint()
	if index <= l.cleaner.compacted.Load() || index > l.raft.core.Status().Applied {
		return nil
	}
	members, err := raft.ParseMembership(encoded)
	if err != nil {
		return err
	}
	if err := l.raft.core.Compact(raft.Snapshot{Index: index, Term: term, Members: members}); err != nil {
		return err
	}
	l.cleaner.compacted.Store(index)
	l.cleaner.wake()
	return nil
}

// restoreStagedSnapshot passes a completely fetched snapshot to the core.
func (l *raftLoop) restoreStagedSnapshot() error {
	if l.raft.withdrawn {
		return nil
	}
	unwanted, err := l.copier.HandOver(l.raft.core.Restore)
	if unwanted != nil {
		l.installer.failIfStuckBefore(*unwanted)
	}
	return err
}
