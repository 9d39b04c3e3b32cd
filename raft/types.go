package raft

import "errors"

// EntryKind identifies the type of an Entry.
type EntryKind uint8

const (
	// EntryNormal contains a state machine command.
	EntryNormal EntryKind = 1
	// EntryNoop is the empty entry that a leader appends at the start of its term (Raft §8), and
	// in ProposeNoop.
	EntryNoop EntryKind = 2
	// EntryMembers contains a cluster configuration (Raft §6). The first leader starts its term
	// with one.
	EntryMembers EntryKind = 3
)

// An Entry is a record in the replicated log. Indexes start at 1. Data must not be modified once it
// is proposed.
type Entry struct {
	Index uint64
	Term  uint64
	Kind  EntryKind
	Data  []byte
}

// HardState is the state that must be durable before any message that depends on it is sent (Raft
// figure 2, persistent state). Commit is a hint that shortens recovery. It may lag the true commit
// index but never exceeds it.
type HardState struct {
	Term   uint64
	Vote   uint64
	Commit uint64
}

// A LogReader gives the Core access to the durable log. The Core reads only entries that were
// reported as durable and that it no longer holds in memory.
type LogReader interface {
	// FirstIndex returns the index of the first entry, or LastIndex+1 if the log is empty.
	FirstIndex() uint64
	// LastIndex returns the index of the last entry, or FirstIndex-1 if the log is empty.
	LastIndex() uint64
	// Term returns the term of an entry. It returns ErrCompacted below FirstIndex and
	// ErrUnavailable above LastIndex.
	Term(index uint64) (uint64, error)
	// Entries returns entries [lo, hi), limited to maxBytes of Data but at least one entry. It
	// returns the same errors as Term, and also reports corruption.
	Entries(lo, hi, maxBytes uint64) ([]Entry, error)
	// MembersEntries returns all EntryMembers entries in the log, in order. New calls it once.
	MembersEntries() ([]Entry, error)
}

var (
	// ErrCompacted indicates that the entry was deleted because a snapshot covers it.
	ErrCompacted = errors.New("raft: entry is compacted")
	// ErrUnavailable indicates that the entry is not in the log yet.
	ErrUnavailable = errors.New("raft: entry is not available")
)
