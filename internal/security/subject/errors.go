package subject

import (
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

var (
	// ErrErased indicates that the ledger records the erasure of a value's key.
	ErrErased = errors.New("the value was erased")
	// ErrExpired is the ErrErased of a value whose subject's latest erasure was an expiry.
	ErrExpired = fmt.Errorf("%w when its retention ended", ErrErased)
	// ErrWithheld indicates that a value may have been erased in writes that a restore or a recovery has lost.
	ErrWithheld = errors.New("values with a subject are withheld, because this ledger was restored or recovered, and may lack later erasures; " +
		"an admin must run scribe erase --replay with the newest list or, if none is missing, scribe disaster done erasures " +
		"(in a program, embedded.WithErasuresDone)")
	// ErrCorrupt indicates that a value or a key fails authentication.
	ErrCorrupt = errors.New("authentication failed")
	// ErrUnknown indicates that a subject has neither a key nor a status.
	ErrUnknown = errors.New("nothing was written for this subject, or the key store has lost its key; names are compared exactly, including letter case")
	// ErrBusy indicates that a deadline has passed while a request waited for other requests to the store.
	// It implies nothing about the store.
	ErrBusy = errors.New("too many requests are waiting for the key store")
	// ErrHold indicates that a legal hold prevents an erasure.
	ErrHold = errors.New("the subject is under a legal hold; release it with scribe subject release")
	// ErrSameMaster indicates that a rotation has no new master key to switch to.
	ErrSameMaster = errors.New("the key store is already wrapped by the first master key that this node has loaded; " +
		"put a new key on the first line of erasure.master_key_file, or of the command's output, on every member, and send SIGHUP")
)

// A StoreError indicates that the key store cannot be used: it is unreachable, is not the ledger's,
// or does not open with the master keys. It implies nothing about any subject.
type StoreError struct {
	Store string
	Err   error
}

func (e *StoreError) Error() string { return fmt.Sprintf("the key store %s: %v", e.Store, e.Err) }

func (e *StoreError) Unwrap() error { return e.Err }

// A PendingError indicates that an erasure has taken effect, and that the leader will destroy its keys
// later. Either Until or Cause is set.
type PendingError struct {
	Until time.Time // when the store stops keeping the keys for its former owner
	Cause error     // why the store cannot be changed now
}

func (e *PendingError) Error() string {
	if e.Cause == nil {
		return "the key store keeps its older keys for seven days after a takeover"
	}
	return "cannot use " + e.Cause.Error()
}

func (e *PendingError) Unwrap() error { return e.Cause }

// A MismatchError indicates that a member's key store or master key differs from another member's.
type MismatchError struct{ reason string }

func (e *MismatchError) Error() string { return e.reason }

const lossRemedy = "only if no copy exists, run scribe subject record-loss"

// A MissingKeyError indicates that the store has no usable copy of a key, although the ledger
// records no erasure of it.
type MissingKeyError struct {
	Key erasure.KeyID
	// IsDestroyed indicates that the store has the tombstone or the order of an erasure. This copy of
	// the ledger is then older than that erasure.
	IsDestroyed bool
	IsLost      bool  // the ledger records the loss of the key
	Corruption  error // nil unless the store has an object for the key
}

func (e *MissingKeyError) Error() string {
	const remedy = "restore it with scribe subject restore; " + lossRemedy
	switch {
	case e.IsLost:
		return fmt.Sprintf("a key of subject %s is recorded as lost, so its values cannot be read", e.Key.Subject)
	case e.IsDestroyed:
		return fmt.Sprintf("the key of subject %s was erased, but this copy of the ledger does not record the erasure yet", e.Key.Subject)
	case e.Corruption != nil:
		return fmt.Sprintf("a key of subject %s is corrupt (%v); %s", e.Key.Subject, e.Corruption, remedy)
	}
	return fmt.Sprintf("the key store lacks a key of subject %s, and no erasure is recorded; %s", e.Key.Subject, remedy)
}

func (e *MissingKeyError) Unwrap() error { return e.Corruption }
