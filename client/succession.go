package client

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// An EndedError indicates that a checkpoint extends past the size at which a failover ended its
// origin.
type EndedError struct {
	Seen, End tlog.Checkpoint
	Statement string // the signed note that declares End
}

func (e *EndedError) Error() string {
	return fmt.Sprintf("the checkpoint has %d entries of %s, but a failover ended that origin at %d; %v",
		e.Seen.Size, e.Seen.Origin, e.End.Size, errFormerOrigin)
}

var errFormerOrigin = errors.New("the origin predates a failover or restore: use a member of the new cluster")

// checkEnd rejects a checkpoint that extends past the end of its origin.
func (t *trustedKeys) checkEnd(seen tlog.Checkpoint) error {
	if s, ended := t.currentKeys().EndOf(seen.Origin); ended && seen.Size > s.Size {
		return &EndedError{Seen: seen, End: s.Checkpoint, Statement: s.Statement}
	}
	return nil
}

// leadsTo reports whether a chain of successions leads from one origin to another.
func (t *trustedKeys) leadsTo(from, to string) bool {
	for range maxChanges { // Statements can form a cycle.
		s, ok := t.currentKeys().EndOf(from)
		if from = s.Next; !ok || from == to {
			return ok
		}
	}
	return false
}

// consistentAcross implements checkConsistent for two origins. If a failover separates them, both
// checkpoints must be consistent with the failover point. Otherwise seen must be from a restore.
func (c *Client) consistentAcross(ctx context.Context, pin, seen tlog.Checkpoint) error {
	var changes []string
	if !c.leadsTo(pin.Origin, seen.Origin) && !c.leadsTo(seen.Origin, pin.Origin) {
		var err error
		changes, err = c.FetchKeyChanges(ctx)
		if err != nil && (sign.Descends(pin.Origin, seen.Origin) || isSibling(pin.Origin, seen.Origin)) && !IsCode(err, CodeNoRoute) {
			return err // This is not evidence of a fork.
		}
		_ = c.applyKeyChanges(changes) // The checks below use any successions that it finds.
	}
	older, newer := pin, seen
	switch {
	case c.leadsTo(pin.Origin, seen.Origin):
	case c.leadsTo(seen.Origin, pin.Origin):
		older, newer = seen, pin
	case sign.Descends(seen.Origin, pin.Origin):
		return fmt.Errorf("%w: the pinned checkpoint is of %s, but the server shows %s; %w", ErrInconclusive, pin.Origin, seen.Origin, errFormerOrigin)
	case sign.Descends(pin.Origin, seen.Origin), isSibling(pin.Origin, seen.Origin) && pin.Size > 0:
		return c.checkRestored(ctx, pin, seen, changes)
	default:
		return &ForkError{Pinned: pin, Seen: seen, Err: invalidProof("history", "the origins differ")}
	}
	s, _ := c.currentKeys().EndOf(older.Origin)
	if err := c.checkEnd(seen); err != nil {
		return err
	}
	if err := c.checkSameTree(ctx, s.Checkpoint, newer); err != nil {
		if fork, ok := err.(*ForkError); ok {
			fork.PinnedNote = s.Statement
		}
		return err
	}
	// A pin past the end can still be consistent: until the new cluster has its signing key, its
	// unsigned checkpoints name the previous origin.
	err := c.checkSameTree(ctx, pin, seen)
	if older.Size > s.Size && (errors.As(err, new(*ForkError)) || errors.As(err, new(*RollbackError))) {
		return &LostTailError{Pinned: pin, End: s.Checkpoint, Statement: s.Statement}
	}
	return err
}

// isSibling reports whether the ledger with origin seen may have been restored from an ancestor of
// the pinned one, as happens when one backup is restored twice.
func isSibling(pinned, seen string) bool {
	for parent := path.Dir(pinned); parent != "." && parent != "/"; parent = path.Dir(parent) {
		if sign.Descends(parent, seen) {
			return true
		}
	}
	return false
}

// checkRestored checks that a ledger that continues under a new origin has every pinned entry. Only
// a loss that the ledger declares in its key changes is not a fork.
func (c *Client) checkRestored(ctx context.Context, pin, seen tlog.Checkpoint, changes []string) error {
	var err error = &ForkError{Pinned: pin, Seen: seen, Err: invalidProof("history", "the origins differ, and pinned entries are missing")}
	if seen.Size >= pin.Size {
		err = c.checkSameTree(ctx, pin, seen)
	}
	kept, isDeclared := trust.KeptEntries(slices.Concat(changes, c.currentKeys().Changes), pin.Origin, seen.Origin)
	if errors.As(err, new(*ForkError)) && isDeclared && kept < pin.Size {
		return &LostTailError{Pinned: pin, End: tlog.Checkpoint{Origin: pin.Origin, Size: kept}}
	}
	return err
}
