package memtable

import (
	"cmp"
	"hash/maphash"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	// versionBytes and keyBytes are what an entry and a new key cost beside their bytes: the structs, and the key's share of the
	// tree's nodes, which are two thirds full, and of the hash table.
	versionBytes = 128
	keyBytes     = 80
	// AliasBytes is the size from which a value may be retained instead of copied.
	AliasBytes = 16 << 10
)

// Table holds the entries of a contiguous seq range. See the package comment for who may call what.
type Table struct {
	first    uint64
	seed     maphash.Seed // clients choose the keys, and must not choose their places
	versions slab[version]
	order    keyOrder
	index    keyIndex
	data     arena
	names    names

	published atomic.Uint32 // versions that readers may look at
	bytes     atomic.Int64  // keys, values and overhead
	client    atomic.Int64  // puts and deletes
	oldestSeq atomic.Uint64 // seq of the oldest put or delete
	oldest    atomic.Int64  // time of the oldest put or delete, microseconds

	records []uint32   // numbers of the ledger's own entries; the writer's, and free to read once no more come
	fresh   []freshKey // keys that have no place in order yet; the writer's
	hasher  hasher     // the writer's
	linker  linker     // the writer's
}

// version is an entry. Its number is its seq less the table's first.
type version struct {
	time                   int64
	key                    uint32 // number of its key
	older                  Ref    // the version of the key before this one
	jump                   Ref    // one further back, see jumpOf
	depth                  uint32 // how many versions are before this one
	value                  place
	valueSize              uint32
	contentType, principal uint32 // in names
	op                     tlog.Op
	valueHash, leaf        merkle.Hash
}

// Options of New. Zero fields mean the default named beside them.
type Options struct {
	Keys    int // about how many keys are expected; default few
	LinkRun int // how many new keys are put in order at a time, beside the writer, in a long batch; default 16,384
}

// New returns an empty table whose first entry will have the seq first.
func New(first uint64, o Options) *Table {
	t := &Table{first: first, seed: maphash.MakeSeed(), linker: linker{run: cmp.Or(o.LinkRun, linkRun)}}
	t.order.init()
	t.index.init(o.Keys)
	t.names.init()
	return t
}

// First is the seq of the first entry, whether it has come or not.
func (t *Table) First() uint64 { return t.first }

// Keys is how many keys clients have written. For the writer.
func (t *Table) Keys() int { return t.index.keys }

// Bytes is about how much memory the entries take. The entries' segment takes no more than that.
func (t *Table) Bytes() int64 { return t.bytes.Load() }

// Oldest is the seq of the oldest put or delete, and its time in microseconds since the epoch; false when there is none.
func (t *Table) Oldest() (seq uint64, micros int64, ok bool) {
	if t.client.Load() == 0 { // it is counted after oldest is set
		return 0, 0, false
	}
	return t.oldestSeq.Load(), t.oldest.Load(), true
}

// Add appends an entry; its seq must be the one behind the last entry's. The table keeps value itself where retain is set, which
// says that this costs no more memory than its size, and copies everything else. Hashes in the record are not used.
func (t *Table) Add(r *tlog.Record, value []byte, retain bool) {
	number, v := t.versions.add()
	v.op, v.time, v.valueSize = r.Op, r.Time, uint32(len(value))
	v.contentType, v.principal = t.names.number(r.ContentType), t.names.number(r.Principal)
	if retain && len(value) >= AliasBytes {
		v.value = t.data.alias(value)
	} else {
		v.value = t.data.put(value)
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
	t.hasher.offer(t)
	t.linker.offer(t)
}

// addToKey makes a put or delete the newest version of its key. It returns what the key costs if it is new.
func (t *Table) addToKey(r *tlog.Record, number uint32, v *version) (size int64) {
	hash := maphash.Bytes(t.seed, r.Key)
	k, known := t.index.find(&t.order, &t.data, hash, r.Key)
	if !known {
		k = t.order.newKey(r.Key, &t.data)
		size = int64(len(r.Key)) + keyBytes
	}
	v.key = k
	t.linkVersion(Ref(number+1), v, k)
	if !known {
		t.fresh = append(t.fresh, freshKeyOf(r.Key, k))
		t.index.add(hash, k)
	}
	if t.client.Load() == 0 {
		t.oldestSeq.Store(r.Seq)
		t.oldest.Store(r.Time)
	}
	t.client.Add(1)
	return size
}

// FinishHashes returns when the hashes of all entries added so far are there. New keys get their places in order meanwhile.
func (t *Table) FinishHashes() {
	t.linker.finish(t)
	t.hasher.finish(t)
}

// Publish lets readers look at all that was added. FinishHashes comes before it.
func (t *Table) Publish() {
	t.linker.wait()
	t.published.Store(t.versions.n)
}

// SkipHashes leaves all hashes zero, for a benchmark of what they cost.
func (t *Table) SkipHashes() { t.hasher.skip = true }

// linkVersion makes a version the newest of its key.
func (t *Table) linkVersion(r Ref, v *version, key uint32) {
	newest := &t.order.keys.at(key).newest
	if v.older = Ref(newest.Load()); v.older != 0 {
		v.depth = t.version(v.older).depth + 1
		v.jump = t.jumpOf(v.older)
	}
	newest.Store(uint32(r))
}

// jumpOf returns the second link of the version after parent, such that from any version, any older one is reached over
// a number of links that is logarithmic in their distance: two jumps of equal length become one of twice that length
// (Myers, "An applicative random-access stack", 1983).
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
