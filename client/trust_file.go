package client

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// ErrStateNotSaved indicates that a state file could not be locked or written. It does not indicate
// a verification failure.
var ErrStateNotSaved = errors.New("cannot save the trust state")

// A stateFile tracks a file that holds the client's keys and pin.
type stateFile struct {
	name string
	// savedPin is the newest pin that the file is known to have had. It is nil at first.
	savedPin atomic.Pointer[tlog.Checkpoint]
	// isShared is set once another process has changed the file.
	isShared atomic.Bool

	turn chan struct{} // held while saving; guards the fields below

	// known is the file's content when it was last read or written. As long as the history is in
	// the same era, the client's state includes that content and may overwrite it.
	known trust.State
	era   uint64
	// checked identifies the last version of the file that was found to hold known.
	checked os.FileInfo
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
	return c.checkpoints.saveState(ctx, c.direct(), newStateFile(name))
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
		h.losses = stored.Accepted
		h.startEra()
		f.remember(stored, h.era)
	}
	return nil
}

// saveState writes the client's state to f unless f already has it. If another process has changed
// the file, it merges that state first.
func (ca *checkpointAcceptor) saveState(ctx context.Context, via sender, f *stateFile) error {
	ca.endpoints.notifier.hold()
	defer ca.endpoints.notifier.release()

	select {
	case f.turn <- struct{}{}:
		defer func() { <-f.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	for {
		// The losses are read first, so that they are never saved with a pin that precedes them.
		losses := ca.history.lineage().Accepted
		pin, era := ca.history.pinnedNote()
		mine := trust.State{Keys: ca.currentKeys(), Pin: pin, Accepted: losses}
		if pin.Origin == "" || (isSameState(mine, f.known) && !f.hasChanged()) {
			return nil
		}
		if f.era != era {
			f.known = trust.State{} // The caller may have set another pin.
		}
		found, err := f.replace(ctx, mine)
		if err != nil {
			return err
		}
		if isSameState(found, mine) {
			f.remember(mine, era)
			return nil
		}
		f.isShared.Store(true)
		if era, err = ca.merge(ctx, via, f, found); err != nil {
			return fmt.Errorf("the checkpoint in %s: %w", f.name, err)
		}
		ca.history.addLosses(found.Accepted...)
		f.remember(found, era)
	}
}

// hasChanged reports whether another process has stored a state other than f.known. A server that was
// rolled back repeats the client's own pin, so only that state reveals it. A file that cannot be read
// is reported by the next save.
func (f *stateFile) hasChanged() bool {
	info, err := os.Stat(f.name)
	if err != nil {
		return false
	}
	if f.checked != nil && os.SameFile(info, f.checked) && info.ModTime().Equal(f.checked.ModTime()) {
		return false
	}
	found, err := trust.Load(f.name)
	if err == nil && found.Pin.Origin != "" && !isSameState(found, f.known) {
		return true
	}
	f.checked = info
	return false
}

// remember records the file's content, which the client's state includes during an era.
func (f *stateFile) remember(content trust.State, era uint64) {
	f.known, f.era = content, era
	f.savedPin.Store(&content.Pin.Checkpoint)
}

func isSameState(a, b trust.State) bool {
	return a.Pin.Checkpoint == b.Pin.Checkpoint && a.Keys.Equal(b.Keys) && slices.Equal(a.Accepted, b.Accepted)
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
	hasLostPin := trust.JudgeStoredPin(next.Lineage(), found.Lineage()) == trust.ReplaceStoredPin
	if !hasLostPin { // Otherwise the audit covers lost entries.
		next.Audit = found.Audit
	}
	if err := trust.Store(f.name, next.Encode()); err != nil {
		return found, fmt.Errorf("%w: %w", ErrStateNotSaved, err)
	}
	return next, nil
}

// merge takes over the keys and the pin that another process has stored. It returns the era in which
// the client's state includes them.
func (ca *checkpointAcceptor) merge(ctx context.Context, via sender, f *stateFile, found trust.State) (uint64, error) {
	isSettled, err := ca.mergeOffline(f, found)
	if err != nil || isSettled {
		_, era := ca.history.currentPin()
		return era, err
	}
	return ca.mergePin(ctx, via, f, found.Pin)
}

// mergePin checks that a stored checkpoint is consistent with the pin, and pins the newer of the
// two. It returns the era in which the pin covers stored.
func (ca *checkpointAcceptor) mergePin(ctx context.Context, via sender, f *stateFile, stored sign.Signed) (uint64, error) {
	for {
		pin, era := ca.history.pinnedNote()
		older, newer := stored, pin
		if hasLaterOrigin(stored.Checkpoint, pin.Checkpoint) {
			older, newer = pin, stored // The origins must be compared in the order of succession.
		}
		linked := f.withSharedPath(via, pin.Checkpoint, stored.Checkpoint)
		if err := ca.checkConsistent(ctx, linked, older.Checkpoint, newer.Checkpoint); err != nil {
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

// withSharedPath returns a sender that needs no request to link two pins, if the hashes that the
// file's processes share allow that.
func (f *stateFile) withSharedPath(via sender, pin, stored tlog.Checkpoint) sender {
	// A server that was rolled back is behind the file too, and only a request reveals that. A write to
	// such a server would contradict the file instead.
	mayBeRolledBack := pin.Size < stored.Size && !via.isAfterWrite
	if mayBeRolledBack {
		return via
	}
	path, isFound := trust.SharedHashes{StateFile: f.name}.FindPath(pin, stored)
	if !isFound {
		return via
	}
	return via.withConsistencyProof(pin.Size, stored.Size, path)
}

// shareHashes offers the hashes of a proof to the other processes that use the state file, if any.
func (ca *checkpointAcceptor) shareHashes(via sender, seen tlog.Checkpoint, p *stateproof.Proof) {
	f := ca.state.Load()
	if f == nil || !f.isShared.Load() {
		return
	}
	if !via.isAfterWrite && ca.history.hasAccepted(p.Checkpoint) {
		return // Reads of an idle ledger must not write to the disk.
	}
	records := make([][]byte, len(p.Entries))
	for i, e := range p.Entries {
		records[i] = e.Record
	}
	trust.SharedHashes{StateFile: f.name}.Publish(seen.Size, records, p.Hashes)
}
