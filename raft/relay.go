package raft

import (
	"errors"
	"slices"
)

// A relay forwards committed entries to the members that request them. Committed entries are
// identical in every log, so a relay needs no authority and is not told that it was selected.

// A relayTarget is a member that this node relays entries to. It uses only the id, next, silent and
// in-flight fields of peer.
type relayTarget struct {
	peer
	epoch   uint64 // incremented when next is reset, so that each gap resets it only once
	trimmed bool   // the entry at next has been compacted
	due     bool   // send a message in the next Ready, even if there are no entries
}

// A relaySet tracks the members to which this node relays entries.
type relaySet struct {
	targets []*relayTarget // members that request entries from this node
	sent    uint64         // number of entries relayed to them
}

// onRelayRequest starts relaying to a member, or records its progress.
func (r *relaySet) onRelayRequest(m Message) {
	at := slices.IndexFunc(r.targets, func(n *relayTarget) bool { return n.id == m.From })
	if at < 0 {
		if len(r.targets) == MaxMembers {
			return
		}
		at, r.targets = len(r.targets), append(r.targets, &relayTarget{peer: peer{id: m.From}, due: true})
	}
	n := r.targets[at]
	n.silent = 0
	if m.Index >= n.next || (m.Reject && m.Context == n.epoch) {
		n.next, n.trimmed = m.Index+1, false
		n.epoch++
		n.clearInflight()
	}
	n.ackInflight(m.Index)
}

// tick drops targets that have stopped requesting entries and schedules a message to the rest. The
// message shows that this node is alive and reveals whether an earlier message was lost.
func (r *relaySet) tick(electionTicks int) {
	r.targets = slices.DeleteFunc(r.targets, func(n *relayTarget) bool { return n.silent > electionTicks })
	for _, n := range r.targets {
		n.silent++
		n.due = true
	}
}

// canSendEntries reports whether entries can be sent to the target now.
func (n *relayTarget) canSendEntries(cfg *Config, log *raftLog) bool {
	return !n.trimmed && n.next <= log.commit && n.hasInflightCapacity(cfg)
}

func (n *relayTarget) needsMessage(cfg *Config, log *raftLog) bool {
	return n.due || n.canSendEntries(cfg, log)
}

// sendRelayMessages builds at most one message for each target.
func (c *Core) sendRelayMessages() error {
	var shared entryCache
	for _, n := range c.relay.targets {
		if !n.needsMessage(&c.cfg, c.log) {
			continue
		}
		n.due = false
		m := c.newMessage(MsgRelay, n.id)
		m.Index, m.Context = n.next-1, n.epoch
		if n.canSendEntries(&c.cfg, c.log) {
			entries, err := shared.get(c, n.next, c.log.commit)
			switch {
			case errors.Is(err, ErrCompacted):
				n.trimmed = true
			case err != nil:
				return err
			default:
				m.Entries = entries
				n.addInflight(entries)
				c.relay.sent += uint64(len(entries))
			}
		}
		if len(m.Entries) == 0 {
			m.Snapshot = c.snapshotFor(n)
		}
		// If the target needs trimmed entries and there is no snapshot to offer, send nothing, so
		// that the target falls back to the leader.
		if !n.trimmed || m.Snapshot != nil {
			c.messages = append(c.messages, m)
		}
	}
	return nil
}

// snapshotFor returns the snapshot to offer to a target that needs entries missing from the local
// log. It returns nil if there is no suitable snapshot. It prefers a snapshot that this node is
// still fetching, which the target can copy as it arrives.
func (c *Core) snapshotFor(n *relayTarget) *Snapshot {
	switch awaited := c.upstream.awaited; {
	case awaited != nil && awaited.Index > c.log.commit && awaited.Index >= n.next && (n.trimmed || n.next > c.log.commit):
		return awaited
	case n.trimmed && c.snapshot.Index >= n.next && len(c.snapshot.Members.Members) > 0:
		return new(c.snapshot)
	}
	return nil
}
