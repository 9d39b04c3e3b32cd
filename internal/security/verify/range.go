package verify

import (
	"bytes"
	"cmp"

	"github.com/scribe-ledger/scribe/tlog"
)

// A CompleteClaim is the statement that a range proof must prove.
type CompleteClaim struct {
	Start, End string   // the key range; an empty End is unbounded
	Verifiers  []string // as in LatestClaim
	// AsOf selects the versions that were newest among the ledger's first AsOf entries, which keeps
	// later pages consistent with the first. The proof may cover more entries. Zero means all
	// entries that the proof covers.
	AsOf uint64

	AtMost uint64 // if not 0, limits the entries that a zero AsOf selects
}

// Complete is the result of verifying a range proof: the newest version of every key in the range.
// The range is proven to contain no other keys.
type Complete struct {
	Start, End string // the part of the range that the proof covers; an empty End is unbounded
	AsOf       uint64
	Newest     []tlog.Record // in key order, including deletes
	Checkpoint tlog.Checkpoint
	Next       string // cursor of the next part, which starts at End; empty after the last part

	Note string // the signed note of Checkpoint
}

type wireComplete struct {
	Start      *string       `json:"start"`
	StartB64   *string       `json:"start_b64"`
	End        *string       `json:"end"`
	EndB64     *string       `json:"end_b64"`
	AsOf       *uint64       `json:"as_of"`
	Checkpoint *string       `json:"checkpoint"`
	Segments   []wireSegment `json:"segments"`
	Next       *string       `json:"next"`
}

type wireSegment struct {
	wireRecorded
	wireRun
}

// CheckComplete verifies a response from /v1/proof/range offline, in the default or the compact
// form, using only the ledger's verifier keys. docs/reference/proofs.md describes what it proves.
func CheckComplete(answer []byte, claim CompleteClaim) (*Complete, error) {
	var w wireComplete
	if err := decodeStrict(answer, &w); err != nil {
		return nil, invalidProof("document", "%w", err)
	}
	p, err := w.coveredPart(&claim)
	if err != nil {
		return nil, err
	}
	s, err := openSegments(w.Checkpoint, w.AsOf, claim.Verifiers)
	if err != nil {
		return nil, err
	}

	// All pages must be as of the same entries, or the result would mix states of the ledger.
	p.AsOf = claim.AsOf
	if p.AsOf == 0 {
		p.AsOf = min(s.next, cmp.Or(claim.AtMost, s.next))
	}
	if s.next < p.AsOf {
		return nil, invalidProof("document", "proof is as of %d entries, want %d", s.next, p.AsOf)
	}
	if p.AsOf == 0 && p.Next != "" { // The next part could not be bound to the same entries.
		return nil, invalidProof("document", "proof covers 0 entries but has a next page")
	}

	p.Checkpoint, p.Note = s.checkpoint, s.note
	for i := range w.Segments {
		d, err := s.verifyNext(&w.Segments[i].wireRecorded)
		if err != nil {
			return nil, err
		}
		if err := p.addRun(&w.Segments[i].wireRun, &d); err != nil {
			return nil, err
		}
	}
	if s.next != 0 {
		// Any segment can hold a key of the range, so none may be omitted.
		return nil, invalidProof("segment", "no segment covers the entries below %d", s.next)
	}
	p.Newest = NewestByKey(p.Newest)
	return p, nil
}

