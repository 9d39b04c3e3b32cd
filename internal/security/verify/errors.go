package verify

import (
	"fmt"
	"regexp"

	"github.com/scribe-ledger/scribe/internal/security/evidence"
	"github.com/scribe-ledger/scribe/tlog"
)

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

// ShortProofError returns the error for a proof that covers fewer entries than were requested.
func ShortProofError(asOf, atLeast uint64) error {
	return invalidProof("document", "proof is as of %d entries, want at least %d", asOf, atLeast)
}

// A SignatureError indicates that the verifier keys do not vouch for a checkpoint.
type SignatureError struct {
	Checkpoint tlog.Checkpoint
	Note       string
	IsForged   bool // a signature in the name of one of the keys is invalid
	Err        error
}

func (e *SignatureError) Error() string { return e.Err.Error() }

// A LaterFormatError is the name of a file format that only a later version can verify.
type LaterFormatError string

func (e LaterFormatError) Error() string { return "unknown format " + string(e) }

// laterFormat matches the name of a later version of a file format, and laterPortable the start of a portable
// proof of a later version.
var (
	laterFormat   = regexp.MustCompile(`^scribe-[a-z-]{1,40}-v([2-9]|[1-9][0-9]{1,8})$`)
	laterPortable = regexp.MustCompile(`^c2sp\.org/tlog-proof@v([1-9][0-9]{1,8}|[2-9])\b`)
)

// formatError returns the error for a file whose format is not the expected one.
func formatError(format, expected string) error {
	if isLaterFormat(format) {
		return LaterFormatError(format)
	}
	return invalidProof("document", "the file has the format %.40q, but %s", format, expected)
}

// isLaterFormat reports whether format names a version that only a later release can read.
func isLaterFormat(format string) bool {
	return laterFormat.MatchString(format) && format != evidence.ExtractFormat && format != evidence.IndexExtractFormat
}
