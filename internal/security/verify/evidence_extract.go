package verify

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/evidence"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// The rules for documents of version 2 are those of docs/reference/format/extract.md.

// checkExtractFields checks the top-level fields that depend on the version. hasOthers indicates that
// the document has a field of version 1 outside w.
func (w *wireStatement) checkExtractFields(hasOthers bool) error {
	switch {
	case !w.isExtract() && (w.Extract != nil || w.Leaves != nil || w.Totals != nil || w.Audit != nil):
		return invalidProof("document", "audit, extract, leaves and totals are unknown fields in version 1")
	case !w.isExtract():
		return nil
	case hasOthers || w.AsOf != nil || w.Segments != nil:
		return invalidProof("document", "the file has a field of version 1")
	case w.Extract == nil || w.Leaves == nil:
		return invalidProof("document", "a required field is missing: extract or leaves")
	case w.Totals != nil && len(w.Totals) == 0:
		return invalidProof("document", "an empty list of totals must be omitted")
	}
	if err := evidence.CheckTotals(w.Totals); err != nil {
		return invalidProof("document", "%w", err)
	}
	return nil
}

func (w *wireStatement) isExtract() bool {
	return w.Format != nil && (*w.Format == evidence.ExtractFormat || *w.Format == evidence.IndexExtractFormat)
}

// openExtract verifies a document's extract record, and returns all records that it selects.
func (a *Attestation) openExtract(w *wireStatement, kind stateproof.ExtractKind) ([]tlog.Record, error) {
	r, err := w.Extract.verify(&a.Checkpoint)
	if err != nil {
		return nil, invalidProof("record", "extract: %w", err)
	}
	x := stateproof.ParseExtract(&r)
	if x == nil || x.Kind != kind {
		return nil, invalidProof("record", "entry %d does not record an extract for this format", r.Seq)
	}
	a.Extract, a.ExtractSeq, a.Totals = x, r.Seq, w.Totals
	var tree tlog.Frontier
	var records []tlog.Record
	for i, text := range w.Leaves {
		leaf, textErr := decodeBase64(text)
		r, err := tlog.ParseRecord(leaf)
		if err := cmp.Or(textErr, err); err != nil {
			return nil, invalidProof("leaf", "leaf %d: %w", i, err)
		}
		if !x.IsCandidate(&r) {
			return nil, invalidProof("leaf", "the extract cannot select entry %d", r.Seq)
		}
		tree.Append(merkle.LeafHash(leaf))
		records = append(records, r)
	}
	if tree.Size() != x.Count || tree.Root() != x.Root {
		return nil, invalidProof("leaf", "the leaves are not the %d that the ledger has recorded", x.Count)
	}
	return records, nil
}

// extractedVersions verifies that the document's extract is that of the claim, and returns its records.
func (s *Statement) extractedVersions(w *wireEvidence) ([]tlog.Record, error) {
	records, err := s.openExtract(&w.wireStatement, stateproof.ExtractPeriod)
	if err != nil {
		return nil, err
	}
	x, c := s.Extract, &s.Claim
	if len(x.Scope) > 0 || string(x.Start) != s.keys.start || string(x.End) != s.keys.end || x.Since != c.From || x.Until != c.To || x.History != c.History {
		return nil, invalidProof("claim", "the extract is not for the claimed keys and period")
	}
	if !slices.IsSortedFunc(records, func(a, b tlog.Record) int { return cmp.Or(bytes.Compare(a.Key, b.Key), cmp.Compare(b.Seq, a.Seq)) }) {
		return nil, invalidProof("leaf", "the leaves are out of order")
	}
	for i := range records {
		s.reveal(&records[i])
	}
	return records, checkDistinct(records, c.History)
}

// checkDistinct verifies that no entry is repeated, and without history that each is the only put of its key.
func checkDistinct(records []tlog.Record, history bool) error {
	seqs, keys := make(map[uint64]bool, len(records)), make(map[string]bool)
	for i := range records {
		r := &records[i]
		if seqs[r.Seq] || (!history && (r.Op != tlog.OpPut || keys[string(r.Key)])) {
			return invalidProof("leaf", "entry %d is repeated, or is not the live version of its key", r.Seq)
		}
		seqs[r.Seq] = true
		if !history {
			keys[string(r.Key)] = true
		}
	}
	return nil
}
