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
