package audit

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

var errUnverified = errors.New("the entries are not verified")

// auditAndCatalog runs auditSegment, and adds the new entries to a catalog that later audits can use.
func (s *copyAudit) auditAndCatalog(ctx context.Context, g Segment, spans []span) error {
	c, end := &s.a.catalog, min(g.Last+1, s.p.to.Size)
	at, isMissing := c.firstMissing(g.First, end)
	if c.dir.IsZero() || !isMissing || at.last+1 != end {
		return s.auditSegment(ctx, g, spans, nil)
	}
	err := c.addTable(at, func(add func(*sstable.Entry)) (merkle.Hash, error) {
		err := s.auditSegment(ctx, g, spans, func(e *sstable.Entry) {
			if at.contains(span{e.Seq, e.Seq}) {
				add(e)
			}
		})
		if hasDamage(s.r.Findings) || s.p.proofMissing || s.p.provenSize != end {
			err = cmp.Or(err, errUnverified)
		}
		return s.p.frontier.Root(), err
	})
	if err == errUnverified {
		return nil
	}
	return err
}

// auditSegment reads one segment, advances the ledger tree over it and computes the roots of spans.
func (s *copyAudit) auditSegment(ctx context.Context, g Segment, spans []span, keep func(*sstable.Entry)) error {
	src, file, err := s.copy.Open(ctx, g)
	if err != nil {
		return err
	}
	defer file.Close()
	if cold, isRemote := src.(*objstore.Cold); isRemote {
		src = wholeObject{cold}
	}

	t, err := sstable.Open(src, sstable.Options{ResidentBytes: -1, Cache: sstable.NewBlockCache(cacheBytes)})
	if err != nil {
		return err
	}
	if err := checkSegmentRange(t, g); err != nil {
		return err
	}
	f, err := s.newForest(spans)
	if err != nil {
		return err
	}
	if err := s.leaves.startSegment(g.First, g.Last-g.First+1); err != nil {
		return err
	}
	found, err := walkSegment(ctx, t, f, &s.leaves, &s.rows, keep, func(entries int) {
		s.done += uint64(entries)
		s.a.reportProgress(s.done, s.total)
	})
	if err != nil {
		return err
	}
	x := &diagnosis{s: s, g: g, t: t, src: src}
	if len(found.corruption) > 0 {
		damage := found.corruption
		if f, err = s.newForest(spans); err != nil {
			return err
		}
		if found, err = x.readSalvageable(ctx, f); err != nil {
			return err
		}
		found.corruption = damage
	}
	s.r.Entries += found.entries
	s.r.ValueBytes += found.valueBytes
	return s.verifySegment(ctx, x, f, found)
}

const cacheBytes = 16 << 20

// newForest returns a forest that also computes the wanted key filters.
func (s *copyAudit) newForest(spans []span) (*forest, error) {
	f, err := newForest(spans)
	if err != nil {
		return f, err
	}
	f.computeFilters(s.filtered)
	return f, nil
}

// verifySegment verifies the entries read from a segment against the signed ledger.
func (s *copyAudit) verifySegment(ctx context.Context, x *diagnosis, f *forest, found walkResult) error {
	if ok, err := s.seekTo(ctx, x.g.First); !ok {
		// The segment's entries cannot be verified, so no record may be checked against them.
		s.broken = append(s.broken, x.g.span())
		return err
	}

	u, err := s.p.extendRun(ctx, x.g.First, &s.leaves)
	if err != nil {
		return err
	}
	s.leaves.times.report(s.r, u.isEmpty() && !s.p.proofMissing, x.g.span().String(), x.g.File)

	// Modified entries change the roots too, and a corrupt chunk leaves them incomplete. Comparing
	// the roots would then only repeat that finding.
	roots := f.completeRoots()
	if u.isEmpty() && len(found.corruption) == 0 {
		if found.corruption, err = x.compareTail(s.p.tiles, roots[x.g.span()]); err != nil {
			return err
		}
	}
	if err := x.reportFindings(ctx, &u, found.corruption); err != nil {
		return err
	}
	if err := s.compareTiles(ctx, x.g, &u); err != nil {
		return err
	}

	// Keep what the records of later segments are checked against. A root or a record that rests on
	// unverified entries must not accuse the ledger.
	s.broken = append(s.broken, u.changed...)
	if u.missing || u.more {
		s.broken = append(s.broken, x.g.span())
	}
	for at, root := range roots {
		// Entries beyond the checkpoint have not been verified.
		if at.last < s.p.to.Size {
			s.sorted[at] = root
		}
	}
	maps.Copy(s.filters, f.completeFilters())

	// Records below Before belong to an earlier step. Those beyond the checkpoint or in a broken
	// range are not known to be the ledger's.
	for _, r := range found.records {
		if r.seq >= s.r.Before && r.seq < s.p.to.Size && !(span{r.seq, r.seq}).overlapsAny(s.broken) {
			s.records = append(s.records, r)
		}
	}
	if !s.p.proofMissing { // Otherwise the ledger may not have signed them.
		s.checkRecords(x.g.File)
	}
	return nil
}

// compareTiles checks an archive's published tiles for segment g.
func (s *copyAudit) compareTiles(ctx context.Context, g Segment, u *mismatches) error {
	if s.tiles.bucket == nil || !u.isEmpty() || g.Last < s.r.Before {
		return nil
	}
	err := s.tiles.compareLeafTiles(ctx, g.First, s.p.to.Size, &s.leaves)
	if err == nil && g.Last+1 >= s.p.to.Size {
		err = s.tiles.verifyUpperTiles(ctx, s.r.Before, s.p.to.Size, s.p.to.Root)
	}
	if isCorruption(err) {
		s.r.add(tileFinding(s.tiles.bucket, err))
		return nil
	}
	return err
}

// overlapsAny reports whether s overlaps any of others.
func (s span) overlapsAny(others []span) bool {
	return slices.ContainsFunc(others, func(o span) bool { return s.first <= o.last && o.first <= s.last })
}

// seekTo moves the cursor to seq first, or to the next provable position. It returns false if there
// is no such position, in which case no further entries can be verified.
func (s *copyAudit) seekTo(ctx context.Context, first uint64) (bool, error) {
	if first == s.p.frontier.Size() {
		return true, nil
	}
	err := s.p.jumpTo(ctx, first)
	if isUnproven(err) {
		s.p.frontier, s.p.proofMissing = tlog.Frontier{}, true
		err = s.p.skipEntries(ctx, first)
	}
	s.r.More = s.r.More || s.p.ended
	return err == nil && !s.p.ended, err
}

// checkSegmentRange returns an error if t does not have the seq range of g.
func checkSegmentRange(t *sstable.Table, g Segment) error {
	if i := t.Info(); i.FirstSeq != g.First || i.LastSeq != g.Last {
		return corruptionf(g.File, "this is segment %s, not %s", i.ID, tlog.SegmentID(g.First, g.Last))
	}
	return nil
}
