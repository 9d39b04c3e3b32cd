package audit

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// Feed is a ledger that gives its entries one after the other: a server. Nothing that it says is taken for granted.
type Feed interface {
	Source
	// Entries gives the entries from one seq to another, which is not among them, with their values; under Options.NoValues with
	// ValueSize and ValueHash in their place.
	Entries(ctx context.Context, from, to uint64) iter.Seq2[*sstable.Entry, error]
}

// feedAudit is one step along a Feed.
type feedAudit struct {
	a       *Auditor
	feed    Feed
	p       *prefix
	r       *Report
	records []record
	leaves  []merkle.Hash
	leaf    leafHasher
	total   uint64
}

// legEntries is how many entries are read before the segments that they record are checked, and the state is saved.
const legEntries = 1 << 16

// Feed audits what is new in a ledger since the last step, up to its checkpoint. Whatever does not hold is in the report; an error says
// that the audit could not be done, or not finished.
func (a *Auditor) Feed(ctx context.Context, feed Feed) (*Report, error) {
	r := &Report{}
	p, err := a.accept(ctx, feed, true, r)
	if p == nil || err != nil {
		return r, err
	}
	a.runs.make = a.opts.Scratch
	s := &feedAudit{a: a, feed: feed, p: p, r: r, total: p.to.Size - p.edge.Size()}
	if err = s.run(ctx); err != nil || !r.Clean() {
		err = errors.Join(err, a.runs.close()) // they may have entries that are not the signed ones
	}
	return r.ended(err)
}

func (s *feedAudit) run(ctx context.Context) error {
	a, p := s.a, s.p
	for p.good = p.edge.Size(); p.edge.Size() < p.to.Size && !p.ended && !s.r.More; {
		if err := s.leg(ctx, min(p.edge.Size()+cmp.Or(a.opts.LegEntries, legEntries), p.to.Size)); err != nil {
			return err
		}
		if s.r.Clean() && !p.blind {
			if err := a.save(p, nil); err != nil {
				return err
			}
		}
	}
	if p.blind && s.r.Clean() {
		s.r.add(unproven(s.feed))
	}
	return a.finished(s.r)
}

// leg audits the entries up to one.
func (s *feedAudit) leg(ctx context.Context, to uint64) error {
	s.records = s.records[:0]
	if err := s.read(ctx, s.p, to, true); err != nil {
		return err
	}
	for _, group := range together(s.records) {
		if err := s.settle(ctx, group); err != nil {
			return err
		}
	}
	return s.a.runs.forget()
}

// read reads entries from the edge of p on, and follows the ledger tree through them.
func (s *feedAudit) read(ctx context.Context, p *prefix, to uint64, fresh bool) error {
	first := p.edge.Size()
	s.leaves = s.leaves[:0]
	for e, err := range s.feed.Entries(ctx, first, to) {
		if err != nil {
			return err
		}
		if want := first + uint64(len(s.leaves)); e.Seq != want {
			return fmt.Errorf("%s gives entry %d where %d should be", s.feed.Name(), e.Seq, want)
		}
		if !s.a.opts.NoValues {
			e.ValueSize, e.ValueHash = uint64(len(e.Value)), sha256.Sum256(e.Value)
		}
		leaf := s.leaf.of(&e.Record)
		if err := s.a.runs.add(e.Op, e.Seq, e.Key, leaf); err != nil {
			return err
		}
		if fresh {
			s.count(e)
		}
		if s.leaves = append(s.leaves, leaf); len(s.leaves) == bucketEntries || e.Seq+1 == to {
			if err := s.judge(ctx, p, first); err != nil {
				return err
			}
			first += uint64(len(s.leaves))
			s.leaves = s.leaves[:0]
		}
	}
	if first != to {
		return fmt.Errorf("%s has a checkpoint of %d entries, and gives %d", s.feed.Name(), s.p.to.Size, first+uint64(len(s.leaves)))
	}
	return nil
}

