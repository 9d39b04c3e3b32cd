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

// Copy is a ledger in segment files: an archive, or the directory of a node. Nothing that it says is taken for granted.
type Copy interface {
	Source
	// Segments are contiguous from entry 0 on, and reach at least as far as the checkpoint.
	Segments() []Segment
	// Open opens the file of one of them.
	Open(ctx context.Context, s Segment) (segfile.Source, io.Closer, error)
}

// Segment names a segment's file.
type Segment struct {
	First, Last uint64 // seqs
	Root        merkle.Hash
	File        string // file or object
}

func (s Segment) span() span { return span{s.First, s.Last} }

// openTable opens a segment for reads that are made once.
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

// copyAudit is one step through a Copy.
type copyAudit struct {
	a    *Auditor
	copy Copy
	p    *prefix
	r    *Report

	leaves  seqOrder
	tiles   tileCheck            // without a bucket where nothing is published
	sorted  map[span]merkle.Hash // roots of segments, computed from entries that are those of the signed ledger
	wanted  []span               // that the ledger seems to record, and of which there is no root yet
	settled map[span]bool        // roots that the ledger has recorded
	records []record             // segment entries that were read and not compared yet
	broken  []span               // entries that are not all there, and right
	done    uint64               // entries read
	total   uint64
}

// Copy audits what is new in a copy since the last step, up to its checkpoint. Whatever does not hold is in the report; an error says
// that the audit could not be done.
func (a *Auditor) Copy(ctx context.Context, c Copy) (*Report, error) {
	r := &Report{}
	p, err := a.accept(ctx, c, c.Name() != a.state.Source, r) // a copy lags the server, and never itself
	if p == nil || err != nil {
		return r.ended(err)
	}
	s := &copyAudit{a: a, copy: c, p: p, r: r, sorted: make(map[span]merkle.Hash), settled: make(map[span]bool),
		leaves: seqOrder{make: a.opts.Scratch}}
	s.tiles.bucket, _ = c.(*Bucket)
	for _, d := range a.state.Sorted {
		s.sorted[span{d.FirstSeq, d.LastSeq}] = d.Root
	}
	err = s.run(ctx)
	if cerr := s.leaves.close(); err == nil {
		err = cerr
	}
	return r.ended(err)
}

func (s *copyAudit) run(ctx context.Context) error {
	segments := s.copy.Segments()
	if n := len(segments); n == 0 || segments[n-1].Last+1 < s.p.to.Size {
		return fmt.Errorf("%s has a checkpoint of %d entries, and fewer in its segments", s.copy.Name(), s.p.to.Size)
	}
	s.r.Uncovered = segments[len(segments)-1].Last + 1 - s.p.to.Size
	if s.r.Before == s.p.to.Size {
		return nil
	}
	if err := s.look(ctx, segments); err != nil {
		return err
	}
	reads := make([][]span, len(segments))
	for i, g := range segments {
		if reads[i] = s.toRead(g); len(reads[i]) > 0 {
			s.total += g.Last - g.First + 1
		}
	}
	for i, g := range segments {
		if len(reads[i]) == 0 {
			continue
		}
		if err := s.segment(ctx, g, reads[i]); isDamage(err) {
			s.r.add(fileDamage(g, err, nil))
			s.broken = append(s.broken, g.span())
		} else if err != nil {
			return err
		}
		if err := s.remember(); err != nil {
			return err
		}
	}
	if s.p.blind && s.r.Clean() {
		s.r.add(unproven(s.copy))
	}
	if err := s.settleWide(ctx, segments); err != nil {
		return err
	}
	if err := s.remember(); err != nil {
		return err
	}
	return s.a.finished(s.r)
}

// look reads the segment entries that are new. They say which roots are to be computed, so that all segments need be read once; what
// they are worth shows later, when they are read with all others.
func (s *copyAudit) look(ctx context.Context, segments []Segment) error {
	for _, g := range segments {
		if g.Last < s.r.Before || g.First >= s.p.to.Size {
			continue
		}
		t, file, err := openTable(ctx, s.copy, g)
		if isDamage(err) {
			continue
		}
		if err != nil {
			return err
		}
		err = s.lookInto(t)
		if cerr := file.Close(); err == nil {
			err = cerr
		}
		if err != nil && !isDamage(err) {
			return err
		}
	}
	return nil
}

func (s *copyAudit) lookInto(t *sstable.Table) error {
	it := t.ByOrdinal(sstable.ScanOptions{NoFill: true, Reuse: true})
	for range t.SegmentEntries() {
		if !it.Next() {
			break
		}
		e := it.Entry()
		r, err := recordOf(&e.Record, e.Value)
		if _, known := s.sorted[r.span()]; err == nil && !known && e.Seq >= s.r.Before && e.Seq < s.p.to.Size {
			s.wanted = append(s.wanted, r.span())
		}
	}
	return it.Err()
}

// toRead says which roots are to be computed from the entries of a segment; none when it need not be read.
func (s *copyAudit) toRead(g Segment) (spans []span) {
	for _, w := range s.wanted {
		if g.span().holds(w) {
			spans = append(spans, w)
		}
	}
	if len(spans) > 0 || g.Last >= s.r.Before && g.First < s.p.to.Size {
		spans = append(spans, g.span()) // its own root, which the file and the manifest say, too
	}
	return spans
}

// remember saves how far all is well.
func (s *copyAudit) remember() error {
	if !s.r.Clean() || s.p.blind || len(s.broken) > 0 || len(s.records) > 0 || s.p.edge.Size() <= s.r.Before || s.p.good != s.p.edge.Size() {
		return nil
	}
	return s.a.save(s.p, s.ahead())
}
