package client

import (
	"bytes"
	"crypto/sha256"

	"github.com/scribe-ledger/scribe/internal/base/evidence"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/tlog"
)

// An indexStatement is what the proof of an index query proves to someone who trusts its
// checkpoint. The rules are those of docs/reference/format/index-proof.md.
type indexStatement struct {
	attestation
	claim      evidence.IndexClaim
	asOf       uint64
	definition *index.Definition
	whole      index.Span // the rows of the claim
	span       index.Span // the part of whole that the proof covers
	segments   []stateproof.Segment
	rows       []*shownRow // the shown rows that span selects, in order
	records    []EvidenceRecord
	contents   map[uint64]content // of records, by seq

	supplement      index.Supplement // none unless the proof covers it
	reach           index.Reach
	uncovered       []*shownRow // the shown rows in reach.Uncovered
	hasAllUncovered bool        // the proof omits none of those that matter
}

// isSystemRecord reports whether r is a definition, a fence, a row or the status of a subject. Only
// other such records can follow it in a segment.
func isSystemRecord(r *tlog.Record) bool { return system.IsRecord(r) && r.Op != tlog.OpSegment }

// isIndexPut reports whether r is a put that the ledger wrote for an index.
func isIndexPut(r *tlog.Record) bool {
	return r.Op == tlog.OpPut && r.Principal == system.IndexPrincipal && system.IsKey(r.Key)
}

// checkIndexStatement verifies a document with the key that it names.
func checkIndexStatement(document string) (*indexStatement, error) {
	w, err := decodeIndexProof(document)
	if err != nil {
		return nil, err
	}
	s := new(indexStatement)
	if s.claim, err = w.parseClaim(); err != nil {
		return nil, invalidProof("claim", "%w", err)
	}
	if s.attestation, err = w.open(document); err != nil {
		return nil, err
	}
	if s.asOf = *w.AsOf; *w.ID != s.claim.ID(&s.chain.checkpoint).String() {
		return nil, invalidProof("claim", "the query or the checkpoint differ from the file's id")
	}
	if s.claim.Size == 0 || s.claim.Size > s.asOf {
		return nil, invalidProof("claim", "size is %d, want 1 to %d", s.claim.Size, s.asOf)
	}
	if err := s.checkSegments(w.Segments); err != nil {
		return nil, err
	}
	if err := s.checkRows([]byte(*w.Definition), w.Page != nil); err != nil {
		return nil, err
	}
	if err := s.checkSupplement(w.Supplement != nil); err != nil {
		return nil, err
	}
	var results []tlog.Record
	for _, row := range firstOfEachVersion(withResults(s.rows), make(map[uint64]bool), true) {
		results = append(results, *row.result)
	}
	if s.records, err = matchRecords(w.Records, results, s.claim.Values); err != nil {
		return nil, err
	}
	s.contents = make(map[uint64]content, len(s.records))
	for i, r := range s.records {
		c, _ := w.Records[i].toContent() // validated by matchRecords
		c.value = r.Value
		s.contents[r.Seq] = c
	}
	return s, checkErasures(w.Erasures, s.records, &s.chain.checkpoint)
}

// checkRows verifies the definition, and collects the ordinary rows of the claim or of its page.
func (s *indexStatement) checkRows(definition []byte, isPage bool) (err error) {
	if err := s.checkDefinition(definition); err != nil {
		return err
	}
	if err := s.setSpan(isPage); err != nil {
		return err
	}
	s.rows, err = s.collectRows(s.span)
	return err
}

// checkSegments verifies a complete chain and its leaves.
func (s *indexStatement) checkSegments(segments []wireSegment) (err error) {
	s.segments = make([]stateproof.Segment, len(segments))
	for i := range segments {
		g := &s.segments[i]
		if g.Descriptor, g.Records, g.Ordinals, err = s.chain.verifyCompact(&segments[i]); err != nil {
			return err
		}
	}
	if s.chain.next != 0 {
		return invalidProof("segment", "no segment covers the entries below %d", s.chain.next)
	}
	return nil
}

// newest returns the newest version of key among the first size entries, or nil if there is none.
func (s *indexStatement) newest(key []byte, size uint64) (*tlog.Record, error) {
	digest := stateproof.DigestOf(key)
	for i := range s.segments {
		g := &s.segments[i]
		if g.FirstSeq >= size || g.Excludes(&digest) {
			continue
		}
		at, version := g.Search(key, size-1)
		if g.HasGapBefore(at) {
			return nil, invalidProof("leaf", "segment %s may have a newer version of key %.100q", g.ID(), key)
		}
		if version != nil {
			return version, nil
		}
	}
	return nil, nil
}

// checkDefinition verifies that value is the current definition of the claimed index.
func (s *indexStatement) checkDefinition(value []byte) error {
	name := s.claim.Index
	r, err := s.newest(index.DefinitionKey(name), s.asOf)
	switch {
	case err != nil:
		return err
	case r == nil || !isIndexPut(r):
		return invalidProof("definition", "the ledger has no index %.80q", name)
	case r.ValueSize != uint64(len(value)) || r.ValueHash != sha256.Sum256(value):
		return invalidProof("definition", "the definition differs from entry %d", r.Seq)
	}
	var isReady bool
	switch s.definition, isReady, err = index.ParseDefinition(value); {
	case err != nil:
		return invalidProof("definition", "%w", err)
	case s.definition.Name != name:
		return invalidProof("definition", "entry %d defines index %s, not %.80q", r.Seq, s.definition.Name, name)
	case !isReady:
		return invalidProof("definition", "index %s is not complete", name)
	}
	return nil
}

// setSpan determines the rows that the proof must cover.
func (s *indexStatement) setSpan(isPage bool) (err error) {
	c := &s.claim
	q := index.Query{Eq: c.Eq, From: c.From, To: c.To}
	if s.whole, err = s.definition.PortableSpan(q); err != nil {
		return invalidProof("claim", "%w", err)
	}
	if s.span, s.reach = s.whole, s.definition.Reach(q); !isPage {
		return nil
	}
	s.span = index.Span{Start: c.PageStart, End: c.PageEnd}
	left, right := bytes.Compare(s.whole.Start, c.PageStart), bytes.Compare(c.PageEnd, s.whole.End)
	if left > 0 || right > 0 || left == 0 && right == 0 || bytes.Compare(c.PageStart, c.PageEnd) >= 0 {
		return invalidProof("claim", "the page is not a proper part of the query's rows")
	}
	return nil
}
