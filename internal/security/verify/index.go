package verify

import (
	"bytes"
	"crypto/sha256"

	"github.com/scribe-ledger/scribe/internal/security/evidence"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/tlog"
)

// An IndexStatement is what the proof of an index query proves to someone who trusts its
// checkpoint. The rules are those of docs/reference/format/index-proof.md.
type IndexStatement struct {
	Attestation
	Claim      evidence.IndexClaim
	AsOf       uint64
	Definition *index.Definition
	Whole      index.Span // the rows of the claim
	Span       index.Span // the part of Whole that the proof covers
	segments   []stateproof.Segment
	rows       []*shownRow        // the shown rows that Span selects, in order
	Contents   map[uint64]Content // of Records, by seq
	selected   []tlog.Record      // the results, if Extract replaces the segments and the rows

	Supplement      index.Supplement // none unless the proof covers it
	reach           index.Reach
	uncovered       []*shownRow // the shown rows in reach.Uncovered
	hasAllUncovered bool        // the proof omits none of those that matter
}

// isIndexPut reports whether r is a put that the ledger wrote for an index.
func isIndexPut(r *tlog.Record) bool {
	return r.Op == tlog.OpPut && r.Principal == system.IndexPrincipal && system.IsKey(r.Key)
}

// CheckIndexStatement verifies a document with the key that it names.
func CheckIndexStatement(document string) (*IndexStatement, error) {
	w, err := decodeIndexProof(document)
	if err != nil {
		return nil, err
	}
	s := new(IndexStatement)
	if s.Claim, err = w.parseClaim(); err != nil {
		return nil, invalidProof("claim", "%w", err)
	}
	if s.Attestation, err = w.open(document); err != nil {
		return nil, err
	}
	if *w.ID != s.Claim.ID(&s.chain.checkpoint).String() {
		return nil, invalidProof("claim", "the query or the checkpoint differ from the file's id")
	}
	check := s.checkSegmentFile
	if s.Claim.IsExtract {
		check = s.checkExtractFile
	}
	if err := check(w); err != nil {
		return nil, err
	}
	if s.Records, err = matchRecords(w.Records, s.Results(), s.Claim.Values); err != nil {
		return nil, err
	}
	if err := s.checkErasuresAndAudit(&w.wireStatement, w.Erasures); err != nil {
		return nil, err
	}
	s.Contents = make(map[uint64]Content, len(s.Records))
	for i, r := range s.Records {
		c, _ := w.Records[i].ToContent() // validated by matchRecords
		c.Value = r.Value
		c.Expired = r.Expired
		s.Contents[r.Seq] = c
	}
	return s, nil
}

// checkSegmentFile verifies the segments and the rows of a document of version 1.
func (s *IndexStatement) checkSegmentFile(w *wireIndexProof) error {
	s.AsOf = *w.AsOf
	if s.Claim.Size == 0 || s.Claim.Size > s.AsOf {
		return invalidProof("claim", "size is %d, want 1 to %d", s.Claim.Size, s.AsOf)
	}
	if err := s.checkSegments(w.Segments); err != nil {
		return err
	}
	if err := s.checkRows([]byte(*w.Definition), w.Page != nil); err != nil {
		return err
	}
	return s.checkSupplement(w.Supplement != nil)
}

