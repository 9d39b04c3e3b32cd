package raft

import (
	"errors"
	"fmt"
)

var errEmptyProposal = errors.New("raft: nothing to propose")

// Propose appends cmds as consecutive entries and returns the position of the first. It accepts all
// commands or none, and takes ownership of their bytes. Ready.Committed reveals the outcome: an
// entry with a different term at a command's index means that the command was lost.
//
// Propose may return a *NotLeaderError or ErrOverloaded. It also returns an error if cmds is empty
// or a command exceeds MaxEntryBytes.
func (c *Core) Propose(cmds [][]byte) (Position, error) {
	switch {
	case c.fault != nil:
		return Position{}, c.fault
	case c.role != Leader:
		return Position{}, &NotLeaderError{Leader: c.leader}
	case len(cmds) == 0:
		return Position{}, errEmptyProposal
	}
	if c.transferee != 0 {
		return Position{}, fmt.Errorf("%w: transferring leadership to node %d", ErrOverloaded, c.transferee)
	}
	size := uint64(len(cmds)) * entryOverhead
	for _, cmd := range cmds {
		if len(cmd) > MaxEntryBytes {
			return Position{}, fmt.Errorf("raft: command of %d bytes exceeds the limit of %d", len(cmd), MaxEntryBytes)
		}
		size += uint64(len(cmd))
	}
	if c.log.bytes > 0 && c.log.bytes+size > c.cfg.MaxUncommittedBytes {
		return Position{}, ErrOverloaded
	}
	first := Position{Index: c.log.last() + 1, Term: c.term}
	if first.Index+uint64(len(cmds)) > MaxIndex {
		return Position{}, ErrOverloaded
	}
	c.log.appendCommands(first, cmds)
	return first, nil
}

// ProposeNoop appends an EntryNoop and returns its position. The acknowledgements show which members
// can write their logs, which heartbeats do not. It may return a *NotLeaderError or ErrOverloaded.
func (c *Core) ProposeNoop() (Position, error) {
	switch {
	case c.fault != nil:
		return Position{}, c.fault
	case c.role != Leader:
		return Position{}, &NotLeaderError{Leader: c.leader}
	case c.transferee != 0 || c.log.last() >= MaxIndex:
		return Position{}, ErrOverloaded
	}
	at := Position{Index: c.log.last() + 1, Term: c.term}
	c.log.append(Entry{Index: at.Index, Term: at.Term, Kind: EntryNoop})
	return at, nil
}
