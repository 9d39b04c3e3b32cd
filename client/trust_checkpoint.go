package client

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"

	"golang.org/x/mod/sumdb/note"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// A SignedCheckpoint is a checkpoint together with its signatures.
type SignedCheckpoint struct {
	tlog.Checkpoint
	Note string // C2SP signed note
}

// Checkpoint returns the newest signed checkpoint that the ledger has published. With
// Options.Verifiers it is verified and pinned like the checkpoint of a proof; otherwise its
// signatures are not checked. If there is no checkpoint, the error is an *Error with CodeNoRoute.
func (c *Client) Checkpoint(ctx context.Context) (SignedCheckpoint, error) {
	return c.checkpoints.fetchPublished(ctx, c.direct())
}

// fetchPublished implements Client.Checkpoint.
func (ca *checkpointAcceptor) fetchPublished(ctx context.Context, via sender) (SignedCheckpoint, error) {
	a, err := via.do(ctx, &call{method: http.MethodGet, target: "/checkpoint", limit: tlog.MaxCheckpointBytes})
	if err != nil {
		return SignedCheckpoint{}, err
	}
	s := SignedCheckpoint{Note: string(a.body)}
	if ca.verifiesReads() {
		s.Checkpoint, err = ca.accept(ctx, via, s.Note)
		return s, err
	}
	var signatures string
	if s.Checkpoint, signatures, err = tlog.ParseCheckpoint(s.Note); err != nil || signatures == "" {
		return SignedCheckpoint{}, &ProtocolError{Path: "/checkpoint", Problem: "not a signed checkpoint"}
	}
	return s, nil
}

// CurrentCheckpoint is like [Client.Checkpoint], but asks for a checkpoint of everything that is
// committed, and waits for the cosignatures that a policy requires. Even without Options.Verifiers,
// the checkpoint must be consistent with the pin.
func (c *Client) CurrentCheckpoint(ctx context.Context) (SignedCheckpoint, error) {
	via := c.direct()
	note, err := via.fetchCurrentNote(ctx)
	if err != nil {
		return SignedCheckpoint{}, err
	}
	if _, err := c.checkpoints.acceptCosigned(ctx, via, note); err != nil {
		return SignedCheckpoint{}, err
	}
	s := SignedCheckpoint{Note: cmp.Or(c.PinNote(), note)}
	s.Checkpoint, _, err = tlog.ParseCheckpoint(s.Note)
	return s, err
}

// fetchCurrent asks for a checkpoint of everything that is committed, accepts it, and returns the pin.
func (ca *checkpointAcceptor) fetchCurrent(ctx context.Context, via sender) (tlog.Checkpoint, error) {
	note, err := via.fetchCurrentNote(ctx)
	if err != nil {
		return ca.history.pinned(), err
	}
	_, err = ca.acceptCosigned(ctx, via, note)
	return ca.history.pinned(), err
}

// fetchCovering is like fetchCurrent, but the result also covers the client's receipts.
func (ca *checkpointAcceptor) fetchCovering(ctx context.Context, via sender, own *ownWrites) (tlog.Checkpoint, error) {
	pin, err := ca.fetchCurrent(ctx, via)
	if known := own.receiptSize(); err == nil && known > pin.Size {
		return ca.awaitCheckpoint(ctx, via, known)
	}
	return pin, err
}

// fetchCurrentNote returns the note for fetchCurrent, without verifying it.
func (via sender) fetchCurrentNote(ctx context.Context) (string, error) {
	a, err := via.do(ctx, &call{
		method: http.MethodGet,
		target: "/checkpoint?current=1",
		limit:  tlog.MaxCheckpointBytes,
	})
	if err != nil {
		return "", err
	}
	return string(a.body), nil
}

// awaitCheckpoint waits for a published checkpoint of at least size entries, accepts it, and
// returns the pin. With a size of 0, it does not cause a new checkpoint to be signed.
func (ca *checkpointAcceptor) awaitCheckpoint(ctx context.Context, via sender, size uint64) (tlog.Checkpoint, error) {
	if size > 0 {
		pin, err := ca.fetchCurrent(ctx, via)
		if err == nil && pin.Size >= size {
			return pin, nil
		}
		if err != nil && !IsCode(err, CodeNoRoute) { // That code means that nothing is signed yet.
			return pin, err
		}
	}
	uncovered := fmt.Errorf("%w: no signed checkpoint covers the entry", ErrUnprovable)
	err := ca.awaitPublished(ctx, via, size, uncovered)
	pin := ca.history.pinned()
	if err != nil {
		return pin, err
	}
	if pin.Size < size {
		// The caller replaced the pin concurrently.
		err = uncovered
	}
	return pin, err
}

// FetchVerifiers returns the C2SP verifier keys that currently sign the ledger's checkpoints, as
// reported by the server. Compare them with the keys that the ledger's operator provides before you
// pass them to a client as Options.Verifiers.
func (c *Client) FetchVerifiers(ctx context.Context) ([]string, error) {
	return c.direct().fetchVerifiers(ctx)
}

func (via sender) fetchVerifiers(ctx context.Context) ([]string, error) {
	a, err := via.do(ctx, &call{method: http.MethodGet, target: "/checkpoint/key", limit: 64 << 10})
	if err != nil {
		return nil, err
	}
	keys, err := ParseVerifiers(string(a.body))
	if err != nil {
		return nil, &ProtocolError{Path: "/checkpoint/key", Problem: err.Error()}
	}
	return keys, nil
}

// ParseVerifiers parses verifier keys, one per line, as printed by GET /checkpoint/key and scribe
// checkpoint --verifier-key. Its errors never quote the input, which could be a private key.
func ParseVerifiers(text string) ([]string, error) {
	keys := strings.Fields(text)
	if len(keys) == 0 || len(keys) > sign.MaxKeys {
		return nil, fmt.Errorf("found %d verifier keys, want 1 to %d", len(keys), sign.MaxKeys)
	}
	for i, k := range keys {
		if _, err := note.NewVerifier(k); err != nil {
			return nil, fmt.Errorf("item %d of %d is not a verifier key: expected origin+hash+base64", i+1, len(keys))
		}
	}
	return keys, nil
}
