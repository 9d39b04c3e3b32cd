package raft

import "errors"

// Compact records that a durable snapshot covers the applied entries through snap.Index.
// snap.Members must be the configuration as of that entry. Call Compact before deleting those
// entries: the Core retains the term of the last covered entry and no longer depends on the
// LogReader for them. The caller may keep the entries indefinitely for lagging peers. The latest
// snapshot is offered to peers that need deleted entries. Compact ignores a snapshot that is older
// than the latest.
//
// Compact fails permanently with ErrInvalidState if the entry has not been applied, or if the term
// or members do not match the log.
func (c *Core) Compact(snap Snapshot) error {
	if c.fault == nil && snap.Index > c.log.start.Index {
		c.fault = c.compactLog(snap)
	}
	return c.fault
}

func (c *Core) compactLog(snap Snapshot) error {
	if err := c.log.compactTo(snap.Index, snap.Term); err != nil {
		return err
	}
	if !c.membersAt(snap.Index).Equal(snap.Members) {
		return invalidStateError("the members in the snapshot at entry %d do not match the log", snap.Index)
	}
	if len(snap.Members.Members) > 0 { // a joining node may not know the members yet
		c.snapshot = snap
	}
	c.compactConfigs(snap)
	return nil
}

// sendOffer offers the latest snapshot to a peer that needs compacted entries. Only the metadata is
// sent. The peer fetches the content separately and replies when it has it; no entries are sent
// until then.
func (c *Core) sendOffer(p *peer) {
	p.offerDue, p.offerIn = false, c.cfg.ElectionTicks
	if len(c.snapshot.Members.Members) == 0 || c.snapshot.Index == 0 {
		return // no snapshot yet; offer a later one
	}
	if mb, _ := c.members.Get(p.id); mb.Region != "" && p.match < c.configs[len(c.configs)-1].index {
		c.announceMembers(p)
	}
	m := c.newMessage(MsgSnapshot, p.id)
	snap := c.snapshot
	m.Snapshot = &snap
	c.messages = append(c.messages, m)
}

// onSnapshot passes a snapshot offer to the caller, at most once. It ignores a snapshot that the
// log already covers. Nothing is discarded yet, because another leader may send entries before the
// content arrives.
func (c *Core) onSnapshot(m Message) error {
	c.becomeFollower(m.Term, m.From)
	if needed, err := c.handleOffer(m); needed || err != nil {
		c.upstream.awaited = m.Snapshot
		return err
	}
	reply := c.newMessage(MsgAppendReply, m.From)
	reply.Index = c.log.commit
	c.sendWhenDurable(reply, reply.Index)
	return nil
}

// handleOffer records a snapshot offer from the leader or a relay and reports whether the snapshot
// must be fetched.
func (c *Core) handleOffer(m Message) (needed bool, err error) {
	if m.Snapshot.Index <= c.log.commit {
		return false, nil
	}
	held, err := c.log.hasEntry(m.Snapshot.Index, m.Snapshot.Term)
	if err != nil {
		return false, err
	}
	if !held {
		offer := Offer{From: m.From, Snapshot: *m.Snapshot, Relayed: m.Kind == MsgRelay}
		at := Position{Index: m.Snapshot.Index, Term: m.Snapshot.Term}
		if c.offeredBy != m.From || c.offeredAt != at {
			c.offeredBy, c.offeredAt, c.offer = m.From, at, &offer
		}
		return true, nil
	}
	c.log.commitTo(m.Snapshot.Index) // a snapshot covers only committed entries
	return false, nil
}

// Restore reports that the caller has fetched snap, a state that some member has applied, and is
// ready to install it. The next Ready requests the installation in Install. If the log contains the
// snapshot's last entry, the entries after it are kept, because they may have been acknowledged
// (Raft §7).
//
// Restore returns false if the snapshot is not needed, because this node is the leader or its log
// has caught up in the meantime. It returns an error if snap is invalid. ErrInvalidState and errors
// from the LogReader are permanent.
func (c *Core) Restore(snap Snapshot) (taken bool, err error) {
	if c.fault != nil {
		return false, c.fault
	}
	if snap.Index > MaxIndex || snap.Term == 0 || snap.Term > MaxTerm || len(snap.Members.Members) == 0 {
		return false, errors.New("raft: restore: invalid snapshot metadata")
	}
	if err := snap.Members.Validate(); err != nil {
		return false, err
	}
	c.upstream.awaited = nil
	if snap.Index < c.offeredAt.Index {
		c.offeredBy = 0 // a relay may deliver an older snapshot than it offered; allow the same offer again
	}
	if snap.Index > c.log.commit && c.role != Leader {
		taken, c.fault = c.restoreSnapshot(snap)
	}
	return taken, c.fault
}

func (c *Core) restoreSnapshot(snap Snapshot) (taken bool, err error) {
	held, err := c.log.hasEntry(snap.Index, snap.Term)
	if err != nil {
		return false, err
	}
	if held && snap.Index > c.log.durable {
		c.log.commitTo(snap.Index) // the entry is being written and will be applied from the log
		return false, nil
	}
	leader := c.leader
	if snap.Term > c.term {
		leader = 0
	}
	c.becomeFollower(max(c.term, snap.Term), leader)
	c.log.restore(Position{Index: snap.Index, Term: snap.Term}, held)
	if !held {
		for w := range c.writes {
			c.writes[w].last = 0 // their entries are no longer part of the log
		}
		c.rollBackConfigs(0)
	}
	c.compactConfigs(snap)
	c.snapshot = snap
	if c.install == nil { // otherwise this replaces an Install that has not been dispatched
		c.installing++
	}
	c.install, c.installKeepsLog = &snap, held
	c.offer = nil
	if c.leader != 0 {
		reply := c.newMessage(MsgAppendReply, c.leader)
		reply.Index = snap.Index
		c.afterSync = append(c.afterSync, reply)
	}
	return true, nil
}
