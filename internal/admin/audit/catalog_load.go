package audit

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// An entryRun holds consecutive entries of a Feed until they are verified and become a table.
type entryRun struct {
	memoryRun
	entries []*sstable.Entry
	size    int
}

// add appends an entry, and reports whether the run is full.
func (r *entryRun) add(c *catalog, e *sstable.Entry, leaf merkle.Hash) bool {
	const entryBytes = 256 // in memory, without the key, the principal and the value
	own := catalogEntry(e, leaf)
	r.entries, r.leaves = append(r.entries, own), append(r.leaves, leaf)
	r.size += entryBytes + len(e.Key) + len(e.Principal) + len(own.Value)
	return len(r.leaves) == bucketEntries || r.size >= c.thresholds.UnsortedBytes
}

// addRun adds the end of a verified run that c lacks. root is the ledger's root after the run.
func (c *catalog) addRun(r *entryRun, root merkle.Hash) error {
	first, last := r.entries[0].Seq, r.entries[len(r.entries)-1].Seq
	at, ok := c.firstMissing(first, last+1)
	if !ok || at.last != last {
		return nil
	}
	return c.addTableOf(r.entries[at.first-first:], root)
}

// addTableOf adds a table of entries that have consecutive seqs.
func (c *catalog) addTableOf(entries []*sstable.Entry, root merkle.Hash) error {
	at := span{entries[0].Seq, entries[len(entries)-1].Seq}
	return c.addTable(at, func(add func(*sstable.Entry)) (merkle.Hash, error) {
		for _, e := range slices.SortedFunc(slices.Values(entries), compareEntries) {
			add(e)
		}
		return root, nil
	})
}

// A catalogLoader reads audited entries again, and verifies them against the audited checkpoint.
type catalogLoader struct {
	*catalog
	source  Source // a Feed or a Copy
	to      tlog.Checkpoint
	leaf    leafHasher
	markers examinedMarkers
}

// load adds the missing entries in [from, end). If the source has changed, the error is a *Finding.
func (l *catalogLoader) load(ctx context.Context, from, end uint64) (err error) {
	for at, ok := l.firstMissing(from, end); ok && err == nil; at, ok = l.firstMissing(at.first, end) {
		if feed, ok := l.source.(Feed); ok {
			err = l.loadFromFeed(ctx, feed, at)
		} else {
			err = l.loadFromCopy(ctx, l.source.(Copy), at)
		}
		if err == nil {
			err = l.compact(ctx)
		}
	}
	return err
}

// loadFromFeed adds as many of the first entries of at as it can sort in memory.
func (l *catalogLoader) loadFromFeed(ctx context.Context, feed Feed, at span) error {
	run := new(entryRun)
	for e, err := range feed.Entries(ctx, at.first, min(at.last+1, at.first+bucketEntries)) {
		if err != nil {
			return err
		}
		if !l.noValues {
			e.ValueSize, e.ValueHash = uint64(len(e.Value)), sha256.Sum256(e.Value)
		}
		if run.add(l.catalog, e, l.leaf.hashRecord(&e.Record)) || uint64(len(run.leaves)) > at.last-at.first {
			break
		}
	}
	if len(run.leaves) == 0 {
		return fmt.Errorf("%s did not return entry %d", feed.Name(), at.first)
	}
	root, err := l.verify(ctx, span{at.first, at.first + uint64(len(run.leaves)) - 1}, run)
	if err != nil {
		return err
	}
	return l.addRun(run, root)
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
	leaves := &seqSorter{newScratch: l.newScratch, memory: l.thresholds.SpillEntries}
	defer func() { err = errors.Join(err, leaves.close(), file.Close()) }()
	if err := leaves.startSegment(at.first, at.last-at.first+1); err != nil {
		return err
	}
	return l.addTable(at, func(add func(*sstable.Entry)) (root merkle.Hash, _ error) {
		it := t.ByOrdinal(sstable.ScanOptions{NoFill: true, Reuse: true, LeaveLarge: true})
		for ctx.Err() == nil && it.Next() {
			if e := *it.Entry(); at.contains(span{e.Seq, e.Seq}) {
				e.Sum()
				e.Leaf = l.leaf.hashRecord(&e.Record)
				if err := leaves.addLeaf(e.Seq, &e.Leaf); err != nil {
					return root, err
				}
				whole, err := withValueForRules(t, &e)
				if err != nil {
					return root, err
				}
				add(catalogEntry(whole, e.Leaf))
			}
		}
		if err := cmp.Or(ctx.Err(), it.Err()); err != nil {
			return root, err
		}
		return l.verify(ctx, at, leaves)
	})
}

// verify returns the ledger's root after at, or a *Finding unless run has the signed leaves of at.
func (l *catalogLoader) verify(ctx context.Context, at span, run leafRun) (root merkle.Hash, _ error) {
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
		return root, new(badProofFinding(l.source))
	case err != nil || isSigned:
		return p.frontier.Root(), err
	}
	return root, &Finding{Kind: KindEntry, File: l.source.Name(), Seq: &at.first, Last: &at.last,
		Problem: "when these entries were read again, at least one was not what the log has signed; " +
			"audit all entries to identify it"}
}
