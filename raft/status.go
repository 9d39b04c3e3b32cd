package raft

import (
	"cmp"
	"slices"
)

// Status describes the state of a Core.
type Status struct {
	ID      uint64
	Term    uint64
	Vote    uint64
	Role    Role
	Leader  uint64 // 0 when unknown
	First   uint64 // index of the first available entry
	Last    uint64 // index of the last entry
	Durable uint64 // last index that is durable on this node
	Commit  uint64
	Applied uint64
	Members Membership // the current configuration, which is the latest in the log (Raft §6)

	// index of its entry or of the snapshot covering it; 0 for the initial configuration
	MembersIndex   uint64
	MembersPending bool   // the configuration is joint or uncommitted
	Removed        bool   // a committed configuration has removed this node
	Transferee     uint64 // on a leader, the target of a leadership transfer; proposals are paused meanwhile

	TailBytes uint64       // size of the in-memory tail, limited by MaxUncommittedBytes
	Peers     []PeerStatus // on a leader, the other members, sorted by ID

	Relay     uint64   // member that relays entries to this node; 0 if the leader sends them directly
	Relayed   uint64   // number of entries that this node has relayed
	Announced []Member // the leader's members, until the local log has them; never used for quorums
}

// Known returns the members, including those that have only been announced, sorted by ID. The
// caller must not modify the result.
func (s *Status) Known() []Member {
	if len(s.Announced) == 0 {
		return s.Members.Members
	}
	all := slices.Concat(s.Announced, s.Members.Members)
	slices.SortStableFunc(all, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return slices.CompactFunc(all, func(a, b Member) bool { return a.ID == b.ID })
}

// Locate returns a member's region and reports whether it differs from this node's. If this node
// has no region, far is always false.
func (s *Status) Locate(id uint64) (region string, far bool) {
	known := Membership{Members: s.Known()}
	self, _ := known.Get(s.ID)
	other, _ := known.Get(id)
	return other.Region, self.Region != "" && other.Region != self.Region
}

// PeerStatus is the leader's view of another member.
type PeerStatus struct {
	ID            uint64
	Instance      uint64 // 0 if the configuration records no instance and the peer has not responded
	Match         uint64 // last index known to be durable on the peer
	Next          uint64 // next index to send
	Inflight      int    // number of non-empty appends in flight
	State         PeerState
	Active        bool // in contact within the election timeout
	SilentTicks   int  // ticks since the last contact, up to the election timeout
	NeedsSnapshot bool // the entries that the peer needs have been compacted
	// Lost indicates that the peer has lost acknowledged entries, for example because its directory
	// was restored from an old copy. It is excluded from quorums until the configuration assigns a
	// new instance to its ID.
	Lost bool
}

// PeerState is the leader's replication mode for a peer.
type PeerState uint8

const (
	// PeerProbe means that the match point is unknown. The leader sends one append at a time to
	// find it.
	PeerProbe PeerState = iota
	// PeerReplicate means that the leader pipelines appends without waiting for replies.
	PeerReplicate
	// PeerSnapshot means that the peer was offered a snapshot and receives no entries until it has
	// installed it.
	PeerSnapshot
	// PeerRelayed means that a member of the peer's region relays entries to it. The leader sends
	// only heartbeats.
	PeerRelayed
)

// String returns the state in lower case.
func (s PeerState) String() string {
	switch s {
	case PeerProbe:
		return "probe"
	case PeerReplicate:
		return "replicate"
	case PeerSnapshot:
		return "snapshot"
	case PeerRelayed:
		return "relayed"
	}
	return "unknown"
}

// Status returns the current state of the Core.
func (c *Core) Status() Status {
	return Status{
		ID:        c.cfg.ID,
		Term:      c.term,
		Vote:      c.vote,
		Role:      c.role,
		Leader:    c.leader,
		First:     c.log.first(),
		Last:      c.log.last(),
		Durable:   c.log.durable,
		Commit:    c.log.commit,
		Applied:   c.log.applied,
		Members:   c.members,
		TailBytes: c.log.bytes,
		Peers:     c.peerStatus(),

		MembersIndex:   c.configs[len(c.configs)-1].index,
		MembersPending: c.isChangePending(),
		Removed:        c.isRemoved(c.cfg.ID, c.cfg.Instance),
		Transferee:     c.transferee,

		Relay:     c.upstream.activeRelay(c.cfg.ElectionTicks),
		Relayed:   c.relay.sent,
		Announced: c.upstream.announcedMembers(c.log.commit),
	}
}

// peerStatus returns the status of the peers that are still members, sorted by ID.
func (c *Core) peerStatus() []PeerStatus {
	var out []PeerStatus
	for _, p := range c.peers {
		if p.removedIndex == 0 {
			out = append(out, p.status(c.cfg.ElectionTicks))
		}
	}
	return out
}
