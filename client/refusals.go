package client

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

// Refused says that err, or what it wraps, is about an answer that does not hold: a *ProofError, *UnsignedError, *SignatureError,
// *UnwitnessedError, *ForkError, *RollbackError, *LostTailError, *EndedError or *StaleError.
func Refused(err error) bool {
	return errors.As(err, new(*ProofError)) || errors.As(err, new(*UnsignedError)) || errors.As(err, new(*SignatureError)) ||
		errors.As(err, new(*LostTailError)) || errors.As(err, new(*EndedError)) ||
		errors.As(err, new(*UnwitnessedError)) || errors.As(err, new(*ForkError)) || errors.As(err, new(*RollbackError)) || errors.As(err, new(*StaleError))
}

// ProofError says why a proof is refused.
type ProofError struct {
	Step string // "record", "ledger", …: what was being checked
	Err  error
}

func (e *ProofError) Error() string { return "the proof is refused: " + e.Step + ": " + e.Err.Error() }

func (e *ProofError) Unwrap() error { return e.Err }

func refuse(step, format string, args ...any) *ProofError {
	return &ProofError{Step: step, Err: fmt.Errorf(format, args...)}
}

// UnsignedError says that none of the keys that are trusted has signed a checkpoint.
type UnsignedError struct {
	Checkpoint tlog.Checkpoint
	By         []string // who has: names and hashes of keys, as verifier keys begin. Empty when nobody has
	Err        error    // why the ledger did not lead from a trusted key to one of these; nil when it was not asked
}

func (e *UnsignedError) Error() string {
	text := fmt.Sprintf("the checkpoint of %d entries is signed by nobody", e.Checkpoint.Size)
	if len(e.By) > 0 {
		text = fmt.Sprintf("the checkpoint of %d entries is signed by %s, and by no key that is trusted here",
			e.Checkpoint.Size, strings.Join(e.By, ", "))
	}
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	return text
}

func (e *UnsignedError) Unwrap() error { return e.Err }

// SignatureError says that a checkpoint has a wrong signature in the name of a trusted key: somebody has changed it, or made it up.
type SignatureError struct {
	Checkpoint tlog.Checkpoint
	Err        error
}

func (e *SignatureError) Error() string {
	return fmt.Sprintf("the checkpoint of %d entries has a signature that is wrong: %v", e.Checkpoint.Size, e.Err)
}

func (e *SignatureError) Unwrap() error { return e.Err }

// ForkError says that a server showed a checkpoint that is not of the history pinned before. Either the ledger was
// replaced or rewritten, or two histories are being shown. Keep both checkpoints: they are the evidence.
type ForkError struct {
	Pinned, Seen         tlog.Checkpoint
	PinnedNote, SeenNote string // the same as signed notes, as far as they were signed: evidence for others
	Err                  error
}

func (e *ForkError) Error() string {
	return fmt.Sprintf("the ledger is not the one seen before: pinned %s of %d entries, root %s; "+
		"now %s of %d, root %s: %v",
		e.Pinned.Origin, e.Pinned.Size, e.Pinned.Root, e.Seen.Origin, e.Seen.Size, e.Seen.Root, e.Err)
}

func (e *ForkError) Unwrap() error { return e.Err }

// RollbackError says that the ledger has fewer entries than it had: it was put back from an older copy, or whoever answers lags.
type RollbackError struct {
	Pinned, Seen tlog.Checkpoint
	Err          error // what the server said
}

func (e *RollbackError) Error() string {
	return fmt.Sprintf("the pinned checkpoint has %d entries and there are only %d here: ask again once the rest is here, "+
		"or where it is: %v", e.Pinned.Size, e.Seen.Size, e.Err)
}

func (e *RollbackError) Unwrap() error { return e.Err }

// StaleError says that an answer may be older than Options.MaxAge: the newest entry that its checkpoint is known to cover is. Or it
// may be older than MaxStaleness, by its signed time.
type StaleError struct {
	Checkpoint tlog.Checkpoint
	Newest     time.Time // of that entry, by the ledger's clock; the zero Time when there is none to be seen
	Signed     time.Time // the signed time; zero where Options.MaxAge is the bound
	MaxAge     time.Duration
	Err        error // why no newer one could be looked for; nil when there is none
}

func (e *StaleError) Error() string {
	text := fmt.Sprintf("the answer may be older than %v: ", e.MaxAge)
	if !e.Signed.IsZero() {
		text += "its signed time is " + e.Signed.Format(timeLayout)
	} else if e.Newest.IsZero() {
		text += fmt.Sprintf("the checkpoint of %d entries has none that shows its time", e.Checkpoint.Size)
	} else {
		text += fmt.Sprintf("the newest entry of the checkpoint of %d is from %s", e.Checkpoint.Size, e.Newest.Format(timeLayout))
	}
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	return text
}

func (e *StaleError) Unwrap() error { return e.Err }
