package client

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

// ErrInconclusive indicates that the client rejected a response that an honest ledger could have
// sent. It matches a *StaleError, a *RollbackError, a *LostTailError and ErrClientTooOld. It also
// matches an *UnsignedError after a restore or the loss of the signing key, and an
// *UnwitnessedError while witnesses have not cosigned.
var ErrInconclusive = errors.New("cannot verify")

// ErrClientTooOld indicates that a file was made by a newer version of Scribe. It wraps
// ErrInconclusive.
var ErrClientTooOld = fmt.Errorf("%w: this version of Scribe is too old", ErrInconclusive)

// Refused reports whether err is, or wraps, evidence that a server or a file is not what the trusted
// keys vouch for: a *ProofError, *UnsignedError, *SignatureError, *UnwitnessedError, *ForkError or
// *EndedError. It reports false for an error that matches [ErrInconclusive].
func Refused(err error) bool {
	return !errors.Is(err, ErrInconclusive) && (errors.As(err, new(*ProofError)) || errors.As(err, new(*UnsignedError)) ||
		errors.As(err, new(*SignatureError)) || errors.As(err, new(*UnwitnessedError)) || errors.As(err, new(*ForkError)) ||
		errors.As(err, new(*EndedError)))
}

// isVerdict reports whether err is the result of a verification, rather than of a failed request.
func isVerdict(err error) bool { return Refused(err) || errors.Is(err, ErrInconclusive) }

// A ProofError indicates an invalid proof.
type ProofError struct {
	Step string // the check that failed, such as "record" or "ledger"
	Err  error
}

func (e *ProofError) Error() string { return "invalid proof: " + e.Step + ": " + e.Err.Error() }

func (e *ProofError) Unwrap() error { return e.Err }

func invalidProof(step, format string, args ...any) *ProofError {
	return &ProofError{Step: step, Err: fmt.Errorf(format, args...)}
}

// An UnsignedError indicates that no trusted key has signed a checkpoint.
type UnsignedError struct {
	Checkpoint tlog.Checkpoint
	By         []string // the keys that did sign, as name+hash; empty if unsigned
	Err        error    // why following a key change, or fetching a signed checkpoint, failed; or nil

	isInconclusive bool // the ledger may have a key that the client cannot learn by itself
}

func (e *UnsignedError) Error() string {
	text := fmt.Sprintf("the checkpoint of %d entries is unsigned", e.Checkpoint.Size)
	if len(e.By) > 0 {
		text = fmt.Sprintf("the checkpoint of %d entries is signed by %s, but not by a trusted key",
			e.Checkpoint.Size, strings.Join(e.By, ", "))
	}
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	return text
}

func (e *UnsignedError) Unwrap() error { return e.Err }

// Is reports whether target is ErrInconclusive, and an honest ledger can have caused e.
func (e *UnsignedError) Is(target error) bool { return target == ErrInconclusive && e.isInconclusive }

// A SignatureError indicates that a checkpoint has an invalid signature in the name of a trusted
// key. The checkpoint was altered or forged.
type SignatureError struct {
	Checkpoint tlog.Checkpoint
	Err        error
}

func (e *SignatureError) Error() string {
	return fmt.Sprintf("the checkpoint of %d entries has an invalid signature: %v", e.Checkpoint.Size, e.Err)
}

func (e *SignatureError) Unwrap() error { return e.Err }

// A ForkError indicates that a server returned a checkpoint that is inconsistent with the pin.
// Either the ledger was replaced or rewritten, or it is showing two histories. Keep both
// checkpoints as evidence.
type ForkError struct {
	Pinned, Seen         tlog.Checkpoint
	PinnedNote, SeenNote string // the checkpoints as signed notes, where signed, for third parties
	Err                  error
}

func (e *ForkError) Error() string {
	return fmt.Sprintf("the ledger is not the one seen before: pinned %s of %d entries, root %s; "+
		"now %s of %d, root %s: %v",
		e.Pinned.Origin, e.Pinned.Size, e.Pinned.Root, e.Seen.Origin, e.Seen.Size, e.Seen.Root, e.Err)
}

func (e *ForkError) Unwrap() error { return e.Err }

// A RollbackError indicates that the ledger has fewer entries than the pin. Either it was restored
// from an older copy, or the responding node or archive lags.
type RollbackError struct {
	Pinned, Seen tlog.Checkpoint
	Err          error // the server's error
}

func (e *RollbackError) Error() string {
	return fmt.Sprintf("the pinned checkpoint has %d entries, but the server has only %d: retry once it has "+
		"caught up, or use another node: %v", e.Pinned.Size, e.Seen.Size, e.Err)
}

func (e *RollbackError) Unwrap() error { return e.Err }

// Is reports whether target is ErrInconclusive.
func (e *RollbackError) Is(target error) bool { return target == ErrInconclusive }

// A StaleError indicates that a response may be too old. Usually, the newest entry known to be in
// the checkpoint is older than Options.MaxAge, or the signed time is older than MaxStaleness. It is
// also returned if that time is too far in the future, or if the server ends the period of an
// evidence file too early.
type StaleError struct {
	Checkpoint tlog.Checkpoint
	Newest     time.Time // time of that entry by the ledger's clock; zero if no entry is visible
	Signed     time.Time // the signed time; zero if the limit is Options.MaxAge
	MaxAge     time.Duration
	Err        error // the underlying cause, such as a failed request or a wrong clock; may be nil
}

func (e *StaleError) Error() string {
	text := fmt.Sprintf("the response may be older than %v: ", e.MaxAge)
	if !e.Signed.IsZero() {
		text += "its signed time is " + e.Signed.Format(timeLayout)
	} else if e.Newest.IsZero() {
		text += fmt.Sprintf("the checkpoint of %d entries has no visible entry from which to determine its age", e.Checkpoint.Size)
	} else {
		text += fmt.Sprintf("the newest entry in the checkpoint of %d entries is from %s", e.Checkpoint.Size, e.Newest.Format(timeLayout))
	}
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	return text
}

func (e *StaleError) Unwrap() error { return e.Err }

// Is reports whether target is ErrInconclusive.
func (e *StaleError) Is(target error) bool { return target == ErrInconclusive }
