package node

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier"
)

// These constants control early seals. To verify that a version is the newest, a client must read
// all unsealed entries. A ledger with signed times therefore seals early, to keep the unsealed
// entries few. The minimum age keeps segments large under heavy load.
const (
	earlySealEntries = 16 << 10
	earlySealAge     = 5 * time.Second
)

// maintenanceProposer proposes the maintenance commands that the ledger and the tier daemon
// request, such as seals, segment records and compactions. It runs on the raft loop.
type maintenanceProposer struct {
	opts     *Options
	ledger   *ledger.Ledger
	status   *atomic.Pointer[raft.Status]
	applied  *appliedPosition
	tier     *tier.Daemon
	raft     *raftState
	clock    *clusterClock
	proposer *proposer
	roots    *rootAgreement
	disks    *memberDisks

	// Owned by the raft loop.
	inFlight map[ledger.MaintenanceKey]any // commands that are in the log and not applied yet
	hold     compactionHold
}

// proposeCommands proposes the requested commands that are not in flight already. If there are
// other voters, it records only the roots that a quorum agrees on. A follower reports its roots to
// the leader instead.
func (m *maintenanceProposer) proposeCommands() error {
	if m.raft.core.SoftState().Role != raft.Leader {
		return m.roots.sendReport()
	}
	var cmds []ledger.MaintenanceCommand
	if m.status.Load().Members.SoleVoter(m.opts.NodeID) {
		cmds = m.ledger.DueCommands(m.opts.Now())
	} else {
		agreed, err := m.roots.agreedCommands()
		if err != nil {
			return err
		}
		cmds = append(m.ledger.DueSeals(m.opts.Now()), agreed...)
		if m.disks.isLimitKnown {
			cmds = append(cmds, m.ledger.DueMerges()...)
		}
	}
	if slices.ContainsFunc(cmds, isCompaction) && m.disks.mustEvictFirst() {
		cmds = slices.DeleteFunc(cmds, isCompaction)
	}
	if m.applied.term.Load() == m.raft.core.SoftState().Term {
		// All entries of earlier terms are applied.
		cmds = append(cmds, m.ledger.RestoreCommands()...)
		cmds = append(cmds, m.ledger.DueAbandonments()...)
	}
	cmds = append(cmds, m.tier.Wants()...)
	cmds = append(cmds, m.earlySeals()...)
	cmds = append(cmds, m.ledger.DueSealsAbove(m.disks.sealThreshold())...)
	if m.disks.isAnyDiskLow() {
		cmds = append(cmds, m.ledger.DueSealsForThinning(m.disks.space.lastUsage(), m.clock.timeOfDay())...)
	}
	for _, cmd := range m.dropHeldCompactions(cmds) {
		if _, ok := m.inFlight[cmd.Key]; ok {
			continue
		}
		p := &proposal{data: cmd.Data, maintenanceKey: &cmd.Key}
		err := m.proposer.propose([]*proposal{p})
		if errors.Is(err, raft.ErrOverloaded) || errors.Is(err, raft.ErrNotLeader) {
			return nil
		}
		if err != nil {
			return err
		}
		m.inFlight[cmd.Key] = nil
	}
	return nil
}

// markApplied records that the commands with the given keys are no longer in flight.
func (m *maintenanceProposer) markApplied(keys []ledger.MaintenanceKey) {
	for _, key := range keys {
		delete(m.inFlight, key)
	}
}

// forgetInFlight clears the set of commands in flight. It is called when this node is not the
// leader. Those commands may be lost, so they must be proposed again if the node becomes the
// leader.
func (m *maintenanceProposer) forgetInFlight() { clear(m.inFlight) }

// earlySeals returns the seals that keep the unsealed entries few in a ledger with signed times.
func (m *maintenanceProposer) earlySeals() []ledger.MaintenanceCommand {
	if !signer.SignsTimes(m.status.Load().Members) {
		return nil
	}
	return m.ledger.DueEarlySeals(m.opts.Now(), earlySealEntries, earlySealAge)
}

// updateHold starts or ends the compaction hold, depending on whether this leader sees a member
// copying segments.
func (m *maintenanceProposer) updateHold() {
	st := m.status.Load()
	if st.Role != raft.Leader {
		m.hold = compactionHold{}
		return
	}
	was := m.hold.active
	m.hold.tick(m.raft.ticks, slices.ContainsFunc(st.Peers, func(p raft.PeerStatus) bool {
		return p.Active && p.State == raft.PeerSnapshot
	}), m.ticksIn)
	if m.hold.active && !was {
		m.opts.Logger.Info("pausing compactions while a member copies segments", "at_most", maxCompactionHold)
	}
}

// dropHeldCompactions removes the compactions from cmds while the hold is in effect.
func (m *maintenanceProposer) dropHeldCompactions(cmds []ledger.MaintenanceCommand) []ledger.MaintenanceCommand {
	if !m.hold.isHolding(m.raft.ticks, m.ticksIn) {
		return cmds
	}
	return slices.DeleteFunc(cmds, isCompaction)
}

func isCompaction(cmd ledger.MaintenanceCommand) bool { return cmd.Key.IsMerge() }

// ticksIn converts d to ticks.
func (m *maintenanceProposer) ticksIn(d time.Duration) uint64 { return uint64(d / m.opts.Heartbeat) }

const (
	// maxCompactionHold limits a hold, so that a stalled member cannot make segments pile up on the
	// others.
	maxCompactionHold = 10 * time.Minute
	// compactionHoldGrace is how long a hold lasts after a member was last seen copying, in case
	// that member is restarting.
	compactionHoldGrace = 15 * time.Second
)

// A compactionHold stops the leader from planning compactions while a member is copying segments. A
// compaction would remove those segments from the newest manifest, so a member that restarts would
// have to fetch the same data again. It would also take disk and CPU time from the members that
// serve the copy. Compactions that are already decided or are requested manually still run.
type compactionHold struct {
	active     bool
	startedAt  uint64 // the tick at which the hold started
	copySeenAt uint64 // the last tick at which a member was copying
}

// tick updates the hold at tick now. ticks converts a duration to ticks.
func (h *compactionHold) tick(now uint64, copying bool, ticks func(time.Duration) uint64) {
	switch {
	case copying && !h.active:
		*h = compactionHold{active: true, startedAt: now, copySeenAt: now}
	case copying:
		h.copySeenAt = now
	case h.active && now-h.copySeenAt > ticks(compactionHoldGrace):
		*h = compactionHold{}
	}
}

// isHolding reports whether compactions must wait.
func (h *compactionHold) isHolding(now uint64, ticks func(time.Duration) uint64) bool {
	return h.active && now-h.startedAt <= ticks(maxCompactionHold)
}
