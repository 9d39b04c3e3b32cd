package client

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// This file converts the results and errors of package verify to the client's exported types. Every
// error of that package must pass through convertError, or Refused does not recognize it.

type (
	content     = verify.Content
	wireHash    = verify.WireHash
	wireSubject = verify.WireSubject
)

const maxProofBytes, maxProofPageBytes = verify.MaxProofBytes, verify.MaxProofPageBytes

// convertError returns the client's error for one of package verify, and any other unchanged.
func convertError(err error) error {
	switch e := err.(type) {
	case *verify.ProofError:
		return (*ProofError)(e)
	case verify.LaterFormatError:
		return fmt.Errorf("%w for the format %s; upgrade to check this", ErrClientTooOld, string(e))
	case *verify.SignatureError:
		if e.IsForged {
			return &SignatureError{Checkpoint: e.Checkpoint, Err: e.Err}
		}
		if by, readable := signersOf(e.Note); readable {
			return &UnsignedError{Checkpoint: e.Checkpoint, By: by}
		}
		return invalidProof("checkpoint", "%w", e.Err)
	}
	return err
}

// converted applies convertError to the results of a call.
func converted[T any](v T, err error) (T, error) { return v, convertError(err) }

// openSigned is verify.CheckSignatureWith. It returns an *UnsignedError, a *SignatureError or, for a
// malformed signature line, a *ProofError.
func (t *trustedKeys) openSigned(text string, seen tlog.Checkpoint, verifiers []string) error {
	return convertError(verify.CheckSignatureWith(&t.keyCache, text, seen, verifiers))
}

func trustedSigner(s SignedCheckpoint, named string, verifiers []string) (string, error) {
	return converted(verify.TrustedSigner(s.Note, s.Checkpoint, named, verifiers))
}

func shortProofError(asOf, atLeast uint64) error {
	return convertError(verify.ShortProofError(asOf, atLeast))
}

func parsePortable(text string) (*Proof, tlog.Checkpoint, error) {
	p, c, err := verify.ParsePortable(text)
	return proofOf(p), c, convertError(err)
}

func proofOf(p *verify.Proof) *Proof {
	if p == nil {
		return nil
	}
	return &Proof{p.Key, p.Seq, p.Record, p.LeafHash, p.ValueHash, LedgerProof(p.Ledger), (*SegmentProof)(p.Segment)}
}

func (p *Proof) toVerifier() *verify.Proof {
	return &verify.Proof{Key: p.Key, Seq: p.Seq, Record: p.Record, LeafHash: p.LeafHash, ValueHash: p.ValueHash,
		Ledger: verify.LedgerProof(p.Ledger), Segment: (*verify.SegmentProof)(p.Segment)}
}

// evidenceOf converts the result v of checking p against claim.
func evidenceOf(p *Proof, v *verify.Inclusion, claim Claim) *Evidence {
	e := &Evidence{Record: v.Record, Leaf: v.Leaf, Checkpoint: v.Checkpoint, Segment: (*SegmentProof)(v.Segment), proof: p}
	e.addChecks(v, claim)
	return e
}

// addChecks adds the steps of v, and the value of claim if v has checked it.
func (e *Evidence) addChecks(v *verify.Inclusion, claim Claim) {
	if v.ValueChecked {
		e.Value, e.ValueChecked, e.Subject, e.Salt = claim.Value, true, claim.Subject, claim.Salt
	}
	e.Steps = slices.Grow(e.Steps, len(v.Steps))
	for _, step := range v.Steps {
		e.Steps = append(e.Steps, Step(step))
	}
}

func latestOf(l *verify.Latest) *Latest {
	if l == nil {
		return nil
	}
	return &Latest{l.AsOf, l.Newest, l.Checkpoint, l.Recorded, l.Segments, false, l.Note, l.Content}
}

func completeOf(p *verify.Complete) *Complete {
	if p == nil {
		return nil
	}
	return &Complete{p.Start, p.End, p.AsOf, p.Newest, p.Checkpoint, p.Next, false, p.Note}
}

func attestationOf(a *verify.Attestation, claim EvidenceOptions) *attestation {
	f := EvidenceFile{ID: a.ID, Claim: claim, Records: make([]EvidenceRecord, len(a.Records)), NeighborKeys: a.NeighborKeys,
		Checkpoint: SignedCheckpoint{a.Checkpoint, a.Note}, VerifierKey: a.VerifierKey, document: a.Document,
		Totals: totalsOf(a), HasNeighbors: a.Extract == nil, extract: a.Extract, recorded: a.Recorded, auditNote: a.AuditNote}
	for i, r := range a.Records {
		f.Records[i] = EvidenceRecord(r)
	}
	signers, _ := signersOf(a.Note)
	for _, signer := range signers {
		if name, _, _ := strings.Cut(signer, "+"); name != f.Checkpoint.Origin && !slices.Contains(f.Cosigners, name) {
			f.Cosigners = append(f.Cosigners, name)
		}
	}
	return &attestation{f}
}

func rangeAttestation(s *verify.Statement) *attestation {
	a := attestationOf(&s.Attestation, optionsOf(&s.Claim))
	a.file.OtherRecords = s.OtherRecords
	return a
}

func indexAttestation(s *verify.IndexStatement) *attestation {
	c, shown := &s.Claim, s.Describe()
	answer := &IndexEvidence{Prefix: s.Definition.Prefix, Size: c.Size, CompleteBefore: shown.CompleteBefore,
		Coverage: coverageOf(shown.Coverage), LimitedTo: shown.LimitedTo}
	for _, f := range s.Definition.Fields {
		answer.Fields = append(answer.Fields, IndexField{Path: f.Path, Type: string(f.Type)})
	}
	for _, row := range shown.OtherRows {
		answer.OtherRows = append(answer.OtherRows, OtherRow(row))
	}
	a := attestationOf(&s.Attestation, EvidenceOptions{History: c.History, NoValues: !c.Values,
		Query: &IndexQuery{Index: c.Index, Eq: c.Eq, From: c.From, To: c.To, AsOfSeq: new(c.Size - 1)}})
	a.file.Index = answer
	return a
}
