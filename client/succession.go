package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// A LostTailError indicates that the ledger has failed over, and that the pin covers entries that
// only the lost region had. The client rejects all checkpoints of the new origin until the caller
// accepts the loss with SetPin(End).
type LostTailError struct {
	Pinned    tlog.Checkpoint
	End       tlog.Checkpoint // the last checkpoint of the pinned origin
	Statement string          // the signed note that declares End
}

func (e *LostTailError) Error() string {
	return fmt.Sprintf("the ledger has failed over and kept the first %d entries of %s, but the pinned "+
		"checkpoint has %d: keep that checkpoint, ask the operator to recover the lost entries "+
		"with scribe reconcile, and pin again", e.End.Size, e.End.Origin, e.Pinned.Size)
}

// An EndedError indicates that a checkpoint extends past the size at which a failover ended its
// origin.
type EndedError struct {
	Seen, End tlog.Checkpoint
	Statement string // the signed note that declares End
}

func (e *EndedError) Error() string {
	return fmt.Sprintf("the checkpoint has %d entries of %s, but a failover ended that origin at %d: use a "+
		"member of the new cluster",
		e.Seen.Size, e.Seen.Origin, e.End.Size)
}

var errFormerOrigin = errors.New("the origin predates a failover or restore: use a member of the new cluster")

// A succession is the end of an origin, as declared by a statement that the client trusts.
type succession struct {
	end       tlog.Checkpoint
	next      string // the new origin
	statement string
	keys      []sign.Public // trusted before the succession; still valid for checkpoints up to end
}

// applySuccession applies change if it is a succession signed by a trusted key of either origin. A
// client without verifier keys checks no signature and relies on its pin. The caller must hold
// signersMu.
func (t *trustedKeys) applySuccession(change *sign.Change, signed []string, text string) bool {
	end, ok := change.End()
	if _, known := t.successions[end.Origin]; !ok || known || len(t.successions) >= maxChanges {
		return false
	}
	next, believed := sign.Succeed(t.signers, change, signed)
	if len(t.signers) == 0 {
		believed = strings.Contains(text, "\n— "+end.Origin+" ")
	}
	given := func(k sign.Public) bool {
		return k.Origin() == change.Origin && k.Until == 0 && slices.Contains(signed, k.Verifier)
	}
	if !believed && !slices.ContainsFunc(t.signers, given) {
		return false
	}
	t.successions[end.Origin] = succession{end, change.Origin, text, t.signers}
	t.signers = next
	t.history.mu.Lock()
	defer t.history.mu.Unlock()
	t.history.startEra() // An accepted checkpoint may extend past the end.
	return true
}

func (t *trustedKeys) successionOf(origin string) (succession, bool) {
	t.signersMu.Lock()
	defer t.signersMu.Unlock()
	s, ok := t.successions[origin]
	return s, ok
}

// verifiersOf returns the verifier keys that are valid for checkpoints of an origin.
func (t *trustedKeys) verifiersOf(origin string) []string {
	if s, ended := t.successionOf(origin); ended {
		return (&sign.State{Keys: s.keys}).Verifiers(t.now().UnixMicro())
	}
	return t.currentVerifiers()
}

// checkEnd rejects a checkpoint that extends past the end of its origin.
func (t *trustedKeys) checkEnd(seen tlog.Checkpoint) error {
	if s, ended := t.successionOf(seen.Origin); ended && seen.Size > s.end.Size {
		return &EndedError{Seen: seen, End: s.end, Statement: s.statement}
	}
	return nil
}

// leadsTo reports whether a chain of successions leads from one origin to another.
func (t *trustedKeys) leadsTo(from, to string) bool {
	for range maxChanges { // Statements can form a cycle.
		s, ok := t.successionOf(from)
		if from = s.next; !ok || from == to {
			return ok
		}
	}
	return false
}

// consistentAcross implements checkConsistent for two origins. One must have succeeded the other,
// and both checkpoints must be consistent with the failover point.
func (c *Client) consistentAcross(ctx context.Context, pin, seen tlog.Checkpoint) error {
	if !c.leadsTo(pin.Origin, seen.Origin) && !c.leadsTo(seen.Origin, pin.Origin) {
		changes, err := c.FetchKeyChanges(ctx)
		if err != nil && sign.Descends(pin.Origin, seen.Origin) && !IsCode(err, CodeNoRoute) {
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
		return &ForkError{Pinned: pin, Seen: seen, Err: invalidProof("history", "%w", errFormerOrigin)}
	default:
		return &ForkError{Pinned: pin, Seen: seen, Err: invalidProof("history", "the origins differ")}
	}
	s, _ := c.successionOf(older.Origin)
	if err := c.checkEnd(seen); err != nil {
		return err
	}
	if err := c.checkSameTree(ctx, s.end, newer); err != nil {
		if fork, ok := err.(*ForkError); ok {
			fork.PinnedNote = s.statement
		}
		return err
	}
	// A pin past the end can still be consistent: until the new cluster has its signing key, its
	// unsigned checkpoints name the previous origin.
	err := c.checkSameTree(ctx, pin, seen)
	if older.Size > s.end.Size && (errors.As(err, new(*ForkError)) || errors.As(err, new(*RollbackError))) {
		return &LostTailError{Pinned: pin, End: s.end, Statement: s.statement}
	}
	return err
}
