package command

import (
	"bytes"

	"github.com/scribe-ledger/scribe/merkle"
)

// RequestHashes holds the two hashes that can identify a client's request. The ledger stores one of
// them, and a retry is recognized by either.
type RequestHashes struct {
	AsSent    merkle.Hash // of the request's bytes
	Canonical merkle.Hash // the same for every encoding of the request
}

// Find returns the hash that starts with stored, and reports whether there is one. h may be nil.
func (h *RequestHashes) Find(stored []byte) (merkle.Hash, bool) {
	switch {
	case h == nil:
		return merkle.Hash{}, false
	case bytes.HasPrefix(h.AsSent[:], stored):
		return h.AsSent, true
	default:
		return h.Canonical, bytes.HasPrefix(h.Canonical[:], stored)
	}
}