// count takes note of an entry that is read for the first time.
func (s *feedAudit) count(e *sstable.Entry) {
	s.r.ValueBytes += uint64(len(e.Value))
	if s.r.Entries++; s.r.Entries%merkle.TileWidth == 0 || s.r.Entries == s.total {
		s.a.progress(s.r.Entries, s.total)
	}
	if e.Op != tlog.OpSegment {
		return
	}
	r, err := recordOf(&e.Record, e.Value)
	if s.a.opts.NoValues {
		r, err = recordByKey(&e.Record)
	}
	switch {
	case err == nil:
		s.records = append(s.records, r)
	case len(s.r.Findings) < maxTold:
		s.r.add(Finding{Kind: KindSegment, File: s.feed.Name(), Seq: &e.Seq, Key: e.Key, Problem: err.Error()})
	default:
		s.r.More = true
	}
}

// judge holds the entries that were read against the signed ledger.
func (s *feedAudit) judge(ctx context.Context, p *prefix, first uint64) error {
	u, err := p.extend(ctx, first, &memoryRun{leaves: s.leaves})
	if err != nil {
		return err
	}
	s.r.More = s.r.More || u.more || p.ended && len(u.changed) == 0
	for _, c := range u.changed {
		f := Finding{Kind: KindEntry, File: s.feed.Name(), Seq: &c.first, Problem: "its record and value are not what the log has signed"}
		if c.first != c.last {
			f.Last, f.Problem = &c.last, "at least one of them is not what the log has signed, and the proofs that are given do not tell which"
		} else {
			for e, err := range s.feed.Entries(ctx, c.first, c.first+1) {
				if err == nil {
					f.Key = slices.Clone(e.Key)
				}
			}
		}
		s.r.add(f)
	}
	return nil
}

// settle compares what the ledger records of some segments with the sorted form of their entries. Those that are not at hand any more are
// read once more.
func (s *feedAudit) settle(ctx context.Context, group []record) error {
	if !s.r.Clean() || s.p.blind {
		return nil // a root says nothing unless its entries are known to be the signed ones
	}
	all, spans := group[0].span(), make([]span, len(group))
	for i := range group {
		spans[i] = group[i].span()
		all = span{min(all.first, spans[i].first), max(all.last, spans[i].last)}
	}
	from, missing := s.a.runs.streams(all)
	for ; missing != nil; from, missing = s.a.runs.streams(all) {
		p := &prefix{tree: s.feed, to: s.p.to}
		err := p.jump(ctx, missing.first)
		if err == nil {
			err = s.read(ctx, p, missing.last+1, false)
		}
		if s.p.blind = p.blind || isUnproven(err); s.p.blind {
			return nil
		}
		if err != nil || !s.r.Clean() {
			return err
		}
	}
	f, err := newForest(spans)
	if err == nil {
		err = gather(ctx, from, all, f, func(uint64, *merkle.Hash) error { return nil })
	}
	if err != nil {
		return err
	}
	roots := f.roots()
	for i := range group {
		s.r.Records++
		if root := roots[spans[i]]; !group[i].has(root) {
			s.r.add(wrongRoot(&group[i], root, s.feed.Name()))
		}
	}
	return nil
}

// together sorts records into groups whose segments overlap or touch: the entries of a group are merged once.
func together(records []record) (out [][]record) {
	records = slices.Clone(records)
	slices.SortFunc(records, func(a, b record) int { return cmp.Compare(a.FirstSeq, b.FirstSeq) })
	end := uint64(0)
	for _, r := range records {
		if len(out) == 0 || r.FirstSeq > end+1 {
			out = append(out, nil)
		}
		out[len(out)-1] = append(out[len(out)-1], r)
		end = max(end, r.LastSeq)
	}
	return out
}

// memoryRun is a leafRun in memory.
type memoryRun struct {
	leaves []merkle.Hash
	done   bool
}

func (m *memoryRun) rewind() { m.done = false }

func (m *memoryRun) bucket() ([]merkle.Hash, error) {
	if m.done {
		return nil, nil
	}
	m.done = true
	return m.leaves, nil
}
