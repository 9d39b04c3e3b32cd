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
		from = s.Next
		if !ok || from == to {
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

// A LostTailError indicates that the ledger has failed over or was restored, and has lost the
// pinned entries from seq End.Size on. A restore may have kept the first of those, if they were not
// signed when the backup was made. The client rejects all checkpoints of the new origin until the
// caller accepts the loss with [Client.AcceptLoss].
type LostTailError struct {
	Pinned    tlog.Checkpoint
	End       tlog.Checkpoint // the last checkpoint of the pinned origin; without a root after a restore
	Statement string          // the signed note that declares End; empty after a restore
}

func (e *LostTailError) Error() string {
	cause, recovery := "was restored and has lost some or all of the", "write them again if you need them"
	if e.Statement != "" {
		cause, recovery = "has failed over and has lost", "ask the operator to recover them with scribe reconcile"
	}
	return fmt.Sprintf("the ledger %s entries %d to %d of %s, which the pinned checkpoint covers: %s, "+
		"and accept the loss with scribe trust accept-loss or Client.AcceptLoss", cause, e.End.Size, e.Pinned.Size-1, e.End.Origin, recovery)
}

// Is reports whether target is ErrInconclusive.
func (e *LostTailError) Is(target error) bool { return target == ErrInconclusive }

// A Loss is the range of verified entries that a *LostTailError names.
type Loss struct {
	FirstSeq, LastSeq uint64
}

// maxLossAttempts limits AcceptLoss. The client and its state file can each have a lost pin.
const maxLossAttempts = 4

// AcceptLoss resolves a *LostTailError: it replaces the pin with the ledger's checkpoint, also in
// the state file, and returns the lost entries. It returns nil if nothing was lost. It keeps the
// keys, and never accepts a fork or a key that is not trusted, so after a restore the client needs
// the ledger's new verifier key. To keep evidence of the lost entries, save PinNote first.
func (c *Client) AcceptLoss(ctx context.Context) (loss *Loss, _ error) {
	if !c.verifiesReads() {
		return nil, errors.New("client: AcceptLoss requires Options.Verifiers")
	}
	for attempt := 1; ; attempt++ {
		seen, err := c.Checkpoint(ctx)
		lost, ok := errors.AsType[*LostTailError](err)
		if !ok || attempt == maxLossAttempts || lost.Pinned.Origin == seen.Origin {
			return loss, err
		}
		if err := c.replaceLostPin(ctx, lost.Pinned, sign.Signed(seen)); err != nil {
			return loss, err
		}
		if loss == nil {
			loss = &Loss{FirstSeq: lost.End.Size}
		}
		loss.LastSeq = max(loss.LastSeq, lost.Pinned.Size-1)
	}
}

// replaceLostPin replaces lost with seen wherever it is the pin. It discards the progress of an
// audit, which covers the lost entries. If the state file changes the keys, it replaces nothing,
// because seen must be verified again.
func (c *Client) replaceLostPin(ctx context.Context, lost tlog.Checkpoint, seen sign.Signed) error {
	if f := c.state.Load(); f != nil {
		lock, err := trust.Lock(ctx, f.name)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrStateNotSaved, err)
		}
		defer lock.Close()
		found, err := trust.Load(f.name)
		if err != nil || c.mergeKeys(found.Keys) {
			return err
		}
		if found.Pin.Checkpoint == lost {
			if err := trust.Store(f.name, trust.State{Keys: c.currentKeys(), Pin: seen}.Encode()); err != nil {
				return fmt.Errorf("%w: %w", ErrStateNotSaved, err)
			}
		}
	}
	if c.Pin() == lost {
		c.history.reset(seen)
	}
	return nil
}
