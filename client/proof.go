package client

import (
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/merkle"
)

// A Proof is a parsed but unverified response from /verify/<key>. It omits the server's own
// verification result.
type Proof struct {
	Key       string
	Seq       uint64
	Record    []byte // canonical record
	LeafHash  merkle.Hash
	ValueHash merkle.Hash
	Ledger    LedgerProof
	Segment   *SegmentProof // nil until the entry is in a sealed segment
}

// A LedgerProof is the inclusion proof of a leaf in the ledger tree.
type LedgerProof struct {
	Index      uint64
	TreeSize   uint64
	Root       merkle.Hash
	Proof      []merkle.Hash // leaf to root, RFC 6962 §2.1.1
	Checkpoint string        // note text
}

// A SegmentProof is the inclusion proof of a leaf in its segment's tree.
type SegmentProof struct {
	ID      string
	Ordinal uint64
	Entries uint64
	Root    merkle.Hash
	Proof   []merkle.Hash
}

// ParseProof parses a proof document. It ignores unknown fields but is otherwise strict: every
// known field must be present (segment may be null), hex must be lower case, base64 must be
// canonical, and sizes must be within those of a real proof. Errors are of type *ProofError.
func ParseProof(data []byte) (*Proof, error) {
	p, err := verify.ParseProof(data)
	return proofOf(p), convertError(err)
}
