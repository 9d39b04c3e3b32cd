package client

import (
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// A CompleteClaim is the statement that a range proof must prove.
type CompleteClaim struct {
	Start, End string   // the key range; an empty End is unbounded
	Verifiers  []string // as in LatestClaim
	// AsOf selects the versions that were newest among the ledger's first AsOf entries, which keeps
	// later pages consistent with the first. The proof may cover more entries. Zero means all
	// entries that the proof covers.
	AsOf uint64

	atMost uint64 // if not 0, limits the entries that a zero AsOf selects
}

// Complete is the result of verifying a range proof: the newest version of every key in the range.
// The range is proven to contain no other keys.
type Complete struct {
	Start, End string // the part of the range that the proof covers; an empty End is unbounded
	AsOf       uint64
	Newest     []tlog.Record // in key order, including deletes
	Checkpoint tlog.Checkpoint
	Next       string // cursor of the next part, which starts at End; empty after the last part

	note string // the signed note of Checkpoint
}

// CheckComplete verifies a response from /v1/proof/range offline, in the default or the compact
// form, using only the ledger's verifier keys. docs/reference/proofs.md describes what it proves.
// [Refused] reports true for its verification errors.
func CheckComplete(answer []byte, claim CompleteClaim) (*Complete, error) {
	p, err := verify.CheckComplete(answer, verify.CompleteClaim{Start: claim.Start, End: claim.End,
		Verifiers: claim.Verifiers, AsOf: claim.AsOf, AtMost: claim.atMost})
	return completeOf(p), convertError(err)
}
