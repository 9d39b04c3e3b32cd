package memtable

import (
	"hash/maphash"
	"iter"
	"sort"

	"github.com/scribe-ledger/scribe/internal/base/tally"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A Ref refers to an entry of a table and is valid for the table's lifetime. Zero means none.
type Ref uint32

func (t *Table) version(r Ref) *version { return t.versions.at(uint32(r) - 1) }

// NewTally returns the tally of the entries that one read visits.
func (t *Table) NewTally() tally.Tally { return tally.New(t.visits) }

// countVisits counts the entries of a read that takes a single step.
func (t *Table) countVisits(n int) {
	visits := t.NewTally()
	visits.Add(n)
}

// Find returns the newest version of key with seq <= maxSeq, including tombstones, or zero. The
// writer can also find unpublished versions.
func (t *Table) Find(key []byte, maxSeq uint64) Ref {
	k, known := t.index.findKey(&t.order, &t.data, maphash.Bytes(t.seed, key), key)
	if !known {
		return 0
	}
	t.countVisits(1)
	return t.asOf(Ref(t.order.keys.at(k).newest.Load()), maxSeq)
}

// asOf returns the newest version with seq <= maxSeq among r and its predecessors, or zero.
func (t *Table) asOf(r Ref, maxSeq uint64) Ref {
	if maxSeq < t.first {
		return 0
	}
	last := maxSeq - t.first // number of the last visible version
	for r != 0 && uint64(r-1) > last {
		v := t.version(r)
		if v.jump != 0 && uint64(v.jump-1) > last {
			r = v.jump
		} else {
			r = v.older
		}
	}
	return r
}

// Older returns the previous version of r's key in this table, or zero.
func (t *Table) Older(r Ref) Ref {
	t.countVisits(1)
	return t.version(r).older
}

// At returns the published entry with this seq, or zero if the table does not contain it.
func (t *Table) At(seq uint64) Ref { return t.ScanAt(seq, new(t.NewTally())) }

// ScanAt is At for a loop, which counts its entries in a tally of its own.
func (t *Table) ScanAt(seq uint64, visits *tally.Tally) Ref {
	if seq < t.first || seq-t.first >= uint64(t.published.Load()) {
		return 0
	}
	visits.Add(1)
	return Ref(seq-t.first) + 1
}

// Writes iterates over the seqs and keys of the puts and deletes with from <= seq < end, which must
// be in the table. The writer can include unpublished entries.
func (t *Table) Writes(from, end uint64) iter.Seq2[uint64, []byte] {
	return func(yield func(uint64, []byte) bool) {
		visits := t.NewTally()
		for seq := from; seq < end; seq++ {
			visits.Add(1)
			v := t.versions.at(uint32(seq - t.first))
			if v.op != tlog.OpSegment && !yield(seq, t.order.keyBytesOf(v.key, &t.data)) {
				return
			}
		}
	}
}

// Seq returns an entry's seq.
func (t *Table) Seq(r Ref) uint64 { return t.first + uint64(r-1) }

// Op returns an entry's operation.
func (t *Table) Op(r Ref) tlog.Op { return t.version(r).op }

// ContentType returns the content type of an entry.
func (t *Table) ContentType(r Ref) string { return t.names.name(t.version(r).contentType) }

// Value returns an entry's value.
func (t *Table) Value(r Ref) []byte {
	v := t.version(r)
	return t.data.get(v.value, v.valueSize)
}

// Key returns an entry's key.
func (t *Table) Key(r Ref) []byte { return t.order.keyBytesOf(t.version(r).key, &t.data) }

// Load fills rec with an entry's record, and returns its value and its leaf hash. Hashes are zero
// until FinishHashes.
func (t *Table) Load(r Ref, rec *tlog.Record) (value []byte, leaf merkle.Hash) {
	v := t.version(r)
	rec.Op, rec.Seq, rec.Time = v.op, t.Seq(r), v.time
	rec.Key = t.order.keyBytesOf(v.key, &t.data)
	rec.ContentType, rec.Principal = t.names.name(v.contentType), t.names.name(v.principal)
	rec.ValueSize, rec.ValueHash = uint64(v.valueSize), v.valueHash
	return t.data.get(v.value, v.valueSize), v.leaf
}

// Leaf returns the leaf hash of entry seq, which must be in the table.
func (t *Table) Leaf(seq uint64) merkle.Hash { return t.versions.at(uint32(seq - t.first)).leaf }

// Leaves copies the leaf hashes of the published entries starting at seq into dst, and returns the
// number copied.
func (t *Table) Leaves(seq uint64, dst []merkle.Hash) int {
	end := uint64(t.published.Load())
	if seq < t.first || seq-t.first >= end {
		return 0
	}
	from := seq - t.first
	n := int(min(uint64(len(dst)), end-from))
	for i := range n {
		dst[i] = t.versions.at(uint32(from) + uint32(i)).leaf
	}
	return n
}

// CountUntil returns the number of published entries with a timestamp at or before micros.
// Timestamps never decrease.
func (t *Table) CountUntil(micros int64) uint64 {
	return uint64(sort.Search(int(t.published.Load()), func(i int) bool { return t.versions.at(uint32(i)).time > micros }))
}

// SegmentOrder iterates over all entries in segment order: segment records by seq, then the other
// entries by key, newest version first. The table must no longer be written to.
func (t *Table) SegmentOrder() iter.Seq[Ref] {
	return func(yield func(Ref) bool) {
		for _, number := range t.records {
			if !yield(Ref(number + 1)) {
				return
			}
		}
		for leaf := t.order.firstLeaf(); leaf != nil; leaf = leaf.next.Load() {
			var newest [nodeSlots]Ref // loaded together, so that the cache misses overlap
			order := leaf.order.Load()
			for i := range countOf(order) {
				newest[i] = Ref(t.order.keys.at(leaf.key[slotOf(order, i)]).newest.Load())
			}
			for _, r := range newest {
				for ; r != 0; r = t.version(r).older {
					if !yield(r) {
						return
					}
				}
			}
		}
	}
}
