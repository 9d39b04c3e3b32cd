package memtable

import (
	"hash/maphash"
	"iter"
	"sort"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// Ref refers to an entry of one table; zero is none. It stays valid as long as the table.
type Ref uint32

func (t *Table) version(r Ref) *version { return t.versions.at(uint32(r) - 1) }

// Find returns the newest version of a key with seq <= maxSeq, tombstones included; zero when there is none. The writer finds
// versions that are not published yet.
func (t *Table) Find(key []byte, maxSeq uint64) Ref {
	k, known := t.index.find(&t.order, &t.data, maphash.Bytes(t.seed, key), key)
	if !known {
		return 0
	}
	return t.asOf(Ref(t.order.keys.at(k).newest.Load()), maxSeq)
}

// asOf returns the newest version with seq <= maxSeq among r and those before it; zero when there is none.
func (t *Table) asOf(r Ref, maxSeq uint64) Ref {
	if maxSeq < t.first {
		return 0
	}
	last := maxSeq - t.first // the number of the last version that may be seen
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

// Older returns the version of the same key before r; zero when there is none in this table.
func (t *Table) Older(r Ref) Ref { return t.version(r).older }

// At returns the published entry with a seq; zero when the table does not hold it.
func (t *Table) At(seq uint64) Ref {
	if seq < t.first || seq-t.first >= uint64(t.published.Load()) {
		return 0
	}
	return Ref(seq-t.first) + 1
}

// Seq is the seq of an entry.
func (t *Table) Seq(r Ref) uint64 { return t.first + uint64(r-1) }

// Op is what an entry does.
func (t *Table) Op(r Ref) tlog.Op { return t.version(r).op }

// Load fills rec with an entry's record, and returns its value and its leaf hash. Hashes are zero until FinishHashes.
func (t *Table) Load(r Ref, rec *tlog.Record) (value []byte, leaf merkle.Hash) {
	v := t.version(r)
	rec.Op, rec.Seq, rec.Time = v.op, t.Seq(r), v.time
	rec.Key = t.order.bytes(v.key, &t.data)
	rec.ContentType, rec.Principal = t.names.name(v.contentType), t.names.name(v.principal)
	rec.ValueSize, rec.ValueHash = uint64(v.valueSize), v.valueHash
	return t.data.get(v.value, v.valueSize), v.leaf
}

// Leaf is the leaf hash of the entry with a seq, which the table must hold.
func (t *Table) Leaf(seq uint64) merkle.Hash { return t.versions.at(uint32(seq - t.first)).leaf }

// Leaves copies the leaf hashes of the published entries from seq on into dst, and returns how many it had.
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

// CountUntil returns how many published entries have a time at or before micros. Times never decrease along seq.
func (t *Table) CountUntil(micros int64) uint64 {
	return uint64(sort.Search(int(t.published.Load()), func(i int) bool { return t.versions.at(uint32(i)).time > micros }))
}

// SegmentOrder walks all entries in the order that a segment has them in: the ledger's own records by seq, then all others by
// key, within a key the newest first. It is for a table that no longer grows.
func (t *Table) SegmentOrder() iter.Seq[Ref] {
	return func(yield func(Ref) bool) {
		for _, number := range t.records {
			if !yield(Ref(number + 1)) {
				return
			}
		}
		at := t.order.start()
		for slot, ok := at.next(); ok; slot, ok = at.next() {
			for r := Ref(t.order.keys.at(at.leaf.key[slot]).newest.Load()); r != 0; r = t.version(r).older {
				if !yield(r) {
					return
				}
			}
		}
	}
}
