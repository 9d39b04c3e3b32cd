package failover

import (
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// A rehearsal recovers a copy of a member's directory, and the copy has every identifier of the
// original. The two differ only in that the original keeps running. Pulses record this without
// comparing clocks: a member sends a count only once that count is durable, so no recovery of the
// directory itself can start from a lower one.

const (
	// PulsePause is the time between two calls of PulseTracker.Step.
	PulsePause = 500 * time.Millisecond
	// pulsePeriod is the time between two increments, each of which writes a file. The first
	// increment follows the start of the node immediately.
	pulsePeriod = 5 * time.Second
	// pulseTimeout is the time without a pulse after which a member counts as silent.
	pulseTimeout = 3 * time.Second
)

// PulseHost is the interface from a PulseTracker to its node.
type PulseHost struct {
	NodeID   uint64
	Instance identity.Instance
	// NewSeries is a random number other than 0, for a directory that has no pulse yet.
	NewSeries uint32
	FS        vfs.FS
	Dir       string
	Now       func() time.Time
	Logger    *slog.Logger
	Status    func() *raft.Status
	// Send sends this member's pulse to another member without blocking.
	Send func(to uint64, own identity.MemberPulse)
}

// A PulseTracker increments and sends this member's pulse, and remembers those of the other
// members. It is safe for concurrent use, except that calls of Step must not overlap.
type PulseTracker struct {
	Jobs condition.Jobs

	host PulseHost

	// Owned by Step.
	sentAt, incrementedAt time.Time

	mu     sync.Mutex
	pulses map[uint64]receivedPulse // by node ID, including this member's durable one
}

type receivedPulse struct {
	identity.MemberPulse
	at time.Time // zero if it was loaded from the file
}

// NewPulseTracker loads the pulses of a data directory. Without a usable file it starts a new series,
// and has seen no other member.
func NewPulseTracker(host PulseHost) *PulseTracker {
	t := &PulseTracker{host: host, pulses: map[uint64]receivedPulse{}}
	stored, err := identity.ReadPulses(host.FS, host.Dir)
	if err != nil {
		host.Logger.Warn("cannot read the members' pulses; starting a new file", "error", err)
	}
	for _, p := range stored {
		t.pulses[p.NodeID] = receivedPulse{MemberPulse: p}
	}
	if stored.Of(host.NodeID, host.Instance).Series == 0 {
		first := identity.MemberPulse{NodeID: host.NodeID, Instance: host.Instance, Pulse: identity.Pulse{Series: host.NewSeries}}
		t.pulses[host.NodeID] = receivedPulse{MemberPulse: first}
	}
	return t
}

// Step sends this member's pulse if that is due, after incrementing it if that is due too. It
// reports whether it did anything. It may block on disk I/O.
func (t *PulseTracker) Step() (worked bool) {
	members, now := t.host.Status().Members, t.host.Now()
	if !canBeFenced(members) || now.Sub(t.sentAt) < PulsePause {
		return false
	}
	t.sentAt = now
	if now.Sub(t.incrementedAt) >= pulsePeriod {
		t.incrementedAt = now
		t.increment(members)
	}
	own := t.ownPulse()
	for _, m := range members.Members {
		if m.ID != own.NodeID {
			t.host.Send(m.ID, own)
		}
	}
	return true
}

// canBeFenced reports whether the recovery of one member can fence others.
func canBeFenced(members raft.Membership) bool { return len(members.Members) > 1 }

func (t *PulseTracker) ownPulse() identity.MemberPulse { return t.lastOf(t.host.NodeID).MemberPulse }

func (t *PulseTracker) lastOf(nodeID uint64) receivedPulse {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.pulses[nodeID]
}

// increment stores the next count, together with the pulses of the other members.
func (t *PulseTracker) increment(members raft.Membership) {
	next := t.ownPulse()
	next.Count++
	stored := append(t.retainOthers(members), next)
	err := stored.Write(t.host.FS, t.host.Dir)
	t.Jobs.Record(condition.Job{Goal: "save the pulse that a recovery needs to fence members"}, t.host.Now(), err)
	if err != nil {
		// The member keeps sending the previous count, which is durable.
		t.host.Logger.Debug("cannot save the pulse; will retry", "error", err)
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pulses[next.NodeID] = receivedPulse{MemberPulse: next}
}

// retainOthers forgets the pulses of former members, and returns those of the other members.
func (t *PulseTracker) retainOthers(members raft.Membership) (others identity.Pulses) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(t.pulses)) {
		_, isMember := members.Get(id)
		switch {
		case id == t.host.NodeID:
		case isMember:
			others = append(others, t.pulses[id].MemberPulse)
		default:
			delete(t.pulses, id)
		}
	}
	return others
}

// Receive records the pulse that another member has sent.
func (t *PulseTracker) Receive(p identity.MemberPulse) {
	_, isMember := t.host.Status().Members.Get(p.NodeID)
	if !isMember || p.NodeID == t.host.NodeID {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pulses[p.NodeID] = receivedPulse{MemberPulse: p, at: t.host.Now()}
}

// isSilent reports whether this process has had no recent pulse from another member.
func (t *PulseTracker) isSilent(nodeID uint64) bool {
	return t.host.Now().Sub(t.lastOf(nodeID).at) > pulseTimeout
}

// hasSurvivorRunSince reports whether the survivor of recovery r has run in this cluster after the
// state that r continues. The recovered directory is then a copy.
func (t *PulseTracker) hasSurvivorRunSince(r *identity.Failover) bool {
	last := t.lastOf(r.Head)
	switch {
	case uint64(last.Instance) != r.Instances[r.Head]:
		return false
	case r.Head == t.host.NodeID:
		// This directory was not recovered, so there are two. It is the original unless it is the
		// older one, such as an image of the survivor's machine that someone has started.
		return !r.Pulse.IsAfter(last.Pulse)
	}
	return last.IsAfter(r.Pulse)
}
