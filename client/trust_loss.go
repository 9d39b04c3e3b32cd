package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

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
// Running clients that share the state file continue too.
func (c *Client) AcceptLoss(ctx context.Context) (loss *Loss, _ error) {
	if !c.verifiesReads() {
		return nil, errors.New("client: AcceptLoss requires Options.Verifiers")
	}
	for attempt := 1; ; attempt++ {
		seen, err := c.Checkpoint(ctx)
		lost := findAcceptableLoss(seen.Checkpoint, err)
		if err == nil {
			return loss, c.checkpoints.recordLoss(ctx, c.direct(), seen.Origin)
		}
		if lost == nil || attempt == maxLossAttempts {
			return loss, err
		}
		if err := c.checkpoints.replaceLostPin(ctx, lost.Pinned, sign.Signed(seen)); err != nil {
			return loss, err
		}
		if loss == nil {
			loss = &Loss{FirstSeq: lost.End.Size}
		}
		loss.LastSeq = max(loss.LastSeq, lost.Pinned.Size-1)
	}
}

// recordLoss states in the state file that any loss before origin is accepted. Even if this client's
// pin has lost nothing, that of another client which shares the file may have.
func (ca *checkpointAcceptor) recordLoss(ctx context.Context, via sender, origin string) error {
	f := ca.state.Load()
	if f == nil {
		return nil
	}
	changes, err := via.fetchKeyChanges(ctx) // They carry the record.
	if err != nil && !IsCode(err, CodeNoRoute) {
		return err
	}
	_ = ca.applyKeyChanges(changes) // It fails if there is no new key.
	ca.history.addLosses(origin)
	return ca.saveState(ctx, via, f)
}

// replaceLostPin replaces lost with seen wherever it is the pin. It discards the progress of an
// audit, which covers the lost entries. If the state file changes the keys, it replaces nothing,
// because seen must be verified again.
func (ca *checkpointAcceptor) replaceLostPin(ctx context.Context, lost tlog.Checkpoint, seen sign.Signed) error {
	if f := ca.state.Load(); f != nil {
		lock, err := trust.Lock(ctx, f.name)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrStateNotSaved, err)
		}
		defer lock.Close()
		found, err := trust.Load(f.name)
		if err != nil {
			return err
		}
		before := ca.currentKeys()
		ca.mergeStoredKeys(f, found)
		keys := ca.currentKeys()
		if !keys.Equal(before) {
			return nil
		}
		if found.Pin.Checkpoint == lost {
			next := trust.State{Keys: keys, Pin: seen, Accepted: trust.JoinOrigins(found.Accepted, []string{seen.Origin})}
			if err := trust.Store(f.name, next.Encode()); err != nil {
				return fmt.Errorf("%w: %w", ErrStateNotSaved, err)
			}
		}
	}
	if ca.history.pinned() == lost {
		ca.history.reset(seen)
	}
	return nil
}
