package verify

import (
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/evidence"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A Claim is the statement that a proof must prove.
type Claim struct {
	Key      string
	Seq      *uint64 // the expected version; nil accepts any version
	Value    []byte  // the expected value, if HasValue is set
	HasValue bool
	// Subject and Salt are required to check a value that is encrypted.
	Subject string
	Salt    []byte
}

// An Inclusion is what an inclusion proof proves to someone who trusts its checkpoint.
type Inclusion struct {
	Record       tlog.Record
	Leaf         merkle.Hash
	Checkpoint   tlog.Checkpoint
	ValueChecked bool          // the claim's value, subject and salt are those of Record
	Segment      *SegmentProof // nil if the entry is not sealed yet
	Steps        []Step        // the checks that passed, in order

	omitsSteps bool
}

// A Step is a human-readable description of a check that passed.
type Step struct{ Name, Detail string }

func (e *Inclusion) addStep(name, format string, args ...any) {
	if !e.omitsSteps {
		e.Steps = append(e.Steps, Step{name, fmt.Sprintf(format, args...)})
	}
}

// UncheckedSignatures ends the step of a signed checkpoint.
const UncheckedSignatures = "signatures not checked"

// Check verifies that the proof is internally valid and proves claim. It does not verify that the
// proof's root belongs to the ledger; that requires a trusted checkpoint.
// Errors are of type *ProofError. With an error, the returned Inclusion lists the steps that passed
// and proves nothing.
func (p *Proof) Check(claim Claim) (*Inclusion, error) { return p.check(&Inclusion{}, claim) }

// CheckWithoutSteps is like Check, but saves the cost of describing the steps.
func (p *Proof) CheckWithoutSteps(claim Claim) (*Inclusion, error) {
	return p.check(&Inclusion{omitsSteps: true}, claim)
}

func (p *Proof) check(e *Inclusion, claim Claim) (*Inclusion, error) {
	for _, step := range []func(*Proof, *Inclusion, Claim) error{
		checkRecord, CheckValue, checkLeaf, checkLedger, checkCheckpoint, checkSegment,
	} {
		if err := step(p, e, claim); err != nil {
			return e, err
		}
	}
	return e, nil
}

// checkRecord binds the record to the claim. All later checks concern only the record.
func checkRecord(p *Proof, e *Inclusion, claim Claim) error {
	r, err := tlog.ParseRecord(p.Record)
	switch {
	case err != nil:
		return invalidProof("record", "%w", err)
	case r.Op != tlog.OpPut && r.Op != tlog.OpDelete:
		return invalidProof("record", "op %d is not a put or delete", r.Op)
	case string(r.Key) != claim.Key:
		return invalidProof("record", "record has key %.100q, want %.100q", r.Key, claim.Key)
	case p.Key != claim.Key:
		return invalidProof("record", "record has key %.100q, but the response names %.100q", r.Key, p.Key)
	case r.Seq != p.Seq:
		return invalidProof("record", "record has seq %d, but the response names %d", r.Seq, p.Seq)
	case claim.Seq != nil && r.Seq != *claim.Seq:
		return invalidProof("record", "record has seq %d, want %d", r.Seq, *claim.Seq)
	}
	e.Record = r
	if !e.omitsSteps {
		e.addStep("record", "canonical; of this key; entry %d, %s", r.Seq, describeWrite(&r))
	}
	return nil
}

func describeWrite(r *tlog.Record) string {
	what := fmt.Sprintf("a put of %d bytes", r.ValueSize)
	if r.Op == tlog.OpDelete {
		what = "a delete"
	}
	what += ", written " + time.UnixMicro(r.Time).UTC().Format(evidence.TimeLayout)
	if r.Principal != "" {
		what += fmt.Sprintf(" by %q", r.Principal)
	}
	return what
}

// CheckValue checks the value of claim against e.Record, which p has proven.
func CheckValue(p *Proof, e *Inclusion, claim Claim) error {
	r := &e.Record
	if p.ValueHash != r.ValueHash {
		return invalidProof("value", "value_sha256 is %s, but the record has %s", p.ValueHash, r.ValueHash)
	}
	if !claim.HasValue {
		return nil
	}
	if r.Op == tlog.OpDelete {
		return invalidProof("value", "record is a delete and has no value")
	}
	switch envelope, isEncrypted, err := EnvelopeOf(r); {
	case err != nil:
		return err
	case isEncrypted:
		if err := checkPlaintext(r, &envelope, claim.Value, claim.Subject, claim.Salt); err != nil {
			return err
		}
		e.ValueChecked = true
		e.addStep("value", "%d bytes and their subject match the record's commitment", len(claim.Value))
		return nil
	case claim.Subject != "" || claim.Salt != nil:
		return invalidProof("value", "entry %d is not encrypted, so it has no subject", r.Seq)
	}
	if uint64(len(claim.Value)) != r.ValueSize {
		return invalidProof("value", "got %d bytes, but the record has %d", len(claim.Value), r.ValueSize)
	}
	if sum := merkle.Hash(sha256.Sum256(claim.Value)); sum != r.ValueHash {
		return invalidProof("value", "got SHA-256 %s, but the record has %s", sum, r.ValueHash)
	}
	e.ValueChecked = true
	e.addStep("value", "%d bytes hash to %s, as the record says", len(claim.Value), r.ValueHash)
	return nil
}

func checkLeaf(p *Proof, e *Inclusion, _ Claim) error {
	e.Leaf = merkle.LeafHash(p.Record)
	if e.Leaf != p.LeafHash {
		return invalidProof("leaf", "record has leaf hash %s, but the response has %s", e.Leaf, p.LeafHash)
	}
	e.addStep("leaf", "%s", e.Leaf)
	return nil
}

func checkLedger(p *Proof, e *Inclusion, _ Claim) error {
	l := &p.Ledger
	if l.Index != e.Record.Seq {
		return invalidProof("ledger", "proof is for leaf %d, but the entry has seq %d", l.Index, e.Record.Seq)
	}
	if err := merkle.VerifyInclusion(e.Leaf, l.Index, l.TreeSize, l.Proof, l.Root); err != nil {
		return invalidProof("ledger", "%w", err)
	}
	e.addStep("ledger", "leaf %d of %d, %d hashes to root %s", l.Index, l.TreeSize, len(l.Proof), l.Root)
	return nil
}

func checkCheckpoint(p *Proof, e *Inclusion, _ Claim) error {
	c, signatures, err := tlog.ParseCheckpoint(p.Ledger.Checkpoint)
	switch {
	case err != nil:
		return invalidProof("checkpoint", "%w", err)
	case c.Size != p.Ledger.TreeSize:
		return invalidProof("checkpoint", "checkpoint has size %d, but the proof has %d", c.Size, p.Ledger.TreeSize)
	case c.Root != p.Ledger.Root:
		return invalidProof("checkpoint", "checkpoint has root %s, but the proof has %s", c.Root, p.Ledger.Root)
	}
	e.Checkpoint = c
	note := "not signed"
	if signatures != "" {
		note = UncheckedSignatures
	}
	e.addStep("checkpoint", "of %s, the same size and root; %s", c.Origin, note)
	return nil
}

func checkSegment(p *Proof, e *Inclusion, _ Claim) error {
	s := p.Segment
	if s == nil {
		return nil
	}
	first, last, err := tlog.ParseSegmentID(s.ID)
	switch {
	case err != nil:
		return invalidProof("segment", "%w", err)
	case e.Record.Seq < first || e.Record.Seq > last:
		return invalidProof("segment", "%s does not cover entry %d", s.ID, e.Record.Seq)
	// A segment covers every seq in its range. The comparison avoids overflow. The segment may
	// extend past the ledger tree of the proof, whose checkpoint can be older than the segment.
	case s.Entries == 0 || s.Entries-1 != last-first:
		return invalidProof("segment", "%s does not have %d entries", s.ID, s.Entries)
	}
	if err := merkle.VerifyInclusion(e.Leaf, s.Ordinal, s.Entries, s.Proof, s.Root); err != nil {
		return invalidProof("segment", "%w", err)
	}
	e.Segment = s
	e.addStep("segment", "%s, leaf %d of %d, %d hashes to root %s", s.ID, s.Ordinal, s.Entries, len(s.Proof), s.Root)
	return nil
}
