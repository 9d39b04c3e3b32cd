package audit

import (
	"cmp"
	"context"
	"slices"

	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// settle compares the segment entries read so far with the roots that were computed.
func (s *copyAudit) settle(file string) {
	s.records = slices.DeleteFunc(s.records, func(r record) bool {
		if r.span().meets(s.broken) {
			return true // what was damaged is told; no root can be computed over it
		}
		root, known := s.sorted[r.span()]
		if !known {
			return false
		}
		s.settled[r.span()] = true
		s.r.Records++
		if !r.has(root) {
			s.r.add(wrongRoot(&r, root, file))
		}
		return true
	})
}

// ahead are the roots to remember: of segments that the ledger has not recorded yet, as far as it was read. Those of the newest entries
// come first, and what a larger one holds is left out.
func (s *copyAudit) ahead() (out []tlog.Descriptor) {
	for at, root := range s.sorted {
		if !s.settled[at] && at.last < s.p.edge.Size() {
			out = append(out, tlog.Descriptor{FirstSeq: at.first, LastSeq: at.last, Entries: at.last - at.first + 1, Root: root})
		}
	}
	slices.SortFunc(out, func(a, b tlog.Descriptor) int {
		return cmp.Or(cmp.Compare(b.LastSeq, a.LastSeq), cmp.Compare(b.FirstSeq, a.FirstSeq))
	})
	return out[:min(len(out), maxSorted)]
}

// settleWide computes the roots of segments whose entries are in several files: the ledger has recorded a merge, and the copy has the
// files from before it.
func (s *copyAudit) settleWide(ctx context.Context, segments []Segment) error {
	for _, r := range s.records {
		if err := s.merge(ctx, r.span(), segments); err != nil {
			return err
		}
	}
	s.settle(s.copy.Name())
	return nil
}

// merge computes a root from the entries of several files.
func (s *copyAudit) merge(ctx context.Context, at span, segments []Segment) (err error) {
	f, err := newForest([]span{at})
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
	if err := s.leaves.begin(at.first, at.last-at.first+1); err != nil {
		return err
	}
	if err := gather(ctx, from, at, f, s.leaves.put); err != nil {
		return err
	}
	// The files are read anew, so what was read is held against the ledger anew.
	p := prefix{tree: s.copy, to: s.p.to}
	var u unlike
	if err = p.jump(ctx, at.first); err == nil {
		u, err = p.extend(ctx, at.first, &s.leaves)
	}
	root, whole := f.roots()[at]
	switch {
	case err != nil && !isUnproven(err):
		return err
	case !u.none() || !whole:
		s.r.add(Finding{Kind: KindEntry, Segment: at.String(), File: s.copy.Name(), Seq: &at.first, Last: &at.last,
			Problem: "they were read again for a merge, and at least one is not what the log has signed; an audit of all entries tells which"})
	case err != nil || p.blind:
		s.r.add(unproven(s.copy))
	default:
		s.sorted[at] = root
		return nil
	}
	s.broken = append(s.broken, at)
	return nil
}
