package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
)

// ErrStateNotSaved indicates that a state file could not be locked or written. It does not indicate
// a verification failure.
var ErrStateNotSaved = errors.New("cannot save the trust state")

// A stateFile tracks a file that holds the client's keys and pin.
type stateFile struct {
	name string
	turn chan struct{} // held while saving; guards the fields below

	// known is the file's content when it was last read or written. As long as the history is in
	// the same era, the client's state includes that content and may overwrite it.
	known trust.State
	era   uint64
}

func newStateFile(name string) *stateFile {
	return &stateFile{name: name, turn: make(chan struct{}, 1)}
}

// SetStateFile sets Options.StateFile and loads that file. Call it after SetVerifiers and before
// the first request.
func (c *Client) SetStateFile(name string) error {
	f := newStateFile(name)
	if err := c.checkpoints.loadState(f); err != nil {
		return err
	}
	c.checkpoints.state.Store(f)
	return nil
}

// LoadState loads a state file like SetStateFile, but leaves saving to the caller. With SaveState,
// it suits a program that reads too often to write the file for every new checkpoint.
func (c *Client) LoadState(name string) error { return c.checkpoints.loadState(newStateFile(name)) }

// SaveState merges the client's keys and pin into a state file. The pin must be consistent with the
// file's checkpoint, and the file keeps the newer of the two. [Refused] reports true if they
// contradict each other. An error from writing the file wraps ErrStateNotSaved.
func (c *Client) SaveState(ctx context.Context, name string) error {
	_, err := c.checkpoints.saveState(ctx, c.direct(), newStateFile(name))
	return err
}

func (ca *checkpointAcceptor) loadState(f *stateFile) error {
	stored, err := trust.Load(f.name)
	if err != nil {
		return err
	}
	ca.mergeKeys(stored.Keys)
	h := ca.history
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.pin.Origin == "" { // Otherwise the first save checks the two pins against each other.
		h.pin, h.note = stored.Pin.Checkpoint, stored.Pin.Note
		h.startEra()
		f.known, f.era = stored, h.era
	}
	return nil
}

// saveState writes the client's state to f unless f already has it. If another process has changed
// the file, it merges that state first. rekeyed reports whether that changed the trusted keys.
func (ca *checkpointAcceptor) saveState(ctx context.Context, via sender, f *stateFile) (rekeyed bool, err error) {
	select {
	case f.turn <- struct{}{}:
		defer func() { <-f.turn }()
	case <-ctx.Done():
		return false, context.Cause(ctx)
	}
	for {
		pin, era := ca.history.pinnedNote()
		mine := trust.State{Keys: ca.currentKeys(), Pin: pin}
		if pin.Origin == "" || isSameState(mine, f.known) {
			return rekeyed, nil
		}
		if f.era != era {
			f.known = trust.State{} // The caller may have set another pin.
		}
		found, err := f.replace(ctx, mine)
		if err != nil {
			return rekeyed, err
		}
		if isSameState(found, mine) {
			f.known, f.era = mine, era
			return rekeyed, nil
		}
		changed := ca.mergeKeys(found.Keys)
		rekeyed = rekeyed || changed
		if era, err = ca.mergePin(ctx, via, found.Pin, changed); err != nil {
			return rekeyed, fmt.Errorf("the checkpoint in %s: %w", f.name, err)
		}
		f.known, f.era = found, era
	}
}

func isSameState(a, b trust.State) bool {
	return a.Pin.Checkpoint == b.Pin.Checkpoint && a.Keys.Equal(b.Keys)
}

// replace writes next to the file if the file still holds f.known or does not exist. It returns the
// file's content afterwards.
func (f *stateFile) replace(ctx context.Context, next trust.State) (trust.State, error) {
	lock, err := trust.Lock(ctx, f.name)
	if err != nil {
		return trust.State{}, fmt.Errorf("%w: %w", ErrStateNotSaved, err)
	}
	defer lock.Close()
	found, err := trust.Load(f.name)
	if err != nil || (found.Pin.Origin != "" && !isSameState(found, f.known)) {
		return found, err
	}
	next.Audit = found.Audit
	if err := trust.Store(f.name, next.Encode()); err != nil {
		return found, fmt.Errorf("%w: %w", ErrStateNotSaved, err)
	}
	return next, nil
}

// mergePin checks that a stored checkpoint is consistent with the pin, and pins the newer of the
// two. If the keys have changed, it discards a newer pin that no trusted key has signed. It returns
// the era in which the pin covers stored.
func (ca *checkpointAcceptor) mergePin(
	ctx context.Context, via sender, stored sign.Signed, rekeyed bool,
) (uint64, error) {
	for {
		pin, era := ca.history.pinnedNote()
		mayHaveRetiredSigner := rekeyed && pin.Size > stored.Size && ca.verifiesReads()
		if mayHaveRetiredSigner && ca.checkTrustedSigner(pin.Note, pin.Checkpoint) != nil {
			ca.history.reset(stored)
			continue
		}
		older, newer := stored, pin
		if hasLaterOrigin(stored.Checkpoint, pin.Checkpoint) {
			older, newer = pin, stored // The origins must be compared in the order of succession.
		}
		if err := ca.checkConsistent(ctx, via, older.Checkpoint, newer.Checkpoint); err != nil {
			if fork, ok := err.(*ForkError); ok {
				fork.PinnedNote, fork.SeenNote = older.Note, newer.Note
			}
			return era, err
		}
		if ca.history.advance(stored, pin.Checkpoint, era) {
			return era, nil
		}
	}
}
