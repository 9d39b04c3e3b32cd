package audit

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"iter"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// Feed is a ledger that yields its entries in seq order, such as a server. Its contents are
// untrusted.
type Feed interface {
	Source
	// Entries yields the entries in [from, to) with their values, or with ValueSize and ValueHash
	// instead if Options.NoValues is set.
	Entries(ctx context.Context, from, to uint64) iter.Seq2[*sstable.Entry, error]
}

// feedAudit is the state of one audit step over a Feed.
type feedAudit struct {
	a       *Auditor
	feed    Feed
	p       *treeCursor
	r       *Report
	records []segmentRecord
	filters []segmentRecord // filter records
	leaf    leafHasher
	times   timeCheck
	rows    rowTally
	total   uint64
}

// Feed audits the entries of feed from the previous step up to its checkpoint. Verification
// failures are findings in the report; an error means that the audit could not be completed.
func (a *Auditor) Feed(ctx context.Context, feed Feed) (*Report, error) {
	passes := 0
	return a.runStep(ctx, feed, func() (*Report, error) {
		passes++
		return a.feedPass(ctx, feed, passes == 1)
	})
}

func (a *Auditor) feedPass(ctx context.Context, feed Feed, isFirst bool) (*Report, error) {
	r := &Report{}
	p, err := a.acceptCheckpoint(ctx, feed, true, r)
	if p == nil || err != nil {
		return r, err
	}
	if a.opts.NoticeRepair && a.state.isRepaired(ctx, &catalogLoader{catalog: &a.catalog, source: feed, to: p.to}) {
		a.state.restart()
		a.opts.NoticeRepair, r.Before, p.frontier = false, 0, tlog.Frontier{}
	}
	if f, ok := feed.(searchableFeed); ok && isFirst && r.Before == 0 && !a.opts.NoValues {
		a.state.indexes = previewIndexes(ctx, f, p)
	}
	s := &feedAudit{a: a, feed: feed, p: p, r: r, total: p.to.Size - p.frontier.Size(), times: a.startTimeCheck(p.to.Size),
		rows: a.startRowTally(p.to.Size, r)}
	return r, s.run(ctx)
}

func (s *feedAudit) run(ctx context.Context) error {
	a, p := s.a, s.p
	if err := s.recoverLastTime(ctx); err != nil {
		return err
	}
	for p.provenSize = p.frontier.Size(); p.frontier.Size() < p.to.Size && !p.ended && !s.r.More; {
		to := min(p.frontier.Size()+a.opts.Thresholds.BatchEntries, p.to.Size)
		if err := s.auditBatch(ctx, to); err != nil {
			return err
		}
		if !p.proofMissing && !p.ended && p.frontier.Size() == to {
			if err := cmp.Or(a.saveProgress(s.r, p, nil, &s.times, &s.rows), a.catalog.compact(ctx)); err != nil {
				return err
			}
		}
	}
	if p.proofMissing && !hasDamage(s.r.Findings) {
		s.r.add(badProofFinding(s.feed))
	}
	return a.checkComplete(s.r)
}

// auditBatch audits the entries before seq to.
func (s *feedAudit) auditBatch(ctx context.Context, to uint64) error {
	s.records, s.filters = s.records[:0], s.filters[:0]
	if err := s.readEntries(ctx, to); err != nil {
		return err
	}
	for _, group := range groupAdjacent(s.records) {
		if err := s.checkRecords(ctx, group); err != nil {
			return err
		}
	}
	// Filter records are checked one by one, because a batch can have those of the whole ledger.
	for i := range s.filters {
		if err := s.checkRecords(ctx, s.filters[i:i+1]); err != nil {
			return err
		}
	}
	return nil
}

// readEntries reads the entries from the frontier up to seq to, and advances the frontier over them.
func (s *feedAudit) readEntries(ctx context.Context, to uint64) error {
	next, run := s.p.frontier.Size(), new(entryRun)
	for e, err := range s.feed.Entries(ctx, next, to) {
		if err != nil {
			return err
		}
		if e.Seq != next {
			return fmt.Errorf("%s returned entry %d instead of entry %d", s.feed.Name(), e.Seq, next)
		}
		if !s.a.opts.NoValues {
			e.ValueSize, e.ValueHash = uint64(len(e.Value)), sha256.Sum256(e.Value)
		}
		s.recordEntry(e)
		next++
		if run.add(&s.a.catalog, e, s.leaf.hashRecord(&e.Record)) || next == to {
			if err := s.verifyRun(ctx, run); err != nil || s.p.frontier.Size() != next {
				return err
			}
			run = new(entryRun)
		}
	}
	if next != to {
		return fmt.Errorf("%s has a checkpoint of %d entries, but returned %d", s.feed.Name(), s.p.to.Size, next)
	}
	return nil
}

