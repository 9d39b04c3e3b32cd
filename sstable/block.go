package sstable

import (
	"bytes"
	"encoding/binary"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
)

// An uncompressed data block consists of a header, fixed-width columns, keys and values. It is
// searched without further decoding: fixed widths make every field of every entry accessible with
// one load.
//
//	count uvarint · group shift u8 · key length uvarint · value length uvarint
//	· base seq uvarint · base time varint · widths u8: seq, time, kind, key end, value end
//	· strings uvarint, per string: length u8, bytes
//	· kinds uvarint, per kind: op and flags u8, content type uvarint, principal uvarint
//	  (string references: 0 for none, otherwise 1 + position)
//	· per group: prefix length uvarint, prefix
//	columns, count × width each: seq - segment's first - base · time - base · kind
//	· key end · value end
//	keys, each without its group's prefix · values
//
// A group is 1 << shift consecutive entries, and its prefix is the common prefix of their keys.
// Groups resemble the restart points of other formats, except that decoding a key never requires
// another entry.
//
// If all keys have the same length, key length holds it and the key end column is omitted;
// otherwise key length is 0. If all values have the same length, value length holds that length
// plus 1 and the value end column is omitted; otherwise it is 0. Ends are relative to the first key
// or value. A column whose value is the same for all entries has width 0.
const (
	opMask    = 0x03
	flagLarge = 0x80 // the value is replaced by: offset uvarint, stored length uvarint, size uvarint, SHA-256

	maxBlockEntries = 1024
	maxBlockKinds   = 256
	maxGroupShift   = 10
)

// A kind holds the attributes that many entries of a block share.
type kind struct {
	flags                  byte
	contentType, principal string
}

// A keyGroup holds a group's prefix and the offset of its first key suffix in keys.
type keyGroup struct {
	prefix    []byte
	suffixes  uint32
	suffixLen uint32 // length of each suffix, if all keys in the block have the same length
}

// A column is an array of little-endian unsigned integers of width bytes each.
type column struct {
	at    uint32 // offset in the block's data
	width uint32
	mask  uint64
}

// dataBlock is a decoded data block. It is immutable.
type dataBlock struct {
	data     []byte // backing memory for the other slices
	count    int
	shift    uint8
	keyLen   int // length of every key, or 0 to use keyEnds
	valueLen int // length of every value, or -1 to use valueEnds
	baseSeq  uint64
	baseTime int64

	repeatsKey bool // a key has several entries in the block

	seqs, times, kindOf, keyEnds, valueEnds column

	keys   []byte
	values []byte
	groups []keyGroup
	kinds  []kind

	oneGroup [1]keyGroup // inline storage for the common case of one group and one kind
	oneKind  [1]kind
}

func (b *dataBlock) columnAt(c *column, i int) uint64 {
	at := int(c.at) + i*int(c.width)
	if at+8 <= len(b.data) {
		return binary.LittleEndian.Uint64(b.data[at:]) & c.mask
	}
	var word [8]byte
	copy(word[:], b.data[at:])
	return binary.LittleEndian.Uint64(word[:]) & c.mask
}

func (b *dataBlock) seq(i int) uint64 { return b.baseSeq + b.columnAt(&b.seqs, i) }

func (b *dataBlock) time(i int) int64 { return b.baseTime + int64(b.columnAt(&b.times, i)) }

func (b *dataBlock) kindAt(i int) *kind { return &b.kinds[b.columnAt(&b.kindOf, i)] }

func (b *dataBlock) op(i int) tlog.Op { return tlog.Op(b.kindAt(i).flags & opMask) }

func (b *dataBlock) isLarge(i int) bool { return b.kindAt(i).flags&flagLarge != 0 }

// key returns the prefix and suffix of entry i's key.
func (b *dataBlock) key(i int) (prefix, suffix []byte) {
	g := &b.groups[i>>b.shift]
	if b.keyLen > 0 {
		at := int(g.suffixes) + (i&(1<<b.shift-1))*int(g.suffixLen)
		return g.prefix, b.keys[at : at+int(g.suffixLen)]
	}
	at := 0
	if i > 0 {
		at = int(b.columnAt(&b.keyEnds, i-1))
	}
	return g.prefix, b.keys[at:b.columnAt(&b.keyEnds, i)]
}

