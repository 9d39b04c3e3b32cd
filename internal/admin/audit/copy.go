package audit

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
)

// Copy is a ledger stored as segment files: an archive or a node's data directory. Its contents are
// untrusted.
type Copy interface {
	Source
	// Segments returns contiguous segments from entry 0 to at least the checkpoint.
	Segments() []Segment
	// Open opens a segment's file.
	Open(ctx context.Context, s Segment) (segfile.Source, io.Closer, error)
}

// Segment identifies a segment and its file.
type Segment struct {
	First, Last uint64 // seqs
	Root        merkle.Hash
	File        string // file or object
}

func (s Segment) span() span { return span{s.First, s.Last} }

// openTable opens a segment for one-off reads, without caching.
func openTable(ctx context.Context, c Copy, g Segment) (*sstable.Table, io.Closer, error) {
	src, file, err := c.Open(ctx, g)
	if err != nil {
		return nil, nil, err
	}
	t, err := sstable.Open(src, sstable.Options{ResidentBytes: -1})
	if err != nil {
		return nil, nil, errors.Join(err, file.Close())
	}
	return t, file, nil
}

// copyAudit is the state of one audit step over a Copy.
type copyAudit struct {
	a    *Auditor
	copy Copy
	p    *treeCursor
	r    *Report

	leaves   seqSorter
	rows     rowTally
	tiles    tileCheck            // has no bucket unless the copy is an archive
	sorted   map[span]merkle.Hash // segment roots computed from verified entries
	wanted   []span               // segments that the ledger appears to record and whose root is not yet known
	filtered map[span]bool        // segments that appear to have a new filter record
	filters  map[span]merkle.Hash // roots of key filters computed from verified entries
	settled  map[span]bool        // segments whose recorded root has been checked
	records  []segmentRecord      // segment entries and filter records read but not yet checked
	broken   []span               // ranges with missing or modified entries
	done     uint64               // entries read
	total    uint64
}

// Copy audits the entries of c from the previous step up to c's checkpoint. Verification failures
// are findings in the report; an error means that the audit could not be performed.
func (a *Auditor) Copy(ctx context.Context, c Copy) (*Report, error) {
	return a.runStep(ctx, c, func() (*Report, error) { return a.copyPass(ctx, c) })
}

func (a *Auditor) copyPass(ctx context.Context, c Copy) (*Report, error) {
	r := &Report{}
	// a copy may lag another source, but not itself
	p, err := a.acceptCheckpoint(ctx, c, c.Name() != a.state.Source, r)
	if p == nil || err != nil {
		return r.finishWithError(err)
	}
	s := &copyAudit{a: a, copy: c, p: p, r: r, sorted: make(map[span]merkle.Hash), settled: make(map[span]bool),
		filtered: make(map[span]bool), filters: make(map[span]merkle.Hash),
		leaves: seqSorter{newScratch: a.opts.Scratch, memory: a.opts.Thresholds.SpillEntries, times: a.startTimeCheck(p.to.Size)},
		rows:   a.startRowTally(p.to.Size, r)}
	s.tiles.bucket, _ = c.(*Bucket)
	for _, d := range a.state.Sorted {
		s.sorted[span{d.FirstSeq, d.LastSeq}] = d.Root
	}
	err = s.run(ctx)
	if cerr := s.leaves.close(); err == nil {
		err = cerr
	}
	return r.finishWithError(err)
}