// recordEntry updates the statistics for an entry, and collects it if it is
// a segment entry or a filter record.
func (s *feedAudit) recordEntry(e *sstable.Entry) {
	s.times.add(e.Seq, e.Time)
	s.rows.add(e)
	s.r.ValueBytes += uint64(len(e.Value))
	s.r.Entries++
	if s.r.Entries%merkle.TileWidth == 0 || s.r.Entries == s.total {
		s.a.reportProgress(s.r.Entries, s.total)
	}
	if r, ok := parseFilterRecord(&e.Record); ok {
		s.filters = append(s.filters, r)
	}
	if e.Op != tlog.OpSegment {
		return
	}
	r, err := parseRecord(&e.Record, e.Value)
	if s.a.opts.NoValues {
		r, err = recordByKey(&e.Record)
	}
	switch {
	case err == nil:
		s.records = append(s.records, r)
	case len(s.times.found) < maxReported: // It is reported only if the ledger has signed it.
		s.times.found = append(s.times.found, Finding{Kind: KindSegment, Seq: new(e.Seq), Key: slices.Clone(e.Key), Problem: err.Error()})
	}
}

// verifyRun verifies a run against the signed ledger, and adds it to the catalog if it matches.
func (s *feedAudit) verifyRun(ctx context.Context, run *entryRun) error {
	p := s.p
	u, err := p.extendRun(ctx, run.entries[0].Seq, run)
	if err != nil {
		return err
	}
	s.times.report(s.r, u.isEmpty() && !p.proofMissing, "", s.feed.Name())
	s.r.More = s.r.More || u.more || (p.ended && len(u.changed) == 0)
	for _, c := range u.changed {
		f := Finding{Kind: KindEntry, File: s.feed.Name(), Seq: &c.first, Problem: "the entry's record and value are not what the log has signed"}
		if c.first != c.last {
			f.Last, f.Problem = &c.last, "at least one of these entries is not what the log has signed; "+
				"the available proofs cannot identify the modified entry"
		} else {
			for e, err := range s.feed.Entries(ctx, c.first, c.first+1) {
				if err == nil {
					f.Key = slices.Clone(e.Key)
				}
			}
		}
		s.r.add(f)
	}
	if !u.isEmpty() || p.proofMissing {
		s.records, s.filters = nil, nil // They may be modified too.
		return nil
	}
	return s.a.catalog.addRun(run, p.frontier.Root())
}

// checkRecords recomputes the root of each segment in group from the segment's sorted entries, and
// compares it with the root that the ledger recorded. It reads entries from the feed again if the
// catalog lacks them. A filter record must be alone in its group.
func (s *feedAudit) checkRecords(ctx context.Context, group []segmentRecord) error {
	all, spans := group[0].span(), make([]span, len(group))
	for i := range group {
		spans[i] = group[i].span()
		all = span{min(all.first, spans[i].first), max(all.last, spans[i].last)}
	}
	l := &catalogLoader{catalog: &s.a.catalog, source: s.feed, to: s.p.to}
	if _, isMissing := l.firstMissing(all.first, all.last+1); isMissing && (hasDamage(s.r.Findings) || hasDamage(s.a.state.findings)) {
		return nil // a root is meaningless unless its entries have been verified
	}
	if err := l.load(ctx, all.first, all.last+1); err != nil {
		return err
	}
	f, err := newForest(spans)
	if err != nil {
		return err
	}
	f.computeFilters(map[span]bool{all: group[0].filter != nil})
	if err := mergeStreams(ctx, l.openStreams(all), all, f, func(uint64, *merkle.Hash) error { return nil }); err != nil {
		return err
	}
	roots := f.completeRoots()
	if group[0].filter != nil {
		s.r.checkFilter(&group[0], roots[all], f.completeFilters()[all], s.feed.Name())
		return nil
	}
	for i := range group {
		s.r.Records++
		if root := roots[spans[i]]; !group[i].hasRoot(root) {
			s.r.add(wrongRoot(&group[i], root, s.feed.Name()))
		}
	}
	return nil
}

// groupAdjacent groups records whose segments overlap or touch, so that each group's entries are
// merged once.
func groupAdjacent(records []segmentRecord) (out [][]segmentRecord) {
	records = slices.Clone(records)
	slices.SortFunc(records, func(a, b segmentRecord) int { return cmp.Compare(a.FirstSeq, b.FirstSeq) })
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

// memoryRun is an in-memory leafRun.
type memoryRun struct {
	leaves []merkle.Hash
	done   bool
}

func (m *memoryRun) rewind() { m.done = false }

func (m *memoryRun) nextBucket() ([]merkle.Hash, error) {
	if m.done {
		return nil, nil
	}
	m.done = true
	return m.leaves, nil
}