// CheckIndexState verifies that a state, which proof has proven under the checkpoint seen, answers
// the query of want. The statement has no Records and no Contents.
func CheckIndexState(state *stateproof.State, proof *stateproof.Proof, seen tlog.Checkpoint, want evidence.IndexClaim) (*IndexStatement, error) {
	// "Index queries" in docs/reference/format/state-proof.md. The rules read only the segments, so
	// they would miss a row or a delete that is in a tail, or in an omitted older segment.
	hasOnlySegments := state.IsComplete() && proof.Sorted == state.Size
	if !hasOnlySegments || state.Size == 0 || len(proof.Spans) > 1 {
		return nil, invalidProof("segment", "the segments do not cover exactly the first %d entries", state.Size)
	}

	s := &IndexStatement{Claim: want, AsOf: state.Size, segments: state.Segments, Contents: make(map[uint64]Content)}
	s.Checkpoint, s.Note = seen, proof.Checkpoint
	s.Claim.PageStart, s.Claim.PageEnd = nil, nil
	if s.Claim.Size == 0 || s.Claim.Size > s.AsOf {
		s.Claim.Size = s.AsOf
	}
	if len(proof.Spans) > 0 {
		s.Claim.PageStart, s.Claim.PageEnd = proof.Spans[0].Start, proof.Spans[0].End
	}
	var definition []byte
	if r, _ := s.newest(index.DefinitionKey(s.Claim.Index), s.AsOf); r != nil && state.ClaimedValue(r.Seq) != nil {
		definition = state.ClaimedValue(r.Seq).Data // checkRows verifies it, and reports any error
	}
	if err := s.checkRows(definition, len(proof.Spans) > 0); err != nil {
		return nil, err
	}
	if supplement, rows, err := s.collectSupplement(); err == nil {
		s.addSupplement(supplement, rows)
	}
	return s, nil
}

// checkRows verifies the definition, and collects the ordinary rows of the claim or of its page.
func (s *IndexStatement) checkRows(definition []byte, isPage bool) (err error) {
	if err := s.checkDefinition(definition); err != nil {
		return err
	}
	if err := s.setSpan(isPage); err != nil {
		return err
	}
	s.rows, err = s.collectRows(s.Span)
	return err
}

// checkSegments verifies a complete chain and its leaves.
func (s *IndexStatement) checkSegments(segments []wireSegment) (err error) {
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
func (s *IndexStatement) newest(key []byte, size uint64) (*tlog.Record, error) {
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
func (s *IndexStatement) checkDefinition(value []byte) error {
	name := s.Claim.Index
	r, err := s.newest(index.DefinitionKey(name), s.AsOf)
	switch {
	case err != nil:
		return err
	case r == nil || !isIndexPut(r):
		return invalidProof("definition", "the ledger has no index %.80q", name)
	case r.ValueSize != uint64(len(value)) || r.ValueHash != sha256.Sum256(value):
		return invalidProof("definition", "the definition differs from entry %d", r.Seq)
	}
	return s.parseDefinition(value, r.Seq)
}

// parseDefinition verifies that value, which entry seq commits to, is a ready definition of the claimed index.
func (s *IndexStatement) parseDefinition(value []byte, seq uint64) (err error) {
	name, isReady := s.Claim.Index, false
	switch s.Definition, isReady, err = index.ParseDefinition(value); {
	case err != nil:
		return invalidProof("definition", "%w", err)
	case s.Definition.Name != name:
		return invalidProof("definition", "entry %d defines index %s, not %.80q", seq, s.Definition.Name, name)
	case !isReady:
		return invalidProof("definition", "index %s is not complete", name)
	}
	return nil
}

// setSpan determines the rows that the proof must cover.
func (s *IndexStatement) setSpan(isPage bool) (err error) {
	c := &s.Claim
	q := index.Query{Eq: c.Eq, From: c.From, To: c.To}
	if s.Whole, err = s.Definition.PortableSpan(q); err != nil {
		return invalidProof("claim", "%w", err)
	}
	s.Span, s.reach = s.Whole, s.Definition.Reach(q)
	if !isPage {
		return nil
	}
	s.Span = index.Span{Start: c.PageStart, End: c.PageEnd}
	left, right := bytes.Compare(s.Whole.Start, c.PageStart), bytes.Compare(c.PageEnd, s.Whole.End)
	exceedsQuery := left > 0 || right > 0
	isWholeQuery := left == 0 && right == 0
	isEmpty := bytes.Compare(c.PageStart, c.PageEnd) >= 0
	if exceedsQuery || isWholeQuery || isEmpty {
		return invalidProof("claim", "the page is not a proper part of the query's rows")
	}
	return nil
}

// CheckWhole verifies that the statement covers all results, as a file must, and not only a page.
func (s *IndexStatement) CheckWhole() error {
	if s.Claim.PageEnd != nil {
		return invalidProof("claim", "the file is one page of an answer, and not all of it")
	}
	return nil
}
