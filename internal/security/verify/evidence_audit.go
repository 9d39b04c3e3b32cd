package verify

import (
	"cmp"

	"github.com/scribe-ledger/scribe/tlog"
)

// A wireAudit is an auditor's confirmation in a file (docs/reference/format/audit.md).
type wireAudit struct {
	Checkpoint *string    `json:"checkpoint"`
	Proofs     []wirePath `json:"proofs"`
}

// checkErasuresAndAudit verifies the erasures of a document whose records are verified, and sets a.Recorded. If
// the document has a confirmation, it verifies that its checkpoint has those entries, and sets a.AuditNote.
func (a *Attestation) checkErasuresAndAudit(w *wireStatement, erasures []wireErasure) error {
	if err := checkErasures(erasures, a.Records, &a.chain.checkpoint); err != nil || w.Extract == nil {
		return err
	}
	entries := []wireIncluded{*w.Extract}
	for i := range erasures {
		entries = append(entries, erasures[i].wireIncluded)
	}
	for _, e := range entries {
		a.Recorded = append(a.Recorded, *e.Index)
	}
	if w.Audit == nil {
		return nil
	}

	// "In an evidence file" in docs/reference/format/audit.md. A confirmation from before the
	// extract record, or of another ledger, is validly cosigned but says nothing about the file.
	note := *cmp.Or(w.Audit.Checkpoint, new(string))
	confirmed, _, err := tlog.ParseCheckpoint(note)
	if err != nil || confirmed.Origin != a.Checkpoint.Origin || len(w.Audit.Proofs) != len(entries) {
		return invalidProof("audit", "the confirmation needs a checkpoint of the file's origin, and %d proofs", len(entries))
	}
	for i, e := range entries {
		e.Proof = w.Audit.Proofs[i]
		if _, err := e.verify(&confirmed); err != nil {
			return invalidProof("audit", "entry %d is not in the confirmed checkpoint: %w", *e.Index, err)
		}
	}
	a.AuditNote = note
	return nil
}
