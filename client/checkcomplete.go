package client

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// CompleteClaim is what a proof of a range is held against.
type CompleteClaim struct {
	Start, End string   // of the keys; an empty End is no bound
	Verifiers  []string // as in LatestClaim
	// AsOf asks for the versions that were the newest ones among the ledger's first AsOf entries, as the pages behind the first one need
	// it. The proof may be as of more. 0 is as many as the proof is of.
	AsOf uint64
}

// Complete is what a proof of a range has shown: the newest versions of all its keys, and that it has no other keys.
type Complete struct {
	Start, End string // the part of the range that the proof is of; an empty End is no bound
	AsOf       uint64
	Newest     []tlog.Record // ascending by key; deletes too
	Checkpoint tlog.Checkpoint
	Next       string // the cursor of the next part, which begins at End; empty behind the last one

	note string // as which the checkpoint came
}

type wireComplete struct {
	Start      *string `json:"start"`
	StartB64   *string `json:"start_b64"`
	End        *string `json:"end"`
	EndB64     *string `json:"end_b64"`
	AsOf       *uint64 `json:"as_of"`
	Checkpoint *string `json:"checkpoint"`
	Segments   []struct {
		wireRecorded
		wireRun
	} `json:"segments"`
	Next *string `json:"next"`
}

type wireRun struct {
	First      *uint64    `json:"first"`
	Records    []string   `json:"records"`
	FirstProof []wireHash `json:"first_proof"`
	LastProof  []wireHash `json:"last_proof"`
}

func completeShape() shape {
	return shape{"start": nil, "start_b64": nil, "end": nil, "end_b64": nil, "as_of": nil, "checkpoint": nil, "next": nil,
		"segments": {"entry": entryShape(), "value": nil, "first": nil, "records": nil, "first_proof": nil, "last_proof": nil}}
}

// CheckComplete checks an answer of /v1/proof/range, with nothing but the answer and the ledger's keys. docs/guides/proofs.md says what it shows.
// Refused tells the errors of answers that do not hold.
func CheckComplete(answer []byte, claim CompleteClaim) (*Complete, error) {
	var w wireComplete
	if err := decodeStrict(answer, completeShape(), &w); err != nil {
		return nil, refuse("document", "%w", err)
	}
	p, err := w.part(&claim)
	if err != nil {
		return nil, err
	}
	s, err := openSegments(w.Checkpoint, w.AsOf, claim.Verifiers)
	if err != nil {
		return nil, err
	}
	if p.AsOf = claim.AsOf; p.AsOf == 0 {
		p.AsOf = s.next
	}
	if s.next < p.AsOf {
		return nil, refuse("document", "it is as of %d entries, want %d", s.next, p.AsOf)
	}
	if p.AsOf == 0 && p.Next != "" { // the next part could not be held to the same entries
		return nil, refuse("document", "it is as of no entries, and says that there is more")
	}
	p.Checkpoint, p.note = s.checkpoint, s.note
	for i := range w.Segments {
		d, err := s.take(&w.Segments[i].wireRecorded)
		if err != nil {
			return nil, err
		}
		if err := p.add(&w.Segments[i].wireRun, &d); err != nil {
			return nil, err
		}
	}
	if s.next != 0 {
		return nil, refuse("segment", "the entries below %d are not looked at", s.next)
	}
	p.keepNewest()
	return p, nil
}

// part reads which part of the range that is claimed the proof is of.
func (w *wireComplete) part(claim *CompleteClaim) (*Complete, error) {
	start, hasStart, err := joinBytes(w.Start, w.StartB64)
	if err != nil {
		return nil, refuse("document", "start: %w", err)
	}
	end, hasEnd, err := joinBytes(w.End, w.EndB64)
	if err != nil {
		return nil, refuse("document", "end: %w", err)
	}
	p := &Complete{Start: start, End: end}
	switch {
	case !hasStart || w.Segments == nil || hasEnd && end == "" || w.Next != nil && (*w.Next == "" || !hasEnd):
		return nil, refuse("document", "start, end, segments or next is missing")
	case start != claim.Start || hasEnd && end <= start:
		return nil, refuse("document", "it is of the keys from %.100q to %.100q, not from %.100q on", start, end, claim.Start)
	case w.Next == nil && end != claim.End, w.Next != nil && claim.End != "" && end >= claim.End:
		return nil, refuse("document", "it is of the keys up to %.100q, want %.100q", end, claim.End)
	}
	if w.Next != nil {
		p.Next = *w.Next
	}
	return p, nil
}

