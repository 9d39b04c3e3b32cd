package client

import (
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/security/trust"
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
	losses   []string      // see trust.State.Accepted
}

// Pin returns the newest checkpoint accepted so far, or the zero value. Passing it to a later
// client as Options.Pin binds that client to the same history.
func (c *Client) Pin() tlog.Checkpoint {
	return c.history.pinned()
}

// PinNote returns the pinned checkpoint as a note, with any signatures that it arrived with. It is
// empty if there is no pin. A saved note serves as evidence, and tlog.ParseCheckpoint turns it into
// Options.Pin for a later client.
func (c *Client) PinNote() string {
	return c.history.pinNote()
}

func (h *history) pinned() tlog.Checkpoint {
	pin, _ := h.currentPin()
	return pin
}

func (h *history) pinNote() string {
	pin, _ := h.pinnedNote()
	return pin.Note
}

func (h *history) pinnedNote() (pin sign.Signed, era uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return sign.Signed{Checkpoint: h.pin, Note: h.noteLocked()}, h.era
}

func (h *history) noteLocked() string {
	if h.note != "" {
		return h.note
	}
	text, _ := h.pin.Text() // empty if there is no pin, or if no server can have its origin
	return text
}

// SetPin replaces the pin with a checkpoint that the caller trusts, such as one obtained
// independently of the server. If the client has a state file, it must still be consistent with the
// checkpoint in that file.
func (c *Client) SetPin(pin tlog.Checkpoint) { c.history.reset(sign.Signed{Checkpoint: pin}) }

func (h *history) reset(pin sign.Signed) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.resetLocked(pin)
}

func (h *history) resetLocked(pin sign.Signed) {
	h.pin, h.note, h.times = pin.Checkpoint, pin.Note, nil
	h.resets.Add(1)
	h.startEra()
}

func (h *history) lineage() trust.Lineage {
	h.mu.Lock()
	defer h.mu.Unlock()
	return trust.Lineage{Origin: h.pin.Origin, Accepted: h.losses}
}

// addLosses records origins up to which a loss is accepted. The pin must have moved past those losses.
func (h *history) addLosses(origins ...string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.losses = trust.JoinOrigins(h.losses, origins)
}

// adopt replaces the pin with that of a state file, if the file has accepted the pin's loss. It
// returns the note of the former pin, and reports whether it has replaced that.
func (h *history) adopt(stored trust.State, keys trust.Keys) (dropped string, isAdopted bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	own := trust.Lineage{Origin: h.pin.Origin, Accepted: h.losses}
	if trust.JudgeStoredPin(own, stored.Lineage()) != trust.AdoptStoredPin {
		return "", false // A concurrent call has moved the pin.
	}
	if keys.FailsOverTo(h.pin.Origin, stored.Pin.Origin, h.pin.Size) {
		// The failovers have lost no pinned entry, so a pin that contradicts the file shows a fork.
		return "", false
	}
	dropped = h.noteLocked()
	h.resetLocked(stored.Pin)
	h.losses = trust.JoinOrigins(h.losses, stored.Accepted)
	return dropped, true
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
	if h.era != era {
		return false
	}
	switch decidePinChange(seen, pin, h.pin) {
	case verifyAgain:
		return false
	case movePin:
		h.pin, h.note = seen, note
	case keepPin:
		if h.pin == seen && h.note == "" { // The caller has set the pin, without its signatures.
			h.note = note
		}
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
