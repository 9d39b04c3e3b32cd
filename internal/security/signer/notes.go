package signer

import (
	"strings"

	"github.com/scribe-ledger/scribe/sign"
)

// isSignedByAll reports whether note has a valid signature from every verifier key.
func isSignedByAll(note string, verifiers []string) bool {
	for _, v := range verifiers {
		if _, err := sign.Open(note, v); err != nil {
			return false
		}
	}
	return true
}

// withSignatures adds the signatures of other, which must have the same text, to note. If note is
// empty, it returns other.
func withSignatures(note, other string) string {
	if note == "" {
		return other
	}
	_, signatures, _ := strings.Cut(other, "\n\n")
	for line := range strings.Lines(signatures) {
		if !strings.Contains(note, line) {
			note += line
		}
	}
	return note
}
