package verify

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/evidence"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// An Attestation holds what both formats of evidence prove to someone who trusts VerifierKey, the
// key that the document names.
type Attestation struct {
	ID                merkle.Hash
	Records           []EvidenceRecord // all that the claim selects
	NeighborKeys      []string         // the other revealed keys, sorted; for a range, those outside it
	Checkpoint        tlog.Checkpoint
	Note, VerifierKey string
	Document          string

	Extract    *stateproof.Extract // nil in version 1
	ExtractSeq uint64              // of its record
	Recorded   []uint64            // the seqs of the extract record and of the erasures
	AuditNote  string              // a checkpoint that has them, whose cosignature is not checked; may be empty
	Totals     []string            // the paths that the document asks to add up

	chain *segmentChain
}

// An EvidenceRecord is a put or a delete in an evidence file.
type EvidenceRecord struct {
	tlog.Record
	Value []byte // nil for a delete, for an erased value, and if the claim has no values
	// ContentType is that of Value. If the value is encrypted, SubjectID is set, Record.ContentType
	// is the envelope, and Record.ValueHash is that of the ciphertext.
	ContentType string
	SubjectID   string
	Subject     string // set together with Value
	Erased      bool   // proven; set only if the claim has values
	Expired     bool   // the status that proves Erased is an expiry
}

// A Statement is what an evidence document proves to someone who trusts its checkpoint. The rules
// are those of docs/reference/format/evidence.md.
type Statement struct {
	Attestation
	Claim        evidence.Claim
	After        tlog.Record // in version 1, the entry that bounds the end of the period
	OtherRecords int         // revealed versions in the range that are not in Records

	keys      struct{ start, end string }
	inside    map[uint64]bool // the seqs of the revealed versions in keys
	neighbors map[string]bool // the keys of the other revealed versions
}

// CheckStatement verifies a document with the key that it names.
func CheckStatement(document string) (_ *Statement, err error) {
	w, err := decodeEvidence(document)
	if err != nil {
		return nil, err
	}
	s := &Statement{inside: make(map[uint64]bool), neighbors: make(map[string]bool)}
	if s.Claim, err = w.Claim.parse(); err != nil {
		return nil, invalidProof("claim", "%w", err)
	}
	s.Claim.IsExtract = w.isExtract()
	s.keys.start, s.keys.end = KeyRange(s.Claim.Prefix, s.Claim.Start, s.Claim.End)
	if s.keys.end != "" && s.keys.start >= s.keys.end {
		return nil, invalidProof("claim", "the key range is empty")
	}
	if s.Attestation, err = w.open(document); err != nil {
		return nil, err
	}
	s.ID = s.Claim.ID(&s.chain.checkpoint)
	if *w.ID != s.ID.String() {
		return nil, invalidProof("claim", "the keys, period or checkpoint differ from the file's id")
	}
	prove := s.segmentVersions
	if s.Claim.IsExtract {
		prove = s.extractedVersions
	}
	versions, err := prove(w)
	if err != nil {
		return nil, err
	}
	if s.Records, err = matchRecords(w.Records, s.selectResult(versions), s.Claim.Values); err != nil {
		return nil, err
	}
	if err := s.checkErasuresAndAudit(&w.wireStatement, w.Erasures); err != nil {
		return nil, err
	}
	s.NeighborKeys, s.OtherRecords = slices.Sorted(maps.Keys(s.neighbors)), len(s.inside)-len(s.Records)
	return s, nil
}

// segmentVersions verifies the segments and the bounds, and returns the versions in the range and the period.
func (s *Statement) segmentVersions(w *wireEvidence) (versions []tlog.Record, err error) {
	for i := range w.Segments {
		if versions, err = s.appendVersions(versions, &w.Segments[i]); err != nil {
			return nil, err
		}
	}
	return versions, s.checkPeriod(w)
}

