package client

import (
	"errors"
	"path"

	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// This file has the decisions of a checkpointAcceptor that need no I/O.

// A pinChange is the effect of an accepted checkpoint on the pin.
type pinChange uint8

const (
	keepPin pinChange = iota
	movePin
	verifyAgain // the checkpoint was compared with an earlier pin, which says too little about this one
)

// decidePinChange returns the effect of the checkpoint seen, which is consistent with verifiedAgainst.
// current is the pin now, which a concurrent call may have advanced.
func decidePinChange(seen, verifiedAgainst, current tlog.Checkpoint) pinChange {
	isPrefix := verifiedAgainst.Origin != "" && seen.Size <= verifiedAgainst.Size
	switch {
	case !isPrefix && current != verifiedAgainst:
		// Two extensions of one pin can contradict each other.
		return verifyAgain
	case !isPrefix:
		return movePin
	case isNewer(seen, current):
		// A new origin has continued the history without adding an entry yet.
		return movePin
	default:
		// The server lags. A prefix of an earlier pin is also a prefix of the current one.
		return keepPin
	}
}

// isNewer reports whether a is the later of two consistent checkpoints.
func isNewer(a, b tlog.Checkpoint) bool {
	if a.Size != b.Size {
		return a.Size > b.Size
	}
	return a.Origin != b.Origin && sign.Descends(b.Origin, a.Origin)
}

// hasLaterOrigin reports whether a is of a later origin than b. If neither descends from the other, the
// larger checkpoint counts as later.
func hasLaterOrigin(a, b tlog.Checkpoint) bool {
	switch {
	case a.Origin == b.Origin:
		return false
	case sign.Descends(b.Origin, a.Origin):
		return true
	case sign.Descends(a.Origin, b.Origin):
		return false
	default:
		return a.Size > b.Size
	}
}

// An originRelation is how the origin of a checkpoint relates to the different one of the pin.
type originRelation uint8

const (
	// afterFailover and beforeFailover indicate that a trusted statement links the two origins. Both
	// checkpoints must be consistent with each other and with the point of the failover.
	afterFailover originRelation = iota
	beforeFailover
	// afterRestore indicates that the checkpoint may be from a restore. It must have every pinned entry.
	afterRestore
	// beforeRestore indicates that the server still runs the ledger that the pinned one has replaced.
	// That proves nothing against it, but the client does not go back.
	beforeRestore
	// unrelatedOrigin indicates a fork.
	unrelatedOrigin
)

// relateOrigins returns the relation of the origin seen to that of the pin. The two must differ.
func relateOrigins(keys trust.Keys, pin tlog.Checkpoint, seen string) originRelation {
	switch {
	case keys.FailsOverTo(pin.Origin, seen, 0):
		return afterFailover
	case keys.FailsOverTo(seen, pin.Origin, 0):
		return beforeFailover
	case sign.Descends(seen, pin.Origin):
		return beforeRestore
	case sign.Descends(pin.Origin, seen):
		// A restore appends to the origin, but no trusted key signs that.
		return afterRestore
	case isSibling(pin.Origin, seen) && pin.Size > 0:
		// Only shared entries can show that a sibling is the same ledger, and an empty pin has none.
		return afterRestore
	default:
		return unrelatedOrigin
	}
}

// isSibling reports whether the ledger with origin seen may have been restored from an ancestor of
// the pinned one, as happens when one backup is restored twice.
func isSibling(pinned, seen string) bool {
	for parent := path.Dir(pinned); parent != "." && parent != "/"; parent = path.Dir(parent) {
		if sign.Descends(parent, seen) {
			return true
		}
	}
	return false
}

// findDeclaredLoss examines a restored ledger that lacks pinned entries. It returns the loss that the
// ledger's key changes declare, or nil if they declare none that explains the missing entries. A
// declared loss is still an error, and only the caller can accept it. Any other is a fork.
func findDeclaredLoss(changes []string, pin tlog.Checkpoint, seenOrigin string) *LostTailError {
	kept, isDeclared := trust.KeptEntries(changes, pin.Origin, seenOrigin)
	if !isDeclared || kept >= pin.Size {
		return nil
	}
	return &LostTailError{Pinned: pin, End: tlog.Checkpoint{Origin: pin.Origin, Size: kept}}
}

// findAcceptableLoss returns the loss that AcceptLoss may accept, given the ledger's checkpoint and the
// error of accepting it. It returns nil for a fork, an untrusted key and any other error.
func findAcceptableLoss(seen tlog.Checkpoint, err error) *LostTailError {
	lost, isLoss := errors.AsType[*LostTailError](err)
	if !isLoss {
		return nil
	}
	if lost.Pinned.Origin == seen.Origin {
		// The server shows the former ledger's lost entries. Pinning those would undo the failover.
		return nil
	}
	return lost
}

// isDistrust reports whether the error of accepting a checkpoint is likely to recur with the next one.
func isDistrust(err error) bool {
	hasUnusableState := errors.Is(err, ErrStateNotSaved) || errors.Is(err, trust.ErrInvalid)
	return hasUnusableState || (isVerdict(err) && !errors.Is(err, errRetiredSigner))
}

// An unknownSigner is what a client knows about a checkpoint that no trusted key has signed, after it
// has tried to follow the ledger's key changes. The checkpoint is rejected in any case.
type unknownSigner struct {
	// changesErr is the error of fetching the key changes, or nil.
	changesErr error
	// isKeyReplaced indicates that the changes claim a new key that no trusted key has endorsed.
	isKeyReplaced bool
}

// isExplained reports whether an honest ledger can have caused s, so that the rejection accuses nobody.
func (s unknownSigner) isExplained() bool {
	switch {
	case s.changesErr == nil:
		// After a restore or the loss of its key, a ledger has no trusted key to sign the change with.
		return s.isKeyReplaced
	case IsCode(s.changesErr, CodeNoRoute):
		// A ledger without that route has never changed its key.
		return false
	case Refused(s.changesErr):
		// The response was itself invalid.
		return false
	default:
		// The changes that the client could not fetch may endorse the signer.
		return true
	}
}
