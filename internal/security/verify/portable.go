package verify

import (
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// CheckPortable verifies that one of the verifier keys has signed a portable proof, and that the
// proof is valid. The Inclusion is nil unless the signature is valid; otherwise see [Proof.Check].
func CheckPortable(text string, verifiers []string) (*Proof, *Inclusion, error) {
	p, c, err := ParsePortable(text)
	if err != nil {
		return nil, nil, err
	}
	if err := CheckSignature(p.Ledger.Checkpoint, c, verifiers); err != nil {
		return nil, nil, err
	}
	e, err := p.Check(Claim{Key: p.Key})
	return p, e, err
}

// ParsePortable converts a portable proof to the Proof of the entry whose record it contains,
// without verifying it.
func ParsePortable(text string) (*Proof, tlog.Checkpoint, error) {
	t, err := tlog.ParseProof(text)
	if err != nil {
		if title := laterPortable.FindString(text); title != "" {
			return nil, tlog.Checkpoint{}, LaterFormatError(title)
		}
		return nil, tlog.Checkpoint{}, invalidProof("document", "%w", err)
	}
	c, _, err := tlog.ParseCheckpoint(t.Checkpoint)
	if err != nil {
		// Unreachable: tlog.ParseProof has parsed the checkpoint.
		return nil, c, invalidProof("checkpoint", "%w", err)
	}
	if t.Extra == nil {
		return nil, c, invalidProof("record", "proof has no record, so the proven entry is unknown")
	}
	r, err := tlog.ParseRecord(t.Extra)
	if err != nil {
		return nil, c, invalidProof("record", "%w", err)
	}
	return &Proof{Key: string(r.Key), Seq: r.Seq, Record: t.Extra, LeafHash: merkle.LeafHash(t.Extra), ValueHash: r.ValueHash,
		Ledger: LedgerProof{Index: t.Index, TreeSize: c.Size, Root: c.Root, Proof: t.Path, Checkpoint: t.Checkpoint}}, c, nil
}
