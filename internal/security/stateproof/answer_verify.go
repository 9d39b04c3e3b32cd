package stateproof

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// Entries holds the puts and deletes that an answer proves.
type Entries struct {
	Contents
	bySeq map[uint64]provenRecord
}

// A provenRecord is a record, and its leaf hash unless that has yet to be computed.
type provenRecord struct {
	*tlog.Record
	leaf *merkle.Hash
}

func (r provenRecord) leafHash() merkle.Hash {
	if r.leaf == nil {
		return r.LeafHash()
	}
	return *r.leaf
}

// At returns the record of entry seq, or nil.
func (e *Entries) At(seq uint64) *tlog.Record { return e.bySeq[seq].Record }

// VerifyEntries is like Verify for the proof in an answer, by rule 1 of
// docs/reference/format/answer.md. Its views hold only segment records.
func (v View) VerifyEntries(p *Proof, c tlog.Checkpoint) (*Entries, View, error) {
	hasStateFields := p.Sorted > 0 || len(p.Spans) > 0
	if p.Size > c.Size || hasStateFields {
		return nil, v, errors.New("the proof is not that of an answer under its checkpoint")
	}
	shown, err := View{}.with(p, c)
	if err != nil {
		return nil, v, fmt.Errorf("ledger tree: %w", err)
	}

	out, count := &Entries{Contents{p.Values, p.Batches}, make(map[uint64]provenRecord, max(len(p.Entries), len(p.Values)))}, 0
	add := func(r provenRecord) {
		if r.Op != tlog.OpSegment {
			out.bySeq[r.Seq], count = r, count+1
		}
	}
	for _, e := range shown.entries {
		add(provenRecord{&e.Record, &e.leaf})
	}
	for i := range p.Parts {
		part, known := &p.Parts[i], v
		if _, isShown := shown.find(part.RecordSeq); isShown {
			known = shown
		}
		var g Segment
		if len(part.Blocks) > 0 {
			return nil, v, errors.New("an answer cannot have filter blocks")
		} else if err := known.verifyPart(part, c.Size, &g); err != nil {
			return nil, v, err
		}
		for j := range g.Records {
			add(provenRecord{Record: &g.Records[j]})
		}
	}

	// A segment that contradicts the ledger tree could otherwise give one seq two records.
	if count != len(out.bySeq) {
		return nil, v, errors.New("an entry is proven twice")
	}
	return out, v.withSegments(shown), nil
}

// withSegments returns v with the segment records of shown, and without those that they replace.
func (v View) withSegments(shown View) View {
	added := slices.DeleteFunc(slices.Clone(shown.entries), func(e *knownEntry) bool { return e.Op != tlog.OpSegment })
	if len(added) == 0 {
		return v
	}
	all := append(slices.DeleteFunc(slices.Clone(v.entries), func(old *knownEntry) bool {
		return slices.ContainsFunc(added, func(e *knownEntry) bool {
			return e.segment.FirstSeq <= old.segment.LastSeq && old.segment.FirstSeq <= e.segment.LastSeq
		})
	}), added...)
	slices.SortFunc(all, compareSeqs)
	return viewOf(all, maxHeldRecords)
}

// Results returns the records that s claims, and sets s.Leaves. The record of a key without a version is
// nil. span is the keys that a list can select. Results returns an error unless s is valid, and the records
// are proven and could answer the question. That they do is what the member signs.
func (e *Entries) Results(s *Statement) (results []*tlog.Record, span Span, _ error) {
	if err := s.Validate(); err != nil {
		return nil, span, err
	}
	q := s.Question
	for _, k := range q.Keys {
		// An honest node answers such a question too, but only about the entries that it has.
		if k.Before > s.Size {
			return nil, span, fmt.Errorf("the answer is as of %d entries, want at least %d", s.Size, k.Before)
		}
	}

	span = q.ListedSpan()
	if q.Kind == AskQuery {
		d, err := s.parseDefinition()
		if err != nil {
			return nil, span, err
		}
		span = PrefixSpan(d.Prefix)
	}

	// Rules 2 and 3 of docs/reference/format/answer.md. The signature does not replace them: a
	// member cannot return an entry that its checkpoint lacks, or one outside the question's keys.
	results = make([]*tlog.Record, len(s.Results))
	s.Leaves = make([]merkle.Hash, 0, len(results))
	for i, n := range s.Results {
		if n == 0 {
			continue
		}
		r := e.bySeq[n-1]
		if r.Record == nil {
			return nil, span, fmt.Errorf("result %d is not proven", i)
		}
		isSelectable := s.Scope.HasKey(r.Key) && span.contains(r.Key) && (!q.ByTime || r.Time <= q.Time)
		if !isSelectable || !q.admits(results[:i], r.Record) {
			return nil, span, fmt.Errorf("entry %d cannot be result %d of the request", r.Seq, i)
		}
		results[i] = r.Record
		s.Leaves = append(s.Leaves, r.leafHash())
	}
	return results, span, nil
}

// admits reports whether r can follow the earlier results. Validate has checked its seq.
func (q *Question) admits(earlier []*tlog.Record, r *tlog.Record) bool {
	i := len(earlier)
	switch q.Kind {
	case AskKeys:
		return string(r.Key) == q.Keys[i].Key
	case AskRange:
		return !system.IsRecord(r) && (r.Op == tlog.OpPut || q.Superseded) && (i == 0 || q.isInOrder(bytes.Compare(r.Key, earlier[i-1].Key)))
	case AskHistory:
		return true
	case AskChanges:
		return !system.IsRecord(r)
	}
	// The prefix of an index can include the keys of system records, but those are never documents.
	return r.Op == tlog.OpPut && !system.IsRecord(r)
}

// isInOrder reports whether a key that compares like this with an earlier one follows it.
func (q *Question) isInOrder(order int) bool { return order != 0 && q.Reverse == (order < 0) }
