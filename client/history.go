package client

import (
	"cmp"
	"context"
	"sync"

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
	era      uint64                     // incremented when the caller sets the pin or the trusted keys
	times    []provenTime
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
	h := &c.history
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.note != "" || h.pin.Origin == "" {
		return h.note
	}
	text, err := h.pin.Text()
	if err != nil {
		return "" // No server has such an origin, so no checkpoint can have been accepted.
	}
	return text
}

// SetPin replaces the pin with a checkpoint that the caller trusts, such as one from a state file
// or one obtained independently of the server.
func (c *Client) SetPin(pin tlog.Checkpoint) {
	h := &c.history
	h.mu.Lock()
	defer h.mu.Unlock()
	h.pin, h.note, h.times = pin, "", nil
	h.startEra()
}

// startEra discards all accepted checkpoints except the pin. The caller must hold mu.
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
	if h.era != era || h.pin != pin && !prefix {
		return false
	}
	succeeds := seen.Size == h.pin.Size && seen.Origin != h.pin.Origin && sign.Descends(h.pin.Origin, seen.Origin)
	if !prefix || succeeds {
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

// Accept verifies a checkpoint from any source. If the client has verifier keys, Accept checks the
// signature. It then checks that the checkpoint is consistent with the pin, and pins the newer of
// the two. To check that the ledger shows two clients the same history, pass one client's
// checkpoint to the other. Concurrent calls with the same note share the work. [Refused] reports
// true for verification errors.
func (c *Client) Accept(ctx context.Context, note string) (tlog.Checkpoint, error) {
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
