package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// checkSignature checks that a trusted key has signed a checkpoint and that it meets the policy. If
// the client has no verifier keys, it returns false and no error.
func (ca *checkpointAcceptor) checkSignature(
	ctx context.Context, via sender, note string, seen tlog.Checkpoint,
) (isSigned bool, _ error) {
	if !ca.verifiesReads() {
		return false, nil
	}
	err := ca.checkTrustedSigner(note, seen)
	if unsigned, ok := err.(*UnsignedError); ok && len(unsigned.By) > 0 {
		err = ca.checkUnknownSigner(ctx, via, note, unsigned)
	}
	if err != nil {
		return false, err
	}
	if ca.refreshKeys(ctx, via, note) {
		// The changes may have retired the key that has just been accepted.
		if err := ca.checkTrustedSigner(note, seen); err != nil {
			return false, cmp.Or(ca.checkNotOvertaken(ctx, via, note, seen), err)
		}
	}
	if err := ca.checkPolicy(note, seen); err != nil {
		return false, err
	}
	return true, nil
}

// checkTrustedSigner checks that a key that is now trusted for a checkpoint's origin has signed it.
func (t *trustedKeys) checkTrustedSigner(note string, seen tlog.Checkpoint) error {
	return t.openSigned(note, seen, t.verifiersOf(seen.Origin))
}

// checkUnknownSigner follows the ledger's key changes, and checks a checkpoint again that only
// unknown keys have signed. A checkpoint that is still not trusted is rejected. The error matches
// ErrInconclusive if an honest ledger can have sent that checkpoint.
func (ca *checkpointAcceptor) checkUnknownSigner(
	ctx context.Context, via sender, note string, unsigned *UnsignedError,
) error {
	seen := unsigned.Checkpoint
	list, changesErr := via.fetchChangeList(ctx)
	changes := list.Changes
	whyNoNewKey := changesErr
	if changesErr == nil {
		whyNoNewKey = ca.applyKeyChanges(changes)
	}
	// This call may have found no new key only because a concurrent one has applied the changes.
	err := ca.checkTrustedSigner(note, seen)
	if err == nil {
		return nil
	}
	if via.isLocal() && changesErr == nil {
		// A replica may not know the rotation that has introduced the trusted key.
		return ca.checkUnknownSigner(ctx, via.throughLeader(), note, unsigned)
	}

	switch {
	case whyNoNewKey == nil:
		// The client has new keys, but none of them is the signer.
		again, isUnsigned := err.(*UnsignedError)
		if !isUnsigned {
			return err
		}
		unsigned = again
	case sign.Precedes(seen.Origin, ca.validVerifiers()):
		// The server runs the ledger from before a restore or a failover that the client has followed.
		unsigned.Err = errFormerOrigin
		unsigned.isInconclusive = true
	default:
		unsigned.Err = whyNoNewKey
	}

	signer := unknownSigner{changesErr: changesErr, isKeyReplaced: ca.currentKeys().IsReplacedIn(changes, seen.Origin)}
	if signer.isExplained() {
		unsigned.isInconclusive = true
		return unsigned
	}
	if ca.archiveMayPredate(ctx, via, note, seen, list) {
		unsigned.Err = errOtherKey
		unsigned.isInconclusive = true
		return unsigned
	}
	if err := ca.checkNotOvertaken(ctx, via, note, seen); err != nil {
		return err
	}
	return unsigned
}

// archiveMayPredate reports whether the server presents an archive whose checkpoint may be from
// before the trusted keys.
func (ca *checkpointAcceptor) archiveMayPredate(
	ctx context.Context, via sender, note string, seen tlog.Checkpoint, list changeList,
) bool {
	if !ca.isArchive && !list.IsArchive {
		return false
	}
	archiveKeys, err := via.fetchVerifiers(ctx)
	if err != nil {
		return true // Without its keys, nothing rules that out.
	}
	return trust.CopyMayPredate(note, ca.verifiersOf(seen.Origin), archiveKeys, list.Changes, ca.history.pinNote())
}

// errRetiredSigner is the cause of a *RollbackError for a response that a rotation has overtaken.
var errRetiredSigner = errors.New("the signing key of the response has since been retired")

// checkNotOvertaken examines a checkpoint that no trusted key has signed. A rotation can overtake a
// response in flight. If a retired key has signed the checkpoint, and a larger trusted one extends it,
// the result is therefore a *RollbackError, after which the read can be repeated. The result is nil if
// nothing suggests a rotation.
func (ca *checkpointAcceptor) checkNotOvertaken(
	ctx context.Context, via sender, note string, seen tlog.Checkpoint,
) error {
	isSignedByRetiredKey := ca.openSigned(note, seen, ca.currentKeys().Known()) == nil
	if !isSignedByRetiredKey {
		return nil
	}
	newer := ca.history.pinned()
	if newer.Size <= seen.Size { // The pin moves only after the keys have changed.
		var err error
		newer, err = ca.findTrustedCheckpoint(ctx, via)
		if err != nil {
			return err
		}
	}
	if newer.Origin != seen.Origin || newer.Size <= seen.Size {
		return nil
	}
	if err := via.checkSameTree(ctx, newer, seen); err != nil {
		return ca.withNotes(err, note)
	}
	return &RollbackError{Pinned: newer, Seen: seen, Err: errRetiredSigner}
}

// findTrustedCheckpoint returns the ledger's current checkpoint if a trusted key has signed it, and
// otherwise the zero value. It does not accept the checkpoint. It fails only for a gateway's page, which
// does not show that the ledger has no such checkpoint.
func (ca *checkpointAcceptor) findTrustedCheckpoint(ctx context.Context, via sender) (tlog.Checkpoint, error) {
	note, err := via.fetchCurrentNote(ctx)
	if errors.As(err, new(*ProtocolError)) {
		return tlog.Checkpoint{}, err
	}
	if err != nil {
		return tlog.Checkpoint{}, nil
	}
	current, _, err := tlog.ParseCheckpoint(note)
	if err != nil {
		return tlog.Checkpoint{}, nil
	}
	if ca.checkTrustedSigner(note, current) == nil {
		return current, nil
	}
	// The key may have been rotated again.
	if err := ca.followKeys(ctx, via); errors.As(err, new(*ProtocolError)) {
		return tlog.Checkpoint{}, err
	}
	if ca.checkTrustedSigner(note, current) != nil {
		return tlog.Checkpoint{}, nil
	}
	return current, nil
}

// signersOf returns the name and key ID of each signature on a checkpoint. It reports false if a
// signature line is malformed.
func signersOf(text string) (by []string, readable bool) {
	by, readable = trust.Signers(text)
	for i := range by {
		by[i] = sanitizeText(by[i])
	}
	return by, readable
}

// trustedOf returns the signers of a checkpoint that are among verifiers.
func trustedOf(text string, verifiers []string) []string {
	by, _ := signersOf(text)
	return slices.DeleteFunc(by, func(name string) bool {
		return !slices.ContainsFunc(verifiers, func(v string) bool { return strings.HasPrefix(v, name+"+") })
	})
}

// AcceptUnsigned lets a client without Options.Verifiers get proofs while no member can sign, instead of
// CodeNoSigner. Such a proof leads only to the server's own root.
func (c *Client) AcceptUnsigned() { c.acceptsUnsigned.Store(true) }
