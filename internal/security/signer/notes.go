package signer

import (
	"strings"

	"github.com/scribe-ledger/scribe/sign"
)

// signedByAll says whether a note has a signature of each of these keys.
func signedByAll(note string, verifiers []string) bool {
	for _, v := range verifiers {
		if _, err := sign.Open(note, v); err != nil {
			return false
		}
	}
	return true
}

// withSignatures adds to a note the signatures of another one of the same text. An empty note has neither.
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
