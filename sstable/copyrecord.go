package sstable

import (
	"encoding/binary"

	"github.com/scribe-ledger/scribe/internal/base/tally"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A copyRecord is an entry in a bucket of a copy, followed by the rest of the bucket. The encoding
// never outlives the process.
//
//	slot u16 (the seq's offset in the bucket) · op and flags u8 · content type length u8
//	· principal length u8 · key length u16 · stored value length u32 · time u64 · leaf hash
//	· content type · principal · key · stored value
type copyRecord []byte

const copyRecordHeader = 19 + merkle.HashSize

var le = binary.LittleEndian

// appendCopyRecord appends the record of entry i of b.
func appendCopyRecord(dst []byte, slot uint64, b *dataBlock, i int, leaf *merkle.Hash) []byte {
	k, stored := b.kindAt(i), b.storedValue(i)
	prefix, suffix := b.key(i)
	dst = le.AppendUint16(dst, uint16(slot))
	dst = append(dst, k.flags, byte(len(k.contentType)), byte(len(k.principal)))
	dst = le.AppendUint16(dst, uint16(len(prefix)+len(suffix)))
	dst = le.AppendUint32(dst, uint32(len(stored)))
	dst = le.AppendUint64(dst, uint64(b.time(i)))
	dst = append(append(append(dst, leaf[:]...), k.contentType...), k.principal...)
	return append(append(append(dst, prefix...), suffix...), stored...)
}

func (r copyRecord) slot() uint16  { return le.Uint16(r) }
func (r copyRecord) isLarge() bool { return r[2]&flagLarge != 0 }
func (r copyRecord) keyAt() int    { return copyRecordHeader + int(r[3]) + int(r[4]) }
func (r copyRecord) valueAt() int  { return r.keyAt() + int(le.Uint16(r[5:])) }
func (r copyRecord) size() int     { return r.valueAt() + int(le.Uint32(r[7:])) }

// storedValue returns the inline value, or the encoded reference to a large value.
func (r copyRecord) storedValue() []byte { return r[r.valueAt():r.size():r.size()] }

// fillFromRecord sets e to the entry in r, with its leaf hash and without a large value. e must be
// zero or an entry of t: its strings and batch are kept if they still apply. It counts the entry in
// visits.
func (t *Table) fillFromRecord(e *Entry, seq uint64, r copyRecord, visits *tally.Tally) (err error) {
	visits.Add(1)
	e.Op, e.Seq, e.Time = tlog.Op(r[2]&opMask), seq, int64(le.Uint64(r[11:]))
	e.Leaf, e.Key = merkle.Hash(r[19:]), r[r.keyAt():r.valueAt():r.valueAt()]
	names := r[copyRecordHeader:r.keyAt()]
	if contentType := names[:r[3]]; e.ContentType != string(contentType) {
		e.ContentType = string(contentType)
	}
	if principal := names[r[3]:]; e.Principal != string(principal) {
		e.Principal = string(principal)
	}
	if stored := r.storedValue(); r.isLarge() {
		large, _ := parseLarge(stored) // validated with its block
		e.Value, e.ValueSize, e.ValueHash = nil, large.size, large.hash
	} else {
		e.Value, e.ValueSize, e.ValueHash = stored, uint64(len(stored)), merkle.Hash{}
	}
	if !e.Batch.contains(seq) {
		e.Batch, err = t.findBatch(seq)
	}
	return err
}

// A loadedBucket is a bucket in memory, indexed by seq. It is immutable.
type loadedBucket struct {
	copy    *seqCopy
	first   uint64   // seq of slot 0
	offsets []uint32 // by slot: 1 + the offset of its record, or 0 if the copy omits the entry
	records []byte
}

func indexBucket(c *seqCopy, first uint64, records []byte) *loadedBucket {
	b := &loadedBucket{copy: c, first: first, offsets: make([]uint32, c.bucketSeqs), records: records}
	for at := 0; at < len(records); {
		r := copyRecord(records[at:])
		b.offsets[r.slot()] = uint32(at) + 1
		at += r.size()
	}
	return b
}

// covers reports whether seq has a slot in b, which may be nil.
func (b *loadedBucket) covers(seq uint64) bool {
	return b != nil && seq-b.first < uint64(len(b.offsets))
}

// find returns the record of a seq that b covers, or nil.
func (b *loadedBucket) find(seq uint64) copyRecord {
	if at := b.offsets[seq-b.first]; at > 0 {
		return b.records[at-1:]
	}
	return nil
}

func (b *loadedBucket) memoryBytes() uint64 { return uint64(cap(b.records) + 4*len(b.offsets)) }
