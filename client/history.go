package client

import (
	"cmp"
	"context"
	"sync"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxAccepted bounds the checkpoints that a client knows without asking again.
const maxAccepted = 64

// history is what a client knows of the ledger's. All checkpoints in it are of one history.
type history struct {
	mu       sync.Mutex
	pin      tlog.Checkpoint            // the newest; only ever replaced by one that extends it, or by the caller
	note     string                     // as which the pin came; empty for one of the caller
	signed   tlog.Checkpoint            // the newest that a trusted key has signed; the zero value for none
	accepted map[string]tlog.Checkpoint // by their notes: the pin, or prefixes of it
	era      uint64                     // how often the caller has set the pin, or the keys that are trusted
	dated    []dated
}

// Pin is the newest checkpoint accepted so far; the zero value when there is none. Kept, and handed to a later
// client's Options.Pin, it binds what that client accepts to the same history.
func (c *Client) Pin() tlog.Checkpoint {
	pin, _ := c.history.newest()
	return pin
}

// PinNote is the pinned checkpoint with the signatures that it came with. It is empty when there is none, and without signatures when
// there were none. In a file it serves as evidence, and its checkpoint as a later client's Options.Pin (tlog.ParseCheckpoint).
func (c *Client) PinNote() string {
	h := &c.history
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.note != "" || h.pin.Origin == "" {
		return h.note
	}
	text, err := h.pin.Text()
	if err != nil {
		return "" // no server shows such an origin, so nothing is accepted beside it
	}
	return text
}

// SetPin replaces the pin by one that the caller trusts: what a state file holds, or a checkpoint that came by another
// way than from this server.
func (c *Client) SetPin(pin tlog.Checkpoint) {
	h := &c.history
	h.mu.Lock()
	defer h.mu.Unlock()
	h.pin, h.note, h.dated = pin, "", nil
	h.forget()
}

// forget begins an era, in which nothing counts as accepted but the pin. The caller holds mu.
func (h *history) forget() {
	h.accepted, h.signed = nil, tlog.Checkpoint{}
	h.era++
}

func (h *history) newest() (pin tlog.Checkpoint, era uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.pin, h.era
}

func (h *history) newestSigned() tlog.Checkpoint {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.signed
}

func (h *history) has(note string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, ok := h.accepted[note]
	return ok
}

// add takes in a checkpoint that is of one history with pin, which was the newest in an era. It says whether that was enough: a larger
// one may not be of one history with what was added meanwhile.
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

// Accept checks a checkpoint, whoever has sent it: that the ledger has signed it, where keys are trusted, and that it is of one history
// with the pin. Then the newer of the two is pinned. With a checkpoint that somebody else was shown it finds out whether the ledger shows
// both the same. Callers that come with the same one at a time share the work. Errors are told by Refused.
func (c *Client) Accept(ctx context.Context, note string) (tlog.Checkpoint, error) {
	seen, _, err := tlog.ParseCheckpoint(note)
	if err != nil {
		return seen, refuse("checkpoint", "%w", err)
	}
	if c.history.has(note) {
		return seen, nil
	}
	return seen, c.shared.do(ctx, note, func() error {
		for {
			pin, era := c.history.newest()
			signed, err := c.checkSignature(ctx, note, seen)
			if err := cmp.Or(c.checkEnd(seen), err); err != nil {
				return err
			}
			if pin.Origin != "" {
				if err := c.consistent(ctx, pin, seen); err != nil {
					return c.withNotes(err, note)
				}
			}
			if c.history.add(note, seen, pin, era, signed) {
				return nil
			}
		}
	})
}

// withNotes gives a fork its evidence.
func (c *Client) withNotes(err error, seen string) error {
	if fork, ok := err.(*ForkError); ok {
		fork.SeenNote, fork.PinnedNote = seen, cmp.Or(fork.PinnedNote, c.PinNote())
	}
	return err
}
