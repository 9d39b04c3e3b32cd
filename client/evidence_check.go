package client

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/evidence"
	"github.com/scribe-ledger/scribe/tlog"
)

// A statement is what an evidence document proves to someone who trusts its checkpoint. The rules
// are those of docs/reference/format/evidence.md.
type statement struct {
	attestation
	claim evidence.Claim
	keys  readRange
	after tlog.Record

	inside    map[uint64]bool // the seqs of the revealed versions in keys
	neighbors map[string]bool // the keys of the other revealed versions
}

// checkStatement verifies a document with the key that it names.
func checkStatement(document string) (_ *statement, err error) {
	w, err := decodeEvidence(document)
	if err != nil {
		return nil, err
	}
	s := &statement{inside: make(map[uint64]bool), neighbors: make(map[string]bool)}
	if s.claim, err = w.Claim.parse(); err != nil {
		return nil, invalidProof("claim", "%w", err)
	}
	s.keys = rangeOf(s.claim.Prefix, s.claim.Start, s.claim.End)
	if s.keys.end != "" && s.keys.start >= s.keys.end {
		return nil, invalidProof("claim", "the key range is empty")
	}
	if s.attestation, err = w.open(document); err != nil {
		return nil, err
	}
	f := &s.file
	if f.ID = s.claim.ID(&s.chain.checkpoint); *w.ID != f.ID.String() {
		return nil, invalidProof("claim", "the keys, period or checkpoint differ from the file's id")
	}
	var versions []tlog.Record
	for i := range w.Segments {
		if versions, err = s.appendVersions(versions, &w.Segments[i]); err != nil {
			return nil, err
		}
	}
	if err := s.checkPeriod(w); err != nil {
		return nil, err
	}
	if f.Records, err = matchRecords(w.Records, s.selectResult(versions), s.claim.Values); err != nil {
		return nil, err
	}
	if err := checkErasures(w.Erasures, f.Records, &s.chain.checkpoint); err != nil {
		return nil, err
	}
	f.Claim, f.NeighborKeys, f.OtherRecords = optionsOf(&s.claim), slices.Sorted(maps.Keys(s.neighbors)), len(s.inside)-len(f.Records)
	return s, nil
}

// appendVersions verifies the next segment, and appends its versions in the range and the period.
func (s *statement) appendVersions(dst []tlog.Record, w *wireSegment) ([]tlog.Record, error) {
	d, records, ordinals, err := s.chain.verifyCompact(w)
	if err != nil {
		return nil, err
	}
	if ordinals[0] > 0 && !isBefore(&records[0], s.keys.start) {
		return nil, invalidProof("leaf", "the range may have more records before leaf %d of segment %s", ordinals[0], d.ID())
	}
	if last := len(records) - 1; ordinals[last] < d.Entries-1 && !isSystemRecord(&records[last]) &&
		(s.keys.end == "" || isBefore(&records[last], s.keys.end)) {
		return nil, invalidProof("leaf", "%w after leaf %d of segment %s", errOpenEnded, ordinals[last], d.ID())
	}
	for i := range records {
		r := &records[i]
		if i > 0 && ordinals[i] != ordinals[i-1]+1 && !s.canSkipBetween(&records[i-1], r) {
			return nil, invalidProof("leaf", "the range may have more records between leaves %d and %d of segment %s",
				ordinals[i-1], ordinals[i], d.ID())
		}
		if s.reveal(r); isClientVersionIn(r, s.keys.start, s.keys.end) && r.Time >= s.claim.From && r.Time < s.claim.To {
			dst = append(dst, *r)
		}
	}
	return dst, nil
}

// canSkipBetween reports whether a gap between the records a and b hides nothing of the result.
// Between two versions of one key lie only other versions of it, with times between theirs.
func (s *statement) canSkipBetween(a, b *tlog.Record) bool {
	c := &s.claim
	return a.Op != tlog.OpSegment && bytes.Equal(a.Key, b.Key) && (b.Time >= c.To || a.Time < c.From || !c.History && a.Time < c.To)
}

// checkPeriod verifies that the entries which the chain does not cover are outside the period.
func (s *statement) checkPeriod(w *wireEvidence) (err error) {
	if s.after, err = w.After.verify(&s.chain.checkpoint); err != nil {
		return invalidProof("period", "after: %w", err)
	}
	if s.reveal(&s.after); s.after.Seq > *w.AsOf || s.after.Time < s.claim.To {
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
		if s.reveal(&before); before.Seq >= rest-1 && before.Time < s.claim.From {
			return nil
		}
	}
	return invalidProof("period", "the start of the period may have more records")
}

// reveal notes that the document shows r.
func (s *statement) reveal(r *tlog.Record) {
	switch key := string(r.Key); {
	case r.Op == tlog.OpSegment || isSystemRecord(r):
	case s.keys.contains(key):
		s.inside[r.Seq] = true
	default:
		s.neighbors[key] = true
	}
}

// selectResult returns the records that the document must list, given all versions that it shows in
// the range and the period.
func (s *statement) selectResult(versions []tlog.Record) []tlog.Record {
	if s.claim.History {
		slices.SortFunc(versions, func(a, b tlog.Record) int { return cmp.Compare(a.Seq, b.Seq) })
		return versions
	}
	return slices.DeleteFunc(newestByKey(versions), func(r tlog.Record) bool { return r.Op == tlog.OpDelete })
}