// add checks that what a segment shows is all that matters of it, and takes over what is of the range.
func (p *Complete) add(w *wireRun, d *tlog.Descriptor) error {
	if w.First == nil || len(w.Records) == 0 || w.FirstProof == nil || w.LastProof == nil {
		return refuse("document", "a member of a segment is missing")
	}
	records, leaves := make([]tlog.Record, len(w.Records)), make([]merkle.Hash, len(w.Records))
	for i, text := range w.Records {
		var err error
		if records[i], leaves[i], err = parseMember(text, d); err != nil {
			return err
		}
		if i > 0 && !inOrder(&records[i-1], &records[i]) {
			return refuse("leaf", "leaf %d of segment %s is out of order", *w.First+uint64(i), d.ID())
		}
	}
	first, err := parseHashes(w.FirstProof)
	if err != nil {
		return refuse("leaf", "%w", err)
	}
	last, err := parseHashes(w.LastProof)
	if err != nil {
		return refuse("leaf", "%w", err)
	}
	if err := merkle.VerifyRun(leaves, *w.First, d.Entries, first, last, d.Root); err != nil {
		return refuse("leaf", "segment %s: %w", d.ID(), err)
	}
	if *w.First > 0 && !p.beginsBehind(&records[0]) {
		return refuse("leaf", "more of the range may stand before leaf %d of segment %s", *w.First, d.ID())
	}
	if end := *w.First + uint64(len(records)); end < d.Entries && !p.endsBefore(&records[len(records)-1]) {
		return refuse("leaf", "more of the range may stand behind leaf %d of segment %s", end-1, d.ID())
	}
	for _, r := range records {
		if r.Seq < p.AsOf && isVersionIn(&r, p.Start, p.End) {
			p.Newest = append(p.Newest, r)
		}
	}
	return nil
}

// beginsBehind says that nothing which stands before a record is a newest version in the range: newer versions of its first key are
// beyond AsOf.
func (p *Complete) beginsBehind(r *tlog.Record) bool {
	return isBefore(r, p.Start) || string(r.Key) == p.Start && r.Seq >= p.AsOf
}

// endsBefore says that nothing which stands behind a record is a newest version in the range: of the last possible key, only older versions
// can.
func (p *Complete) endsBefore(r *tlog.Record) bool {
	if r.Op == tlog.OpSegment || p.End == "" {
		return false
	}
	return string(r.Key) >= p.End || string(r.Key)+"\x00" >= p.End && r.Seq < p.AsOf
}

// keepNewest sorts the versions and drops the older ones of each key.
func (p *Complete) keepNewest() {
	slices.SortFunc(p.Newest, func(a, b tlog.Record) int {
		return cmp.Or(bytes.Compare(a.Key, b.Key), cmp.Compare(b.Seq, a.Seq))
	})
	p.Newest = slices.CompactFunc(p.Newest, func(a, b tlog.Record) bool { return bytes.Equal(a.Key, b.Key) })
}

// inOrder says whether two leaves of a segment can stand one behind the other.
func inOrder(a, b *tlog.Record) bool {
	if a.Op == tlog.OpSegment || b.Op == tlog.OpSegment {
		return a.Op == tlog.OpSegment && (b.Op != tlog.OpSegment || a.Seq < b.Seq)
	}
	c := bytes.Compare(a.Key, b.Key)
	return c < 0 || c == 0 && a.Seq > b.Seq
}
