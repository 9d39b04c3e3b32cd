package client

import (
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A Claim is the statement that a proof must prove.
type Claim struct {
	Key      string
	Seq      *uint64 // the expected version; nil accepts any version
	Value    []byte  // the expected value, if HasValue is set
	HasValue bool
	// Subject and Salt are required to check a value that is encrypted; see [Value].
	Subject string
	Salt    []byte
}

// Evidence describes what a verified proof has proven.
type Evidence struct {
	Record       tlog.Record
	Leaf         merkle.Hash
	Checkpoint   tlog.Checkpoint
	ValueChecked bool
	Value        []byte // valid if ValueChecked is set
	Subject      string // of an encrypted value; set with ValueChecked, like Salt
	Salt         []byte
	Erased       bool          // the value was erased, which Client.Verify has proven
	Expired      bool          // as in Entry
	Segment      *SegmentProof // nil if the entry is not sealed yet
	Pinned       bool          // the checkpoint was checked against an earlier one
	Signed       bool          // a trusted key (Options.Verifiers) signed the checkpoint
	Proven       Proven        // set if Signed is
	Steps        []Step        // the checks that passed, in order

	proof *Proof
}

// A Step is a human-readable description of a check that passed.
type Step struct{ Name, Detail string }

func (e *Evidence) addStep(name, format string, args ...any) {
	e.Steps = append(e.Steps, Step{name, fmt.Sprintf(format, args...)})
}

// markSigned records that a trusted key signed the checkpoint, which Check alone cannot know.
func (e *Evidence) markSigned() {
	e.Signed, e.Proven = true, Proven{Guarantee: Included, Checkpoint: e.Checkpoint}
	for i := range e.Steps {
		e.Steps[i].Detail = strings.TrimSuffix(e.Steps[i].Detail, "; "+verify.UncheckedSignatures)
	}
}

// Check verifies that the proof is internally valid and proves claim. It does not verify that the
// proof's root belongs to the ledger; that requires a trusted checkpoint (see [Client.Verify]).
// Errors are of type *ProofError. With an error, the returned Evidence lists the steps that passed
// and proves nothing.
func (p *Proof) Check(claim Claim) (*Evidence, error) {
	v, err := p.toVerifier().Check(verify.Claim(claim))
	return evidenceOf(p, v, claim), convertError(err)
}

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
	Signed     bool   // as in Proven

	note string // the signed note of Checkpoint
}

// CheckComplete verifies a response from /v1/proof/range offline, in the default or the compact
// form, using only the ledger's verifier keys. [Refused] reports true for its verification errors.
// For what it proves, see https://github.com/scribe-ledger/scribe/blob/main/docs/reference/proofs.md.
func CheckComplete(answer []byte, claim CompleteClaim) (*Complete, error) {
	p, err := verify.CheckComplete(answer, verify.CompleteClaim{Start: claim.Start, End: claim.End,
		Verifiers: claim.Verifiers, AsOf: claim.AsOf, AtMost: claim.atMost})
	return completeOf(p), convertError(err)
}
