package memtable

import (
	"cmp"
	"hash/maphash"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	// versionBytes and keyBytes are the memory overhead of an entry and of a new key: the structs,
	// and the key's share of the hash table and of the tree nodes, which are two-thirds full.
	versionBytes = 128
	keyBytes     = 80
	// EntryBytes is the overhead of an entry with a new key.
	EntryBytes = versionBytes + keyBytes
	// AliasBytes is the minimum size of a value that may be retained instead of copied.
	AliasBytes = 16 << 10
)

// A Table holds the entries of a contiguous seq range. See the package comment for its concurrency
// rules.
type Table struct {
	first    uint64
	seed     maphash.Seed // prevents clients from choosing colliding keys
	versions slab[version]
	order    keyOrder
	index    keyIndex
	data     arena
	names    names
	visits   *atomic.Uint64 // see Options.Visits

	published atomic.Uint32 // number of versions visible to readers
	bytes     atomic.Int64  // keys, values and overhead
	client    atomic.Int64  // number of puts and deletes
	oldestSeq atomic.Uint64 // seq of the oldest put or delete
	oldest    atomic.Int64  // time of the oldest put or delete, microseconds
	writesEnd atomic.Uint64 // seq after the newest published put or delete
	trees     atomic.Pointer[[]*Tree]
	subjects  subjectIndex

	addedEnd uint64     // like writesEnd, including unpublished entries; writer only
	records  []uint32   // numbers of the segment records; writer only until the table is sealed
	fresh    []freshKey // keys not yet in the tree; writer only
	hasher   hasher     // writer only
	linker   linker     // writer only
}

// A version is an entry. Its number is its seq minus the table's first seq.
type version struct {
	time                   int64
	key                    uint32 // number of its key
	older                  Ref    // previous version of the key
	jump                   Ref    // skip link to an earlier version; see jumpOf
	depth                  uint32 // number of earlier versions
	value                  location
	valueSize              uint32
	contentType, principal uint32 // indexes into names
	op                     tlog.Op
	batch                  batchMark
	valueHash, leaf        merkle.Hash
}

// Options configures New. A zero field selects its default.
type Options struct {
	Keys    int // expected number of keys; default small
	LinkRun int // new keys per background tree insertion in a large batch; default 16,384
	// Visits, if set, counts the entries that readers visit. Every method that gives a reader a Ref adds
	// to it, except SegmentOrder, which serves the flush.
	Visits *atomic.Uint64
}

// New returns an empty table whose first entry will have the seq first.
func New(first uint64, o Options) *Table {
	t := &Table{first: first, seed: maphash.MakeSeed(), visits: o.Visits, linker: linker{run: cmp.Or(o.LinkRun, linkRun)}}
	t.order.init()
	t.index.init(o.Keys)
	t.names.init()
	return t
}

// First returns the seq of the first entry, even if the table is empty.
func (t *Table) First() uint64 { return t.first }

// Keys returns the number of distinct client keys. Only the writer may call it.
func (t *Table) Keys() int { return t.index.keys }

// Bytes returns the approximate memory used by the entries, which is an upper bound on the size of
// their segment.
func (t *Table) Bytes() int64 { return t.bytes.Load() }

// AddBytes increases Bytes by n. The owner uses it to account for other data that it keeps and
// flushes together with the table.
func (t *Table) AddBytes(n int64) { t.bytes.Add(n) }

// Oldest returns the seq of the oldest put or delete and its timestamp in microseconds since the
// epoch. It returns false if the table has no put or delete.
func (t *Table) Oldest() (seq uint64, micros int64, ok bool) {
	if t.client.Load() == 0 { // client is incremented after oldest is set
		return 0, 0, false
	}
	return t.oldestSeq.Load(), t.oldest.Load(), true
}

// WritesEnd returns the seq after the newest published put or delete, or 0 if there is none.
func (t *Table) WritesEnd() uint64 { return t.writesEnd.Load() }

// Add appends an entry, whose seq must follow the last entry's. If retain is set, the table may
// reference value instead of copying it. The caller should set retain only if such a reference pins
// little extra memory. Everything else is copied, and hashes in the record are ignored.
func (t *Table) Add(r *tlog.Record, value []byte, retain bool) {
	number, v := t.versions.add()
	v.op, v.time, v.valueSize = r.Op, r.Time, uint32(len(value))
	v.contentType, v.principal = t.names.internName(r.ContentType), t.names.internName(r.Principal)
	if retain && len(value) >= AliasBytes {
		v.value = t.data.addAlias(value)
	} else {
		v.value = t.data.copyIn(value)
	}
	size := int64(len(value)) + versionBytes + t.names.takeCost()
	if r.Op == tlog.OpSegment {
		v.key = t.order.newKey(r.Key, &t.data)
		t.records = append(t.records, number)
		size += int64(len(r.Key)) + keyBytes
	} else {
		size += t.addToKey(r, number, v)
	}
	t.bytes.Add(size)
	t.hasher.maybeDispatch(t)
	t.linker.maybeDispatch(t)
}

// addToKey makes a put or delete the newest version of its key. It returns the key's memory cost if
// the key is new.
func (t *Table) addToKey(r *tlog.Record, number uint32, v *version) (size int64) {
	hash := maphash.Bytes(t.seed, r.Key)
	k, known := t.index.findKey(&t.order, &t.data, hash, r.Key)
	if !known {
		k = t.order.newKey(r.Key, &t.data)
		size = int64(len(r.Key)) + keyBytes
	}
	v.key = k
	t.linkVersion(Ref(number+1), v, k)
	if !known {
		t.fresh = append(t.fresh, freshKeyOf(r.Key, k))
		t.index.addKey(hash, k)
	}
	if t.client.Load() == 0 {
		t.oldestSeq.Store(r.Seq)
		t.oldest.Store(r.Time)
	}
	t.client.Add(1)
	t.addedEnd = r.Seq + 1
	return size
}

// FinishHashes waits until all added entries are hashed. New keys are inserted into the tree
// concurrently.
func (t *Table) FinishHashes() {
	t.linker.finish(t)
	t.hasher.finish(t)
}

// Publish makes all added entries visible to readers. Call FinishHashes first.
func (t *Table) Publish() {
	t.linker.wait()
	t.published.Store(t.versions.n)
	t.writesEnd.Store(t.addedEnd)
}

// SkipHashes disables hashing, so that a benchmark can measure its cost.
func (t *Table) SkipHashes() { t.hasher.skip = true }

// linkVersion makes a version the newest of its key.
func (t *Table) linkVersion(r Ref, v *version, key uint32) {
	newest := &t.order.keys.at(key).newest
	v.older = Ref(newest.Load())
	if v.older != 0 {
		v.depth = t.version(v.older).depth + 1
		v.jump = t.jumpOf(v.older)
	}
	newest.Store(uint32(r))
}

// jumpOf returns the skip link for the version that follows parent. Two jumps of equal length
// combine into one of twice the length, so any older version is reachable in a logarithmic number
// of links (Myers, "An applicative random-access stack", 1983).
func (t *Table) jumpOf(parent Ref) Ref {
	p := t.version(parent)
	if p.jump != 0 {
		j := t.version(p.jump)
		if j.jump != 0 && p.depth-j.depth == j.depth-t.version(j.jump).depth {
			return j.jump
		}
	}
	return parent
}
