package sstable

import (
	"math"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// extractShare limits the size of an extract. A data block gets an extract only if its live puts
// make up at most 1/extractShare of its entries.
const extractShare = 8

// An extract is a head block in memory, with the puts of one data block that are live at a seq.
//
// Stored head blocks serve only scans as of a segment's end. A scan of an earlier state, or of a
// segment without summaries, can need a data block for each key. Such a scan caches the extract in
// place of the block, so that the history around those keys does not displace other data.
type extract struct {
	heads      dataBlock
	from, to   uint64 // the extract is the same as of every seq in [from, to)
	hasDeletes bool   // in the data block
}

// extractKey returns the cache key of a data block's extract. It uses an offset inside the data
// block, which cannot collide with another block's key.
func (t *Table) extractKey(at blockRef) cacheKey { return cacheKey{t.number, at.handle().Offset + 1} }

// cachedExtract returns a data block's extract as of a seq from the cache, or nil. Most blocks have
// no extract, so its absence does not count as a cache miss.
func (t *Table) cachedExtract(at blockRef, asOf uint64) *extract {
	if key := t.extractKey(at); t.cache.contains(key) {
		if c, _ := t.cache.get(key); c.extract != nil && c.extract.from <= asOf && asOf < c.extract.to {
			return c.extract
		}
	}
	return nil
}

// An extractor builds extracts. Its fields are buffers.
type extractor struct {
	positions []int
	heads     headBuilder
}

// extract returns the extract of b as of a seq, or nil if b has no live puts at that seq, or too
// many.
func (x *extractor) extract(t *Table, b *dataBlock, sep separator, asOf uint64) (*extract, error) {
	x.positions = x.positions[:0]
	hasDeletes := false
	for i := range b.count {
		if b.op(i) != tlog.OpPut {
			hasDeletes = true
		} else if b.isNewestAsOf(i, sep, asOf) {
			x.positions = append(x.positions, i)
			if len(x.positions) > b.count/extractShare {
				return nil, nil
			}
		}
	}
	if len(x.positions) == 0 {
		return nil, nil
	}
	x.heads.firstSeq = t.props.FirstSeq
	for _, i := range x.positions {
		x.heads.addHead(b, i, new(b.computeLeaf(i)))
	}
	e := &extract{hasDeletes: hasDeletes}
	e.from, e.to = b.unchangedAround(sep, asOf)
	return e, e.heads.decode(x.heads.finish(make([]byte, 0, x.heads.weight+32)), t.props.FirstSeq, t.props.LastSeq)
}

// unchangedAround returns the seqs [from, to) around asOf at which the same entries of b are the
// newest versions of their keys. sep is the block's separator.
func (b *dataBlock) unchangedAround(sep separator, asOf uint64) (from, to uint64) {
	to = math.MaxUint64
	narrow := func(change uint64) {
		if change <= asOf {
			from = max(from, change)
		} else {
			to = min(to, change)
		}
	}
	if next, ok := b.supersededAt(0, sep); ok {
		narrow(next)
	}
	for i := range b.count {
		narrow(b.seq(i))
	}
	return from, to
}

// isNewestAsOf reports whether entry i is the newest version of its key at a seq. sep is the
// block's separator.
func (b *dataBlock) isNewestAsOf(i int, sep separator, asOf uint64) bool {
	if b.seq(i) > asOf {
		return false
	}
	next, ok := b.supersededAt(i, sep)
	return !ok || next > asOf
}

// computeLeaf hashes entry i. The result is wrong for an abridged table.
func (b *dataBlock) computeLeaf(i int) merkle.Hash {
	var key [128]byte
	k := b.kindAt(i)
	r := tlog.Record{Op: b.op(i), Seq: b.seq(i), Time: b.time(i), Key: b.appendKey(key[:0], i),
		ContentType: k.contentType, Principal: k.principal, ValueSize: b.valueSize(i), ValueHash: b.valueHash(i)}
	return r.LeafHash()
}
