package audit

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// checkRecords compares the records read so far with the computed roots.
func (s *copyAudit) checkRecords(file string) {
	s.records = slices.DeleteFunc(s.records, func(r segmentRecord) bool {
		if r.span().overlapsAny(s.broken) {
			return true // already reported; no root can be computed over corrupt entries
		}
		if !s.canCheck(&r) {
			return false
		}
		root := s.sorted[r.span()]
		if r.filter != nil {
			s.r.checkFilter(&r, root, s.filters[r.span()], file)
			return true
		}
		s.settled[r.span()] = true
		s.r.Records++
		if !r.hasRoot(root) {
			s.r.add(wrongRoot(&r, root, file))
		}
		return true
	})
}

// canCheck reports whether the roots that r states have been computed.
func (s *copyAudit) canCheck(r *segmentRecord) bool {
	_, hasRoot := s.sorted[r.span()]
	_, hasFilter := s.filters[r.span()]
	return hasRoot && (hasFilter || r.filter == nil)
}

// unrecordedRoots returns the roots to save in the state. They belong to segments for which no
// record has been read yet. It returns at most maxSorted roots, newest first.
func (s *copyAudit) unrecordedRoots() (out []tlog.Descriptor) {
	for at, root := range s.sorted {
		if !s.settled[at] && at.last < s.p.frontier.Size() {
			out = append(out, tlog.Descriptor{FirstSeq: at.first, LastSeq: at.last, Entries: at.last - at.first + 1, Root: root})
		}
	}
	slices.SortFunc(out, func(a, b tlog.Descriptor) int {
		return cmp.Or(cmp.Compare(b.LastSeq, a.LastSeq), cmp.Compare(b.FirstSeq, a.FirstSeq))
	})
	return out[:min(len(out), maxSorted)]
}

// checkSpanningRecords checks the segments whose entries span several files. This happens when the
// ledger has recorded a compaction but the copy still has its input files.
func (s *copyAudit) checkSpanningRecords(ctx context.Context, segments []Segment) error {
	if s.p.proofMissing {
		return nil
	}
	for _, r := range s.records {
		if r.filter != nil {
			s.filtered[r.span()] = true
		}
		if s.canCheck(&r) {
			continue
		}
		if err := s.computeMergedRoot(ctx, r.span(), segments); err != nil {
			return err
		}
	}
	s.checkRecords(s.copy.Name())
	return nil
}

// computeMergedRoot computes a segment's root from the entries of several files.
func (s *copyAudit) computeMergedRoot(ctx context.Context, at span, segments []Segment) (err error) {
	f, err := s.newForest([]span{at})
	if err != nil {
		return err
	}

	var from []stream
	defer func() {
		for _, one := range from {
			if cerr := one.close(); err == nil {
				err = cerr
			}
		}
	}()
	for _, g := range segments {
		if g.Last < at.first || g.First > at.last {
			continue
		}
		t, file, err := openTable(ctx, s.copy, g)
		if err != nil {
			return err
		}
		from = append(from, &tableStream{it: t.ByOrdinal(sstable.ScanOptions{NoFill: true}), file: file})
	}

	defer func(times timeCheck) { s.leaves.times = times }(s.leaves.times)

	// The times of these entries were checked when they were first read.
	s.leaves.times = timeCheck{}
	if err := s.leaves.startSegment(at.first, at.last-at.first+1); err != nil {
		return err
	}
	if err := mergeStreams(ctx, from, at, f, s.leaves.addLeaf); err != nil {
		return err
	}

	// The files were read again, so the entries must be verified again.
	p := treeCursor{tree: s.copy, to: s.p.to}
	var u mismatches
	if err = p.jumpTo(ctx, at.first); err == nil {
		u, err = p.extendRun(ctx, at.first, &s.leaves)
	}

	root, whole := f.completeRoots()[at]
	switch {
	case err != nil && !isUnproven(err):
		return err
	case !u.isEmpty() || !whole:
		s.r.add(Finding{Kind: KindEntry, Segment: at.String(), File: s.copy.Name(), Seq: &at.first, Last: &at.last,
			Problem: "when these entries were re-read to check a compaction, at least one was not what the log has " +
				"signed; audit all entries to identify it"})
	case err != nil || p.proofMissing:
		// Without a proof, a wrong root could be the copy's fault instead of the ledger's.
		s.r.add(badProofFinding(s.copy))
	default:
		s.sorted[at] = root
		maps.Copy(s.filters, f.completeFilters())
		return nil
	}
	s.broken = append(s.broken, at)
	return nil
}
