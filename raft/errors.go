package raft

import (
	"errors"
	"fmt"
)

var (
	// ErrNotLeader indicates that the operation requires the leader. It is returned as a
	// *NotLeaderError.
	ErrNotLeader = errors.New("raft: not the leader")
	// ErrOverloaded indicates that a limit was reached or that a leadership transfer is in
	// progress. The call had no effect and may be retried.
	ErrOverloaded = errors.New("raft: overloaded")
	// ErrNotVoter indicates that this node cannot campaign because it is not a voter.
	ErrNotVoter = errors.New("raft: not a voter")
	// ErrRejected indicates that a message was discarded, for example because it came from another
	// cluster or from a wiped or removed member, or has a field out of range. The Core is
	// unchanged.
	ErrRejected = errors.New("raft: message rejected")
	// ErrMembershipPending indicates that a membership change is in progress, or that the leader
	// has not yet committed an entry of its term. The call may be retried.
	ErrMembershipPending = errors.New("raft: a membership change is in progress")
	// ErrInvalidState indicates that the durable state is inconsistent or that the caller violated
	// the Ready/Advance contract. The process must stop, because continuing could lose acknowledged
	// writes.
	ErrInvalidState = errors.New("raft: invalid state")
)

// NotLeaderError wraps ErrNotLeader and identifies the current leader.
type NotLeaderError struct {
	Leader uint64 // 0 when unknown
}

func (e *NotLeaderError) Error() string {
	if e.Leader == 0 {
		return "raft: not the leader; no leader is known"
	}
	return fmt.Sprintf("raft: not the leader; the leader is node %d", e.Leader)
}

// Unwrap returns ErrNotLeader.
func (e *NotLeaderError) Unwrap() error { return ErrNotLeader }

func invalidStateError(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalidState, fmt.Sprintf(format, args...))
}

func rejectedError(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrRejected, fmt.Sprintf(format, args...))
}
