package raft

import (
	"errors"
	"slices"
)

// A relay passes committed entries on to the members that ask for them. Committed entries are the same in every log, so a relay
// needs no authority, and does not know that it was chosen.

// neighbour is a member that this node passes entries on to. Of a peer it uses id, next, silent and the flights.
type neighbour struct {
	peer
	epoch   uint64 // counts how often next went back, so that one gap makes it go back once
	trimmed bool   // the entry at next is gone from the log
	due     bool   // a message leaves with the next Ready, with entries or without
}

// onRelayAsk begins to feed a member, or learns how far it is.
func (c *Core) onRelayAsk(m Message) {
	at := slices.IndexFunc(c.neighbours, func(n *neighbour) bool { return n.id == m.From })
	if at < 0 {
		if len(c.neighbours) == MaxMembers {
			return
		}
		at, c.neighbours = len(c.neighbours), append(c.neighbours, &neighbour{peer: peer{id: m.From}, due: true})
	}
	n := c.neighbours[at]
	n.silent = 0
	if m.Index >= n.next || m.Reject && m.Context == n.epoch {
		n.next, n.trimmed = m.Index+1, false
		n.epoch++
		n.land()
	}
	n.landTo(m.Index)
}

// tickNeighbours forgets those that ask no more. The others get a message, which shows that this node lives, and whether an
// earlier one was lost.
func (c *Core) tickNeighbours() {
	c.neighbours = slices.DeleteFunc(c.neighbours, func(n *neighbour) bool { return n.silent > c.cfg.ElectionTicks })
	for _, n := range c.neighbours {
		n.silent++
		n.due = true
	}
}

// hasEntriesFor says whether entries can leave for a neighbour now.
func (c *Core) hasEntriesFor(n *neighbour) bool {
	return !n.trimmed && n.next <= c.log.commit && c.hasRoom(&n.peer)
}

func (c *Core) owes(n *neighbour) bool { return n.due || c.hasEntriesFor(n) }

// passOn makes at most one message for each neighbour.
func (c *Core) passOn() error {
	var shared batch
	for _, n := range c.neighbours {
		if !c.owes(n) {
			continue
		}
		n.due = false
		m := c.message(MsgRelay, n.id)
		m.Index, m.Context = n.next-1, n.epoch
		if c.hasEntriesFor(n) {
			entries, err := shared.take(c, n.next, c.log.commit)
			switch {
			case errors.Is(err, ErrCompacted):
				n.trimmed = true
			case err != nil:
				return err
			default:
				m.Entries = entries
				n.fly(entries)
				c.relayed += uint64(len(entries))
			}
		}
		if len(m.Entries) == 0 {
			m.Snapshot = c.snapshotFor(n)
		}
		if !n.trimmed || m.Snapshot != nil { // else silence has the neighbour turn to the leader
			c.messages = append(c.messages, m)
		}
	}
	return nil
}

// snapshotFor returns the snapshot to offer a neighbour that the log here takes no further; nil for none. One that this node is
// still fetching comes first: the neighbour copies it as it arrives.
func (c *Core) snapshotFor(n *neighbour) *Snapshot {
	switch awaited := c.feed.awaited; {
	case awaited != nil && awaited.Index > c.log.commit && awaited.Index >= n.next && (n.trimmed || n.next > c.log.commit):
		return awaited
	case n.trimmed && c.snapshot.Index >= n.next && len(c.snapshot.Members.Members) > 0:
		return new(c.snapshot)
	}
	return nil
}