// coveredPart returns the part of the claimed range that the proof covers. The server chooses where
// a page ends, so rules 1 and 2 of "Range" in docs/reference/format/verifier.md make the pages
// cover the range exactly once.
func (w *wireComplete) coveredPart(claim *CompleteClaim) (*Complete, error) {
	start, hasStart, err := JoinBytes(w.Start, w.StartB64)
	if err != nil {
		return nil, invalidProof("document", "start: %w", err)
	}
	end, hasEnd, err := JoinBytes(w.End, w.EndB64)
	if err != nil {
		return nil, invalidProof("document", "end: %w", err)
	}

	hasNext := w.Next != nil
	hasEmptyEnd := hasEnd && end == ""
	cannotContinue := hasNext && (*w.Next == "" || !hasEnd)
	switch {
	case !hasStart || w.Segments == nil || hasEmptyEnd || cannotContinue:
		// In the result, an empty End means unbounded and an empty Next means the last page. With
		// an empty cursor, a page that ends early would pass for the last one.
		return nil, invalidProof("document", "a required field is missing: start, end, segments or next")
	case start != claim.Start || (hasEnd && end <= start):
		// Rule 1: a later start would skip keys, and a page that does not advance could be repeated
		// forever.
		return nil, invalidProof("document", "proof covers keys from %.100q to %.100q, want start %.100q", start, end, claim.Start)
	case !hasNext && end != claim.End, hasNext && claim.End != "" && end >= claim.End:
		// Rule 2: a last page that ends early would hide the remaining keys, and a page that ends
		// late would add keys from outside the range. A next page needs a part of the range to
		// cover.
		return nil, invalidProof("document", "proof covers keys up to %.100q, want %.100q", end, claim.End)
	}

	p := &Complete{Start: start, End: end}
	if hasNext {
		p.Next = *w.Next
	}
	return p, nil
}

// addRun verifies that a run of leaves includes every relevant record of its segment, and collects
// the records in the range. The run is proven to be in the segment, so a server can lie only by
// omission: before the run, after it, or in a gap. Rules 5 to 7 of "Range" exclude each in turn.
func (p *Complete) addRun(w *wireRun, d *tlog.Descriptor) error {
	records, ordinals, err := w.verify(d)
	if err != nil {
		return err
	}
	if ordinals[0] > 0 && !p.startsAfter(&records[0]) {
		return invalidProof("leaf", "the range may have more records before leaf %d of segment %s", ordinals[0], d.ID())
	}
	if last := len(records) - 1; ordinals[last] < d.Entries-1 && !p.endsBefore(&records[last]) {
		return invalidProof("leaf", "the range may have more records after leaf %d of segment %s", ordinals[last], d.ID())
	}
	for i, r := range records {
		if i > 0 && ordinals[i] != ordinals[i-1]+1 && !p.canSkipBetween(&records[i-1], &r) {
			return invalidProof("leaf", "the range may have more records between leaves %d and %d of segment %s",
				ordinals[i-1], ordinals[i], d.ID())
		}
		if r.Seq < p.AsOf && IsClientVersionIn(&r, p.Start, p.End) {
			p.Newest = append(p.Newest, r)
		}
	}
	return nil
}

// canSkipBetween reports whether a gap between the records a and b hides no newest version. Between
// two versions of one key lie only other versions of it. Those versions are superseded if a is
// among the first AsOf entries. They are too new if b is not among those entries.
func (p *Complete) canSkipBetween(a, b *tlog.Record) bool {
	return a.Op != tlog.OpSegment && bytes.Equal(a.Key, b.Key) && (a.Seq < p.AsOf || b.Seq >= p.AsOf)
}

// startsAfter reports whether a run that starts at r misses no newest version in the range. If r
// has the range's first key, any earlier records of that key are versions past AsOf.
func (p *Complete) startsAfter(r *tlog.Record) bool {
	return isBefore(r, p.Start) || (string(r.Key) == p.Start && r.Seq >= p.AsOf)
}

// endsBefore reports whether a run that ends at r misses no newest version in the range. If r has
// the range's last possible key, any later records of that key are older versions.
func (p *Complete) endsBefore(r *tlog.Record) bool {
	if isSystemRecord(r) {
		return true
	}
	if r.Op == tlog.OpSegment || p.End == "" {
		return false
	}
	return string(r.Key) >= p.End || (string(r.Key)+"\x00" >= p.End && r.Seq < p.AsOf)
}
