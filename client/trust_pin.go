package client

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxAccepted limits the cache of accepted checkpoints.
const maxAccepted = 64

// history is the client's knowledge of the ledger's history. All its checkpoints are consistent
// with each other.
type history struct {
	mu       sync.Mutex
	pin      tlog.Checkpoint            // the newest; replaced only by an extension of it, or by the caller
	note     string                     // the pin's signed note; empty if the caller set the pin
	signed   tlog.Checkpoint            // the newest checkpoint signed by a trusted key, if any
	accepted map[string]tlog.Checkpoint // by note; each is the pin or a prefix of it
	era      uint64                     // incremented when the pin is replaced or the trusted keys change
	times    []provenTime
	resets   atomic.Uint64 // incremented when the pin is replaced
}

// Pin returns the newest checkpoint accepted so far, or the zero value. Passing it to a later
// client as Options.Pin binds that client to the same history.
func (c *Client) Pin() tlog.Checkpoint {
	pin, _ := c.history.currentPin()
	return pin
}

// PinNote returns the pinned checkpoint as a note, with any signatures that it arrived with. It is
// empty if there is no pin. A saved note serves as evidence, and tlog.ParseCheckpoint turns it into
// Options.Pin for a later client.
func (c *Client) PinNote() string {
	pin, _ := c.history.pinnedNote()
	return pin.Note
}

func (h *history) pinnedNote() (pin sign.Signed, era uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	pin = sign.Signed{Checkpoint: h.pin, Note: h.note}
	if pin.Note == "" {
		pin.Note, _ = h.pin.Text() // empty if there is no pin, or if no server can have its origin
	}
	return pin, h.era
}

// SetPin replaces the pin with a checkpoint that the caller trusts, such as one obtained
// independently of the server. If the client has a state file, it must still be consistent with the
// checkpoint in that file.
func (c *Client) SetPin(pin tlog.Checkpoint) { c.history.reset(sign.Signed{Checkpoint: pin}) }

func (h *history) reset(pin sign.Signed) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.pin, h.note, h.times = pin.Checkpoint, pin.Note, nil
	h.resets.Add(1)
	h.startEra()
}

// startEra discards all accepted checkpoints except the pin. An era lasts until the pin is reset,
// or the trusted keys or the policy change. The caller must hold mu.
func (h *history) startEra() {
	h.accepted, h.signed = nil, tlog.Checkpoint{}
	h.era++
}

func (h *history) currentPin() (pin tlog.Checkpoint, era uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.pin, h.era
}

func (h *history) newestSigned() tlog.Checkpoint {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.signed
}

func (h *history) hasAccepted(note string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, ok := h.accepted[note]
	return ok
}

// add records the checkpoint seen. The caller must have verified it against pin during the given
// era. add reports false if the history changed concurrently, in which case seen must be verified
// again.
func (h *history) add(note string, seen, pin tlog.Checkpoint, era uint64, signed bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	prefix := pin.Origin != "" && seen.Size <= pin.Size
	if h.era != era || (h.pin != pin && !prefix) {
		return false
	}
	if !prefix || isNewer(seen, h.pin) {
		h.pin, h.note = seen, note
	} else if h.pin == seen && h.note == "" {
		h.note = note
	}
	if signed && seen.Size >= h.signed.Size {
		h.signed = seen
	}
	if len(h.accepted) >= maxAccepted {
		h.accepted = nil
	}
	if h.accepted == nil {
		h.accepted = make(map[string]tlog.Checkpoint)
	}
	h.accepted[note] = seen
	return true
}

// isNewer reports whether a is the later of two consistent checkpoints.
func isNewer(a, b tlog.Checkpoint) bool {
	return a.Size > b.Size || (a.Size == b.Size && a.Origin != b.Origin && sign.Descends(b.Origin, a.Origin))
}

// advance is like add for a checkpoint from a state file. It only moves the pin, because the
// checkpoint's signature and cosignatures have not been checked.
func (h *history) advance(stored sign.Signed, pin tlog.Checkpoint, era uint64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !isNewer(stored.Checkpoint, pin) {
		return h.era == era
	}
	if h.era != era || h.pin != pin {
		return false
	}
	h.pin, h.note = stored.Checkpoint, stored.Note
	return true
}

// Accept verifies a checkpoint from any source. If the client has verifier keys, Accept checks the
// signature. It then checks that the checkpoint is consistent with the pin, and pins the newer of
// the two. To check that the ledger shows two clients the same history, pass one client's
// checkpoint to the other. Concurrent calls with the same note share the work. [Refused] reports
// true for verification errors.
func (c *Client) Accept(ctx context.Context, note string) (tlog.Checkpoint, error) {
	for {
		seen, err := c.acceptNote(ctx, note)
		f := c.state.Load()
		if err != nil || f == nil {
			return seen, err
		}
		// The file may show that the checkpoint's signer has been retired.
		if rekeyed, err := c.saveState(ctx, f); err != nil || !rekeyed {
			return seen, err
		}
	}
}

// acceptNote implements Accept, except for the state file.
func (c *Client) acceptNote(ctx context.Context, note string) (tlog.Checkpoint, error) {
	seen, _, err := tlog.ParseCheckpoint(note)
	if err != nil {
		return seen, invalidProof("checkpoint", "%w", err)
	}
	if c.history.hasAccepted(note) {
		return seen, nil
	}
	return seen, c.shared.do(ctx, note, func() error {
		for {
			pin, era := c.history.currentPin()
			signed, err := c.checkSignature(ctx, note, seen)
			if err := cmp.Or(c.checkEnd(seen), err); err != nil {
				return err
			}
			if pin.Origin != "" {
				if err := c.checkConsistent(ctx, pin, seen); err != nil {
					return c.withNotes(err, note)
				}
			}
			if c.history.add(note, seen, pin, era, signed) {
				return nil
			}
		}
	})
}

// withNotes adds the two signed notes to a *ForkError as evidence.
func (c *Client) withNotes(err error, seen string) error {
	if fork, ok := err.(*ForkError); ok {
		fork.SeenNote, fork.PinnedNote = seen, cmp.Or(fork.PinnedNote, c.PinNote())
	}
	return err
}
