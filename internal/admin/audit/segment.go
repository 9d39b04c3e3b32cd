package audit

import (
	"context"
	"slices"

	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// segment reads one segment, follows the ledger tree through it, and computes roots.
func (s *copyAudit) segment(ctx context.Context, g Segment, spans []span) error {
	src, file, err := s.copy.Open(ctx, g)
	var t *sstable.Table
	if err == nil {
		defer file.Close()
		t, err = sstable.Open(src, sstable.Options{ResidentBytes: -1, Cache: sstable.NewBlockCache(cacheBytes)})
	}
	if err == nil {
		err = isSegment(t, g)
	}
	if err != nil {
		return err
	}
	f, err := newForest(spans)
	if err != nil {
		return err
	}
	if err := s.leaves.begin(g.First, g.Last-g.First+1); err != nil {
		return err
	}
	found, err := walk(ctx, t, f, &s.leaves, func(entries int) {
		s.done += uint64(entries)
		s.a.progress(s.done, s.total)
	})
	if err != nil {
		return err
	}
	x := &examination{s: s, g: g, t: t, src: src}
	if len(found.damage) > 0 {
		damage := found.damage
		if f, err = newForest(spans); err != nil {
			return err
		}
		if found, err = x.read(ctx, f); err != nil {
			return err
		}
		found.damage = damage
	}
	s.r.Entries += found.entries
	s.r.ValueBytes += found.valueBytes
	return s.judge(ctx, x, f, found)
}

const cacheBytes = 16 << 20

// judge holds what was read of a segment against the signed ledger.
func (s *copyAudit) judge(ctx context.Context, x *examination, f *forest, found walked) error {
	if ok, err := s.reach(ctx, x.g.First); !ok {
		s.broken = append(s.broken, x.g.span())
		return err
	}
	u, err := s.p.extend(ctx, x.g.First, &s.leaves)
	if err != nil {
		return err
	}
	roots := f.roots()
	if u.none() && len(found.damage) == 0 {
		if found.damage, err = x.compareTail(s.p.tiles, roots[x.g.span()]); err != nil {
			return err
		}
	}
	if err := x.report(ctx, &u, found.damage); err != nil {
		return err
	}
	if err := s.compareTiles(ctx, x.g, &u); err != nil {
		return err
	}
	s.broken = append(s.broken, u.changed...)
	if u.missing || u.more {
		s.broken = append(s.broken, x.g.span())
	}
	for at, root := range roots {
		if at.last < s.p.to.Size {
			s.sorted[at] = root
		}
	}
	for _, r := range found.records {
		if r.seq >= s.r.Before && r.seq < s.p.to.Size && !(span{r.seq, r.seq}).meets(s.broken) {
			s.records = append(s.records, r)
		}
	}
	s.settle(x.g.File)
	return nil
}

// compareTiles compares what an archive has published of the ledger tree.
func (s *copyAudit) compareTiles(ctx context.Context, g Segment, u *unlike) error {
	if s.tiles.bucket == nil || !u.none() || g.Last < s.r.Before {
		return nil
	}
	err := s.tiles.follow(ctx, g.First, s.p.to.Size, &s.leaves)
	if err == nil && g.Last+1 >= s.p.to.Size {
		err = s.tiles.finish(ctx, s.r.Before, s.p.to.Size, s.p.to.Root)
	}
	if isDamage(err) {
		s.r.add(published(s.tiles.bucket, err))
		return nil
	}
	return err
}

// meets says that it has a seq of one of the others.
func (s span) meets(others []span) bool {
	return slices.ContainsFunc(others, func(o span) bool { return s.first <= o.last && o.first <= s.last })
}

// reach has the ledger tree followed from an entry on, or from the next one that there is a proof for. False when there is none: then
// no entry can be judged any more.
func (s *copyAudit) reach(ctx context.Context, first uint64) (bool, error) {
	if first == s.p.edge.Size() {
		return true, nil
	}
	err := s.p.jump(ctx, first)
	if isUnproven(err) {
		s.p.edge, s.p.blind = tlog.Frontier{}, true
		err = s.p.pass(ctx, first)
	}
	s.r.More = s.r.More || s.p.ended
	return err == nil && !s.p.ended, err
}

// isSegment says whether a file is that of the segment which it is to be.
func isSegment(t *sstable.Table, g Segment) error {
	if i := t.Info(); i.FirstSeq != g.First || i.LastSeq != g.Last {
		return damagef(g.File, "this is segment %s, not %s", i.ID, tlog.SegmentID(g.First, g.Last))
	}
	return nil
}
