package client

import (
	"context"
	"errors"
	"sync"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

// A view is the segment records that a client has verified. A request for a state proof or an answer names
// them, and the response omits them.

// errViewChanged indicates that a proof may omit entries of a view that has become invalid.
var errViewChanged = errors.New("client: the ledger's history or keys have changed since the request for a proof")

// A heldView is a view with the history in which it is valid.
type heldView struct {
	stateproof.View
	origin    string
	era, size uint64 // size is that of its newest checkpoint, or 0 if it is empty
	pin       uint64 // the size that a request names with it
}

// A viewCache keeps a client's newest view.
type viewCache struct {
	mu   sync.Mutex
	view heldView
}

// current returns the view for the next request, which may be empty.
func (v *viewCache) current(h *history) (view heldView) {
	pin, era := h.currentPin()
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.view.origin == pin.Origin && v.view.era == era {
		view = v.view
	}
	view.era, view.pin = era, pin.Size
	return view
}

// keep stores a view that was verified under a checkpoint, unless a concurrent call has left a newer one.
func (v *viewCache) keep(view heldView, under tlog.Checkpoint) {
	view.origin, view.size = under.Origin, under.Size
	v.mu.Lock()
	defer v.mu.Unlock()
	isOfEarlierEra := view.era < v.view.era
	isSmaller := view.era == v.view.era && view.origin == v.view.origin && view.size < v.view.size
	if !isOfEarlierEra && !isSmaller {
		v.view = view
	}
}

// acceptCheckpointOf accepts the checkpoint of a proof that was requested with the view. It returns that
// checkpoint, and the cosigned one that covers it. The caller must still verify the proof.
func (view heldView) acceptCheckpointOf(
	ctx context.Context, via sender, checkpoints *checkpointAcceptor, p *stateproof.Proof,
) (seen, cosigned tlog.Checkpoint, err error) {
	seen, _, err = tlog.ParseCheckpoint(p.Checkpoint)
	if err != nil {
		return seen, cosigned, invalidProof("checkpoint", "%w", err)
	}
	if len(p.Consistency) > 0 {
		via = via.withConsistencyProof(view.pin, seen.Size, p.Consistency)
	}
	// The hashes precede the pin, so that a process which finds the pin can link it.
	checkpoints.shareHashes(via, seen, p)
	cosigned, err = checkpoints.acceptCosigned(ctx, via, p.Checkpoint)
	if err != nil {
		return seen, cosigned, err
	}
	_, era := checkpoints.history.currentPin()
	if view.size > 0 && (era != view.era || seen.Origin != view.origin) {
		return seen, cosigned, errViewChanged
	}
	return seen, cosigned, nil
}
