package audit

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// A recordFeed is a Feed that can omit values whatever the audit's options are.
type recordFeed interface {
	// Records is like Feed.Entries with Options.NoValues.
	Records(ctx context.Context, from, to uint64) iter.Seq2[*sstable.Entry, error]
}

// A catalogLoader reads audited entries again, and verifies them against the audited checkpoint.
type catalogLoader struct {
	*catalog
	source   Source // a Feed or a Copy
	to       tlog.Checkpoint
	noValues bool
	leaf     leafHasher
}

// load adds the missing entries in [from, end). If the source has changed, the error is a *Finding.
func (l *catalogLoader) load(ctx context.Context, from, end uint64) (err error) {
	for at, ok := l.firstMissing(from, end); ok && err == nil; at, ok = l.firstMissing(at.first, end) {
		if feed, ok := l.source.(Feed); ok {
			err = l.loadFromFeed(ctx, feed, at)
		} else {
			err = l.loadFromCopy(ctx, l.source.(Copy), at)
		}
	}
	return err
}

// loadFromFeed adds as many of the first entries of at as it can sort in memory.
func (l *catalogLoader) loadFromFeed(ctx context.Context, feed Feed, at span) error {
	const entryBytes = 256 // in memory, without the key and the principal
	read, hasValues := feed.Entries, !l.noValues
	if f, ok := feed.(recordFeed); ok {
		read, hasValues = f.Records, false
	}
	var entries []*sstable.Entry
	run, free := new(memoryRun), cmp.Or(l.memory, runBytes)
	for e, err := range read(ctx, at.first, at.last+1) {
		if err != nil {
			return err
		}
		if hasValues {
			e.ValueSize, e.ValueHash = uint64(len(e.Value)), sha256.Sum256(e.Value)
		}
		own := &sstable.Entry{Record: e.Record, Leaf: l.leaf.hashRecord(&e.Record)}
		own.Key, own.ContentType = slices.Clone(e.Key), ""
		entries, run.leaves = append(entries, own), append(run.leaves, own.Leaf)
		if free -= entryBytes + len(e.Key) + len(e.Principal); free <= 0 || uint64(len(entries)) > at.last-at.first {
			break
		}
	}
	if len(entries) == 0 {
		return fmt.Errorf("%s did not return entry %d", feed.Name(), at.first)
	}
	at.last = at.first + uint64(len(entries)) - 1
	slices.SortFunc(entries, compareEntries)
	return l.addTable(at, func(add func(sstable.Entry)) error {
		for _, e := range entries {
			add(*e)
		}
		return l.verify(ctx, at, run)
	})
}

// compareEntries compares distinct entries in segment order.
func compareEntries(a, b *sstable.Entry) int {
	if (&sortKey{a.Op, a.Seq, a.Key}).sortsBefore(&sortKey{b.Op, b.Seq, b.Key}) {
		return -1
	}
	return 1
}

// loadFromCopy adds the first entries of at, up to the end of their segment.
func (l *catalogLoader) loadFromCopy(ctx context.Context, c Copy, at span) (err error) {
	segments := c.Segments()
	g := segments[slices.IndexFunc(segments, func(g Segment) bool { return g.Last >= at.first })]
	at.last = min(at.last, g.Last)
	t, file, err := openTable(ctx, c, g)
	if err != nil {
		return err
	}
	leaves := &seqSorter{newScratch: l.newScratch}
	defer func() { err = errors.Join(err, leaves.close(), file.Close()) }()
	if err := leaves.startSegment(at.first, at.last-at.first+1); err != nil {
		return err
	}
	return l.addTable(at, func(add func(sstable.Entry)) error {
		it := t.ByOrdinal(sstable.ScanOptions{NoFill: true, Reuse: true, LeaveLarge: true})
		for ctx.Err() == nil && it.Next() {
			if e := *it.Entry(); at.contains(span{e.Seq, e.Seq}) {
				e.Sum()
				e.Leaf = l.leaf.hashRecord(&e.Record)
				if err := leaves.addLeaf(e.Seq, &e.Leaf); err != nil {
					return err
				}
				add(e)
			}
		}
		if err := cmp.Or(ctx.Err(), it.Err()); err != nil {
			return err
		}
		return l.verify(ctx, at, leaves)
	})
}

// verify returns a *Finding unless run has the signed leaves of at.
func (l *catalogLoader) verify(ctx context.Context, at span, run leafRun) error {
	p, isSigned := treeCursor{tree: l.source, to: l.to}, false
	err := p.jumpTo(ctx, at.first)
	if err == nil {
		isSigned, err = p.appendRun(run)
	}
	if isSigned {
		isSigned, err = p.verifyFrontier(ctx, &p.frontier)
	}
	switch {
	case isUnproven(err):
		return new(badProofFinding(l.source))
	case err != nil || isSigned:
		return err
	}
	return &Finding{Kind: KindEntry, File: l.source.Name(), Seq: &at.first, Last: &at.last,
		Problem: "when these entries were re-read to check extracts, at least one was not what the log has signed; " +
			"audit all entries to identify it"}
}
