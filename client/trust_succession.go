package client

import (
	"context"
	"errors"
	"fmt"
	"slices"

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

// checkAcrossOrigins implements checkConsistent for two origins.
func (t *trustedKeys) checkAcrossOrigins(ctx context.Context, via sender, pin, seen tlog.Checkpoint) error {
	relation := relateOrigins(t.currentKeys(), pin, seen.Origin)
	var changes []string
	if relation != afterFailover && relation != beforeFailover {
		// The ledger's key changes may have a failover that is new to the client, or declare a restore.
		var err error
		changes, err = via.fetchKeyChanges(ctx)
		mayContinuePin := sign.Descends(pin.Origin, seen.Origin) || isSibling(pin.Origin, seen.Origin)
		if err != nil && mayContinuePin && !IsCode(err, CodeNoRoute) {
			return err // Without the changes, a declared loss would look like a fork.
		}
		_ = t.applyKeyChanges(changes) // It fails if there is no new key, which a failover need not bring.
		relation = relateOrigins(t.currentKeys(), pin, seen.Origin)
	}

	switch relation {
	case afterFailover:
		return t.checkAcrossFailover(ctx, via, pin, seen, pin, seen)
	case beforeFailover:
		return t.checkAcrossFailover(ctx, via, pin, seen, seen, pin)
	case afterRestore:
		return t.checkRestored(ctx, via, pin, seen, changes)
	case beforeRestore:
		return fmt.Errorf("%w: the pinned checkpoint is of %s, but the server shows %s; %w",
			ErrInconclusive, pin.Origin, seen.Origin, errFormerOrigin)
	default:
		return &ForkError{Pinned: pin, Seen: seen, Err: invalidProof("history", "the origins differ")}
	}
}

// checkAcrossFailover checks two checkpoints that a failover separates. older and newer are the same
// two, in the order of their origins.
func (t *trustedKeys) checkAcrossFailover(
	ctx context.Context, via sender, pin, seen, older, newer tlog.Checkpoint,
) error {
	if err := t.checkEnd(seen); err != nil {
		return err
	}
	end, _ := t.currentKeys().EndOf(older.Origin)
	if err := via.checkSameTree(ctx, end.Checkpoint, newer); err != nil {
		if fork, ok := err.(*ForkError); ok {
			fork.PinnedNote = end.Statement
		}
		return err
	}
	// A pin past the end can still be consistent: until the new cluster has its signing key, its
	// unsigned checkpoints name the previous origin.
	err := via.checkSameTree(ctx, pin, seen)
	if older.Size > end.Size && isOtherHistory(err) {
		return &LostTailError{Pinned: pin, End: end.Checkpoint, Statement: end.Statement}
	}
	return err
}

// isOtherHistory reports whether checkSameTree has found that the server lacks entries of a checkpoint.
func isOtherHistory(err error) bool {
	return errors.As(err, new(*ForkError)) || errors.As(err, new(*RollbackError))
}

// checkRestored checks that a ledger that continues under a new origin has every pinned entry.
func (t *trustedKeys) checkRestored(
	ctx context.Context, via sender, pin, seen tlog.Checkpoint, changes []string,
) error {
	var err error
	if seen.Size >= pin.Size {
		err = via.checkSameTree(ctx, pin, seen)
	} else {
		missing := invalidProof("history", "the origins differ, and pinned entries are missing")
		err = &ForkError{Pinned: pin, Seen: seen, Err: missing}
	}
	if !errors.As(err, new(*ForkError)) {
		return err
	}
	if loss := findDeclaredLoss(slices.Concat(changes, t.currentKeys().Changes), pin, seen.Origin); loss != nil {
		return loss
	}
	return err
}
