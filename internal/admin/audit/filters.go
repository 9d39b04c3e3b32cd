package audit

import (
	"bytes"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// A filter record is checked like a segment entry: a forest computes the key filter of its range
// together with the root.

// parseFilterRecord returns the claim of a filter record, and reports whether r is one.
func parseFilterRecord(r *tlog.Record) (segmentRecord, bool) {
	f, ok := stateproof.ParseFilterRecord(r)
	if !ok {
		return segmentRecord{}, false
	}
	return segmentRecord{seq: r.Seq, Descriptor: f.Segment, filter: new(f.Root)}, true
}

// scanFilterRecords calls visit for each filter record in t.
func scanFilterRecords(t *sstable.Table, visit func(segmentRecord)) error {
	prefix := []byte(stateproof.FilterPrefix)
	if bytes.Compare(t.Info().MaxKey, prefix) < 0 {
		return nil
	}
	_, first, _, err := t.Find(prefix, ^uint64(0))
	if err != nil {
		return err
	}
	it := t.ByOrdinal(sstable.ScanOptions{From: first, KeysOnly: true, NoFill: true, Reuse: true})
	for it.Next() && bytes.HasPrefix(it.Entry().Key, prefix) {
		if r, ok := parseFilterRecord(&it.Entry().Record); ok {
			visit(r)
		}
	}
	return it.Err()
}

// computeFilters makes f compute the key filters of the selected segments. It must be called before
// any entry is added.
func (f *forest) computeFilters(selected map[span]bool) {
	for _, l := range f.levels {
		for i := range l.trees {
			if t := &l.trees[i]; selected[t.span] {
				t.filter, f.hasFilters = make([]stateproof.Block, stateproof.FilterBlocks(t.last-t.first+1)), true
			}
		}
	}
}

// completeFilters returns the roots of the key filters that have received all their entries.
func (f *forest) completeFilters() map[span]merkle.Hash {
	out := make(map[span]merkle.Hash)
	for _, l := range f.levels {
		for i := range l.trees {
			if t := &l.trees[i]; t.filter != nil && t.isComplete() {
				var frontier tlog.Frontier
				for j := range t.filter {
					frontier.AppendSubtree(0, merkle.LeafHash(t.filter[j][:]))
				}
				out[t.span] = frontier.Root()
			}
		}
	}
	return out
}

// A filterKey is a key that is to be added to a block.
type filterKey struct {
	block  *stateproof.Block
	digest stateproof.KeyDigest
}

// addKey adds an entry's key to the batch, for each of f's filters that covers the entry.
func (s *leafBatch) addKey(f *forest, x *sortKey) {
	if !f.hasFilters || x.op == tlog.OpSegment {
		return
	}
	digest := stateproof.DigestOf(x.key)
	for _, l := range f.levels {
		if i := l.findTree(x.seq); i >= 0 && l.trees[i].filter != nil {
			blocks := l.trees[i].filter
			s.keys = append(s.keys, filterKey{&blocks[digest.BlockIndex(uint64(len(blocks)))], digest})
		}
	}
}

// checkFilter compares a filter record with the root and the filter root of its entries. A record
// with another segment root proves nothing, and is ignored.
func (r *Report) checkFilter(record *segmentRecord, root, filter merkle.Hash, file string) {
	if record.Root != root {
		return
	}
	r.Filters++
	if *record.filter != filter {
		r.add(Finding{Kind: KindSegment, Segment: record.ID(), File: file, Seq: new(record.seq), Problem: fmt.Sprintf(
			"its key filter has root %s, but the ledger records a different root: absence and "+
				"latest-version proofs from this segment may be false", filter)})
	}
}
