package failover

import (
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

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
	FS       vfs.FS
	Dir      string
	Now      func() time.Time
	Logger   *slog.Logger
	Status   func() *raft.Status
	// Send sends this member's pulse to another member without blocking.
	Send func(to uint64, own identity.Pulse)
}

// A PulseTracker increments and sends this member's pulse, and remembers those of the other
// members. It is safe for concurrent use, except that calls of Step must not overlap.
type PulseTracker struct {
	host PulseHost

	// Owned by Step.
	sentAt, incrementedAt time.Time

	mu     sync.Mutex
	pulses map[uint64]receivedPulse // by node ID, including this member's durable one
}

type receivedPulse struct {
	identity.Pulse
	at time.Time // zero if it was loaded from the file
}

// NewPulseTracker loads the pulses of a data directory. Without a usable file it starts from
// nothing, which can only make a recovery fence this member.
func NewPulseTracker(host PulseHost) *PulseTracker {
	t := &PulseTracker{host: host, pulses: map[uint64]receivedPulse{}}
	stored, err := identity.ReadPulses(host.FS, host.Dir)
	if err != nil {
		host.Logger.Warn("cannot read the members' pulses; starting a new file", "error", err)
	}
	for _, p := range stored {
		t.pulses[p.NodeID] = receivedPulse{Pulse: p}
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
func canBeFenced(members raft.Membership) bool {
	return members.Level >= identity.LevelDisasters && len(members.Members) > 1
}

func (t *PulseTracker) ownPulse() identity.Pulse {
	id, instance := t.host.NodeID, t.host.Instance
	return identity.Pulse{NodeID: id, Instance: instance, Count: t.countOf(id, instance)}
}

// increment stores the next count, together with the pulses of the other members.
func (t *PulseTracker) increment(members raft.Membership) {
	next := t.ownPulse()
	next.Count++
	stored := append(t.retainOthers(members), next)
	if err := stored.Write(t.host.FS, t.host.Dir); err != nil {
		// The member keeps sending the previous count, which is durable.
		t.host.Logger.Debug("cannot save the pulse; will retry", "error", err)
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pulses[next.NodeID] = receivedPulse{Pulse: next}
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
			others = append(others, t.pulses[id].Pulse)
		default:
			delete(t.pulses, id)
		}
	}
	return others
}

// Receive records the pulse that another member has sent. It replaces a higher one too, because a
// member that has lost its file counts from the beginning.
func (t *PulseTracker) Receive(p identity.Pulse) {
	if _, isMember := t.host.Status().Members.Get(p.NodeID); !isMember {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pulses[p.NodeID] = receivedPulse{Pulse: p, at: t.host.Now()}
}

// countOf returns the last known count of a data directory, or 0.
func (t *PulseTracker) countOf(nodeID uint64, instance identity.Instance) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.pulses[nodeID]; p.Instance == instance {
		return p.Count
	}
	return 0
}

// isSilent reports whether this process has had no recent pulse from another member.
func (t *PulseTracker) isSilent(nodeID uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.host.Now().Sub(t.pulses[nodeID].at) > pulseTimeout
}

// hasSurvivorRunSince reports whether the survivor of recovery r has run in this cluster after the
// state that r continues. The recovered directory is then a copy.
func (t *PulseTracker) hasSurvivorRunSince(r *identity.Failover) bool {
	instance := identity.Instance(r.Instances[r.Head])
	count := t.countOf(r.Head, instance)
	if r.Head == t.host.NodeID && instance == t.host.Instance {
		// This directory was not recovered, so there are two. It is the original unless it is the
		// older one, such as an image of the survivor's machine that someone has started.
		return count >= r.Pulse
	}
	isPulseKnown := r.Pulse != 0
	return isPulseKnown && count > r.Pulse
}