// appendKey appends entry i's key to dst.
func (b *dataBlock) appendKey(dst []byte, i int) []byte {
	prefix, suffix := b.key(i)
	return append(append(dst, prefix...), suffix...)
}

// compareKey compares entry i's key with key.
func (b *dataBlock) compareKey(i int, key []byte) int {
	prefix, suffix := b.key(i)
	n := min(len(prefix), len(key))
	if c := bytes.Compare(prefix, key[:n]); c != 0 {
		return c
	}
	return bytes.Compare(suffix, key[n:])
}

// compare compares entry i with (key, seq), by ascending key and descending seq.
func (b *dataBlock) compare(i int, key []byte, seq uint64) int {
	if c := b.compareKey(i, key); c != 0 {
		return c
	}
	if got := b.seq(i); got != seq {
		if got > seq {
			return -1
		}
		return 1
	}
	return 0
}

// compareKeys compares the keys of entries i and j.
func (b *dataBlock) compareKeys(i, j int) int {
	p, s := b.key(i)
	q, u := b.key(j)
	if len(p) == len(q) && i>>b.shift == j>>b.shift {
		return bytes.Compare(s, u)
	}
	if len(p) > len(q) {
		return -b.compareKeys(j, i)
	}
	n := len(p) // p is the shorter prefix
	if c := bytes.Compare(p, q[:n]); c != 0 {
		return c
	}
	m := min(len(s), len(q)-n)
	if c := bytes.Compare(s[:m], q[n:]); c != 0 {
		return c
	}
	return bytes.Compare(s[m:], u)
}

// search returns the position of the first entry at or after (key, seq) in segment order.
func (b *dataBlock) search(key []byte, seq uint64) int {
	lo, hi := 0, b.count
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		if b.compare(mid, key, seq) < 0 {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo
}

// storedValue returns entry i's inline value, or the encoded reference to its large value.
func (b *dataBlock) storedValue(i int) []byte {
	if b.valueLen >= 0 {
		at, end := i*b.valueLen, (i+1)*b.valueLen
		return b.values[at:end:end]
	}
	at := uint64(0)
	if i > 0 {
		at = b.columnAt(&b.valueEnds, i-1)
	}
	end := b.columnAt(&b.valueEnds, i)
	return b.values[at:end:end]
}

// valueSize returns the length of entry i's value, whether inline or large.
func (b *dataBlock) valueSize(i int) uint64 {
	if b.isLarge(i) {
		v, _ := parseLarge(b.storedValue(i))
		return v.size
	}
	return uint64(len(b.storedValue(i)))
}

// largeRef returns the reference to entry i's large value, which decode has already validated.
func (b *dataBlock) largeRef(i int) largeValue {
	v, _ := parseLarge(b.storedValue(i))
	return v
}

// memoryBytes returns the block's weight in the cache.
func (b *dataBlock) memoryBytes() int {
	return cap(b.data) + 32*cap(b.groups) + 64*cap(b.kinds) + 400
}

// A largeValue is the location, size and hash of a value that is stored in separate blocks.
type largeValue struct {
	at   segfile.Handle
	size uint64
	hash merkle.Hash
}

// largeValueBytes is the maximum encoded size of a largeValue.
const largeValueBytes = 3*binary.MaxVarintLen64 + merkle.HashSize

func (v *largeValue) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, v.at.Offset)
	dst = binary.AppendUvarint(dst, v.at.Length)
	dst = binary.AppendUvarint(dst, v.size)
	return append(dst, v.hash[:]...)
}

// parseLarge decodes a largeValue and reports whether b is valid.
func parseLarge(b []byte) (v largeValue, ok bool) {
	r := wire.NewDecoder(b)
	v.at = segfile.Handle{Offset: r.Uvarint(), Length: r.Uvarint()}
	v.size = r.Uvarint()
	r.Copy(v.hash[:])
	return v, r.Done() && v.size <= MaxValueBytes
}