// appendVersions verifies the next segment, and appends its versions in the range and the period.
func (s *Statement) appendVersions(dst []tlog.Record, w *wireSegment) ([]tlog.Record, error) {
	d, records, ordinals, err := s.chain.verifyCompact(w)
	if err != nil {
		return nil, err
	}

	// Rules 5 and 6 of docs/reference/format/evidence.md. The multi-proof shows only that these
	// leaves exist. Their neighbors must show that the omitted ones are not a part of the result.
	if ordinals[0] > 0 && !isBefore(&records[0], s.keys.start) {
		return nil, invalidProof("leaf", "the range may have more records before leaf %d of segment %s", ordinals[0], d.ID())
	}
	last := len(records) - 1
	endsAfterRange := isSystemRecord(&records[last]) || (s.keys.end != "" && !isBefore(&records[last], s.keys.end))
	if ordinals[last] < d.Entries-1 && !endsAfterRange {
		return nil, invalidProof("leaf", "the range may have more records after leaf %d of segment %s", ordinals[last], d.ID())
	}

	for i := range records {
		r := &records[i]
		if i > 0 && ordinals[i] != ordinals[i-1]+1 && !s.canSkipBetween(&records[i-1], r) {
			return nil, invalidProof("leaf", "the range may have more records between leaves %d and %d of segment %s",
				ordinals[i-1], ordinals[i], d.ID())
		}
		s.reveal(r)
		if IsClientVersionIn(r, s.keys.start, s.keys.end) && r.Time >= s.Claim.From && r.Time < s.Claim.To {
			dst = append(dst, *r)
		}
	}
	return dst, nil
}

// canSkipBetween reports whether a gap between the records a and b hides nothing of the result.
// Between two versions of one key lie only other versions of it, with times between theirs.
func (s *Statement) canSkipBetween(a, b *tlog.Record) bool {
	c := &s.Claim
	return a.Op != tlog.OpSegment && bytes.Equal(a.Key, b.Key) && (b.Time >= c.To || a.Time < c.From || (!c.History && a.Time < c.To))
}

// checkPeriod verifies that the entries which the chain does not cover are outside the period.
// Times never decrease, so one entry at each end shows that (rules 3 and 4 of evidence.md).
func (s *Statement) checkPeriod(w *wireEvidence) (err error) {
	if s.After, err = w.After.verify(&s.chain.checkpoint); err != nil {
		return invalidProof("period", "after: %w", err)
	}
	s.reveal(&s.After)
	if s.After.Seq > *w.AsOf || s.After.Time < s.Claim.To {
		return invalidProof("period", "the end of the period may have more records")
	}
	rest := s.chain.next
	switch {
	case rest == 0 && w.Before == nil:
		return nil
	case rest == 0:
		return invalidProof("period", "the start of the period has a bound that it does not need")
	case w.Before != nil:
		before, err := w.Before.verify(&s.chain.checkpoint)
		if err != nil {
			return invalidProof("period", "before: %w", err)
		}
		s.reveal(&before)
		if before.Seq >= rest-1 && before.Time < s.Claim.From {
			return nil
		}
	}
	return invalidProof("period", "the start of the period may have more records")
}

// reveal notes that the document shows r.
func (s *Statement) reveal(r *tlog.Record) {
	switch key := string(r.Key); {
	case r.Op == tlog.OpSegment || isSystemRecord(r):
	case IsVersionIn(r, s.keys.start, s.keys.end):
		s.inside[r.Seq] = true
	default:
		s.neighbors[key] = true
	}
}

// selectResult returns the records that the document must list, given all versions that it shows in
// the range and the period.
func (s *Statement) selectResult(versions []tlog.Record) []tlog.Record {
	if s.Claim.History {
		slices.SortFunc(versions, func(a, b tlog.Record) int { return cmp.Compare(a.Seq, b.Seq) })
		return versions
	}
	return slices.DeleteFunc(NewestByKey(versions), func(r tlog.Record) bool { return r.Op == tlog.OpDelete })
}
