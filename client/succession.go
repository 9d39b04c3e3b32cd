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

// LostTailError says that the ledger has failed over, and the pin covers entries that only the lost region had. The client refuses all
// checkpoints of the new origin until the caller accepts the loss with SetPin(End).
type LostTailError struct {
	Pinned    tlog.Checkpoint
	End       tlog.Checkpoint // of the pinned origin
	Statement string          // the signed note that says so
}

func (e *LostTailError) Error() string {
	return fmt.Sprintf("the ledger has failed over with the first %d entries of %s, and the pinned checkpoint has %d: the others are not in it; "+
		"keep that checkpoint, ask the operator to bring them back with scribe reconcile, and pin anew", e.End.Size, e.End.Origin, e.Pinned.Size)
}

// EndedError says that a checkpoint lies behind the point at which a fail-over has ended its origin.
type EndedError struct {
	Seen, End tlog.Checkpoint
	Statement string // the signed note that says so
}

func (e *EndedError) Error() string {
	return fmt.Sprintf("the checkpoint has %d entries of %s, which a fail-over has ended at %d: ask a member of the new cluster",
		e.Seen.Size, e.Seen.Origin, e.End.Size)
}

var errFormerOrigin = errors.New("the origin is another, from before a fail-over or restore: ask a member of the new cluster")

// succession is the end of an origin, as a statement that the client believes has it.
type succession struct {
	end       tlog.Checkpoint
	next      string // origin
	statement string
	keys      []sign.Public // that were trusted before; they still vouch for checkpoints up to the end
}

// succeed takes in a change if it is a succession that a trusted key, of either origin, has signed. A client without keys checks no
// signature, and goes by its pin alone. The caller holds signersMu.
func (c *Client) succeed(change *sign.Change, signed []string, text string) bool {
	end, ok := change.End()
	if _, known := c.successions[end.Origin]; !ok || known || len(c.successions) >= maxChanges {
		return false
	}
	next, believed := sign.Succeed(c.signers, change, signed)
	if len(c.signers) == 0 {
		believed = strings.Contains(text, "\n— "+end.Origin+" ")
	}
	given := func(k sign.Public) bool {
		return k.Origin() == change.Origin && k.Until == 0 && slices.Contains(signed, k.Verifier)
	}
	if !believed && !slices.ContainsFunc(c.signers, given) {
		return false
	}
	c.successions[end.Origin] = succession{end, change.Origin, text, c.signers}
	c.signers = next
	c.history.mu.Lock()
	defer c.history.mu.Unlock()
	c.history.forget() // what was accepted may lie behind the end
	return true
}

func (c *Client) successionOf(origin string) (succession, bool) {
	c.signersMu.Lock()
	defer c.signersMu.Unlock()
	s, ok := c.successions[origin]
	return s, ok
}

// verifiersOf returns the keys that vouch for checkpoints of an origin.
func (c *Client) verifiersOf(origin string) []string {
	if s, ended := c.successionOf(origin); ended {
		return (&sign.State{Keys: s.keys}).Verifiers(c.opts.Now().UnixMicro())
	}
	return c.Verifiers()
}

// checkEnd refuses a checkpoint behind the end of its origin.
func (c *Client) checkEnd(seen tlog.Checkpoint) error {
	if s, ended := c.successionOf(seen.Origin); ended && seen.Size > s.end.Size {
		return &EndedError{Seen: seen, End: s.end, Statement: s.statement}
	}
	return nil
}

// leadsTo says whether successions lead from one origin to another.
func (c *Client) leadsTo(from, to string) bool {
	for range maxChanges { // statements can form a circle
		s, ok := c.successionOf(from)
		if from = s.next; !ok || from == to {
			return ok
		}
	}
	return false
}

// consistentAcross is consistent for checkpoints of two origins: one has succeeded the other, and both agree with the point of the fail-over.
func (c *Client) consistentAcross(ctx context.Context, pin, seen tlog.Checkpoint) error {
	if !c.leadsTo(pin.Origin, seen.Origin) && !c.leadsTo(seen.Origin, pin.Origin) {
		changes, err := c.FetchKeyChanges(ctx)
		if err != nil && sign.Descends(pin.Origin, seen.Origin) && !IsCode(err, CodeNoRoute) {
			return err // no fork is known
		}
		_ = c.follow(changes) // what it has learnt shows below
	}
	older, newer := pin, seen
	switch {
	case c.leadsTo(pin.Origin, seen.Origin):
	case c.leadsTo(seen.Origin, pin.Origin):
		older, newer = seen, pin
	case sign.Descends(seen.Origin, pin.Origin):
		return &ForkError{Pinned: pin, Seen: seen, Err: refuse("history", "%w", errFormerOrigin)}
	default:
		return &ForkError{Pinned: pin, Seen: seen, Err: refuse("history", "the origin is another")}
	}
	s, _ := c.successionOf(older.Origin)
	if err := c.checkEnd(seen); err != nil {
		return err
	}
	if err := c.oneHistory(ctx, s.end, newer); err != nil {
		if fork, ok := err.(*ForkError); ok {
			fork.PinnedNote = s.statement
		}
		return err
	}
	// A pin behind the end can hold: until the new cluster has its key, its unsigned checkpoints name the former origin.
	err := c.oneHistory(ctx, pin, seen)
	if older.Size > s.end.Size && (errors.As(err, new(*ForkError)) || errors.As(err, new(*RollbackError))) {
		return &LostTailError{Pinned: pin, End: s.end, Statement: s.statement}
	}
	return err
}