// run verifies the entries of the copy that no earlier step has audited, up to its checkpoint. It adds
// its findings to the report, and saves its progress after each segment.
func (s *copyAudit) run(ctx context.Context) error {
	// A copy that lacks its last segments must not pass on the strength of its first ones.
	segments := s.copy.Segments()
	if n := len(segments); n == 0 || segments[n-1].Last+1 < s.p.to.Size {
		return fmt.Errorf("%s has a checkpoint of %d entries, but its segments contain fewer", s.copy.Name(), s.p.to.Size)
	}
	s.r.Uncovered = segments[len(segments)-1].Last + 1 - s.p.to.Size
	if s.r.Before == s.p.to.Size {
		return nil // Earlier steps have audited every entry.
	}

	// An old segment is read again if a new record states a root of its entries.
	if err := s.prescanRecords(ctx, segments); err != nil {
		return err
	}
	reads := make([][]span, len(segments))
	for i, g := range segments {
		reads[i] = s.spansToCompute(g)
		if len(reads[i]) > 0 {
			s.total += g.Last - g.First + 1
		}
	}

	// A corrupt segment does not end the audit, so that one run finds all of them.
	for i, g := range segments {
		if len(reads[i]) == 0 {
			continue
		}
		if err := s.auditAndCatalog(ctx, g, reads[i]); isCorruption(err) {
			s.r.add(corruptionFinding(g, err, nil))
			s.broken = append(s.broken, g.span())
		} else if err != nil {
			return err
		}
		if err := s.saveIfVerified(); err != nil {
			return err
		}
	}

	// A corrupt copy can also lack a valid proof, which then needs no finding of its own. If no
	// corruption was found, the missing proof must be reported.
	if s.p.proofMissing && !hasDamage(s.r.Findings) {
		s.r.add(badProofFinding(s.copy))
	}
	if err := s.checkSpanningRecords(ctx, segments); err != nil {
		return err
	}
	if err := s.saveIfVerified(); err != nil {
		return err
	}
	return s.a.checkComplete(s.r)
}

// prescanRecords reads the new segment entries and filter records to learn which roots must be
// computed, so that each segment is read only once. The entries themselves are verified later,
// with all others.
func (s *copyAudit) prescanRecords(ctx context.Context, segments []Segment) error {
	for _, g := range segments {
		if g.Last < s.r.Before || g.First >= s.p.to.Size {
			continue
		}
		t, file, err := openTable(ctx, s.copy, g)
		if isCorruption(err) {
			continue
		}
		if err != nil {
			return err
		}
		err = s.prescanTable(t)
		if cerr := file.Close(); err == nil {
			err = cerr
		}
		if err != nil && !isCorruption(err) {
			return err
		}
	}
	return nil
}

func (s *copyAudit) prescanTable(t *sstable.Table) error {
	it := t.ByOrdinal(sstable.ScanOptions{NoFill: true, Reuse: true})
	for range t.SegmentEntries() {
		if !it.Next() {
			break
		}
		e := it.Entry()
		r, err := parseRecord(&e.Record, e.Value)
		if _, known := s.sorted[r.span()]; err == nil && !known && e.Seq >= s.r.Before && e.Seq < s.p.to.Size {
			s.wanted = append(s.wanted, r.span())
		}
	}
	if err := it.Err(); err != nil {
		return err
	}
	return scanFilterRecords(t, func(r segmentRecord) {
		if r.seq >= s.r.Before && r.seq < s.p.to.Size {
			s.wanted, s.filtered[r.span()] = append(s.wanted, r.span()), true
		}
	})
}

// spansToCompute returns the segments whose roots must be computed from g's entries, or nil if g
// need not be read.
func (s *copyAudit) spansToCompute(g Segment) (spans []span) {
	for _, w := range s.wanted {
		if g.span().contains(w) {
			spans = append(spans, w)
		}
	}
	if len(spans) > 0 || (g.Last >= s.r.Before && g.First < s.p.to.Size) {
		spans = append(spans, g.span()) // its own root, to compare with the file and the manifest
	}
	return spans
}

// saveIfVerified saves the state if everything read so far has been verified. It moves past corruption
// only at the end of the checkpoint.
func (s *copyAudit) saveIfVerified() error {
	isCorrupt := hasDamage(s.r.Findings)
	isAtEnd := s.p.frontier.Size() == s.p.to.Size && !s.p.ended
	if (isCorrupt && !isAtEnd) || (!isCorrupt && len(s.broken) > 0) {
		return nil
	}
	if s.p.proofMissing || len(s.records) > 0 || s.p.frontier.Size() <= s.r.Before || s.p.provenSize != s.p.frontier.Size() {
		return nil
	}
	return s.a.saveProgress(s.r, s.p, s.unrecordedRoots(), &s.leaves.times, &s.rows)
}
