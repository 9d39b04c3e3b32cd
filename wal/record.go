package wal

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/raft"
)

// Record format, little-endian and 8-byte aligned:
//
//	 0        4    5    6     8                16                       16+length
//	+--------+----+----+-----+----------------+------------------------+-----+
//	| length |type|kind|  0  |    checksum    |        payload         | pad |
//	+--------+----+----+-----+----------------+------------------------+-----+
//
// length is the size of the payload, which is padded with zeros to a multiple of 8 bytes. checksum
// is the xxhash64 of the file ID, the record's offset, the previous record's checksum, bytes 0 to
// 7, the payload and the padding. A record is therefore valid only in its original file, at its
// original offset, and after its original predecessor. The first record chains to the checksum of
// the file header. Neither length nor checksum is ever zero.
//
//	entry       index u64, term u64, data            kind is the entry's kind
//	hard state  term u64, vote u64, commit u64
//	marker      start u64, first u64, last u64, self u64
//	note        through u64, last u64, self u64
//
// Markers and notes can also be verified on their own, so they can be trusted after corrupt bytes.
// self is the xxhash64 of the file header's checksum, the file ID, the offset, the type and the
// preceding payload.

type recordType uint8

const (
	typeEntry  recordType = 1 // a Raft entry
	typeHard   recordType = 2 // a hard state, which replaces the previous one
	typeMarker recordType = 3 // ends a batch: the records from start to here were written and synced together
	// follows a marker: the batch ending at through was durable when the note was written
	typeNote recordType = 4
)

const (
	align       = 8
	recordHead  = 16
	entryHead   = 16
	hardBytes   = 24
	markerBytes = 32
	noteBytes   = 24

	hardSize   = recordHead + hardBytes
	markerSize = recordHead + markerBytes
	noteSize   = recordHead + noteBytes
)

// MaxEntryBytes limits the Data of one entry, and MaxBatchBytes the size of one Append.
const (
	MaxEntryBytes = 256 << 20
	MaxBatchBytes = 1 << 30
)

func alignUp(n int64) int64 { return (n + align - 1) &^ (align - 1) }

func entrySize(data int) int64 { return recordHead + alignUp(entryHead+int64(data)) }

// BatchBytes returns the number of bytes that Append writes for entries and a hard state. Compare
// it with Log.Capacity.
func BatchBytes(entries []raft.Entry) int64 {
	n := int64(hardSize + markerSize + noteSize)
	for i := range entries {
		n += entrySize(len(entries[i].Data))
	}
	return n
}

// chainSum returns a record's checksum, given its header and the parts of its padded payload.
func chainSum(id uint64, off int64, prev uint64, recHead []byte, parts ...[]byte) uint64 {
	var head [32]byte
	binary.LittleEndian.PutUint64(head[0:], id)
	binary.LittleEndian.PutUint64(head[8:], uint64(off))
	binary.LittleEndian.PutUint64(head[16:], prev)
	copy(head[24:], recHead[:8])
	var d xxhash.Digest
	d.Reset()
	d.Write(head[:])
	for _, p := range parts {
		d.Write(p)
	}
	return nonZero(d.Sum64())
}

// selfSum returns the checksum that verifies a marker or note independently of earlier records.
func selfSum(origin, id uint64, off int64, t recordType, payload []byte) uint64 {
	var head [32]byte
	binary.LittleEndian.PutUint64(head[0:], origin)
	binary.LittleEndian.PutUint64(head[8:], id)
	binary.LittleEndian.PutUint64(head[16:], uint64(off))
	head[24] = byte(t)
	var d xxhash.Digest
	d.Reset()
	d.Write(head[:])
	d.Write(payload)
	return nonZero(d.Sum64())
}

func nonZero(sum uint64) uint64 {
	if sum == 0 {
		return 1
	}
	return sum
}

// An encoder appends records to buf, which will be written at offset base of file id. Large entry
// data is not copied into buf but referenced as an external chunk.
type encoder struct {
	id         uint64
	headerSum  uint64 // checksum of the file header
	base       int64
	prev       uint64 // checksum of the last record encoded
	buf        []byte
	chunks     []externalChunk
	chunkBytes int64 // total size of chunks
}

// An externalChunk is data to be written after the first at bytes of an encoder's buf.
type externalChunk struct {
	at   int
	data []byte
}

// minExternalBytes is the size at which a separate write is cheaper than a copy.
const minExternalBytes = 64 << 10

// offset returns the file offset of the next record.
func (e *encoder) offset() int64 { return e.base + int64(len(e.buf)) + e.chunkBytes }

func (e *encoder) beginRecord(t recordType, kind byte, length int) int {
	start := len(e.buf)
	e.buf = binary.LittleEndian.AppendUint32(e.buf, uint32(length))
	e.buf = append(e.buf, byte(t), kind, 0, 0)
	e.buf = append(e.buf, 0, 0, 0, 0, 0, 0, 0, 0)
	return start
}

func (e *encoder) appendUint64(v uint64) { e.buf = binary.LittleEndian.AppendUint64(e.buf, v) }

func (e *encoder) finishRecord(start int) {
	off := e.base + e.chunkBytes + int64(start)
	for (len(e.buf)-start)%align != 0 {
		e.buf = append(e.buf, 0)
	}
	rec := e.buf[start:]
	e.prev = chainSum(e.id, off, e.prev, rec[:recordHead], rec[recordHead:])
	binary.LittleEndian.PutUint64(rec[8:], e.prev)
}

func (e *encoder) appendEntry(ent *raft.Entry) {
	if len(ent.Data) >= minExternalBytes {
		e.appendLargeEntry(ent)
		return
	}
	start := e.beginRecord(typeEntry, byte(ent.Kind), entryHead+len(ent.Data))
	e.appendUint64(ent.Index)
	e.appendUint64(ent.Term)
	e.buf = append(e.buf, ent.Data...)
	e.finishRecord(start)
}

// appendLargeEntry encodes an entry without copying its data, which must not change until it is
// written.
func (e *encoder) appendLargeEntry(ent *raft.Entry) {
	off, start := e.offset(), e.beginRecord(typeEntry, byte(ent.Kind), entryHead+len(ent.Data))
	e.appendUint64(ent.Index)
	e.appendUint64(ent.Term)
	split := len(e.buf)
	e.chunks = append(e.chunks, externalChunk{at: split, data: ent.Data})
	e.chunkBytes += int64(len(ent.Data))
	for n := len(ent.Data); n%align != 0; n++ {
		e.buf = append(e.buf, 0)
	}
	head := e.buf[start : start+recordHead]
	e.prev = chainSum(e.id, off, e.prev, head, e.buf[start+recordHead:split], ent.Data, e.buf[split:])
	binary.LittleEndian.PutUint64(head[8:], e.prev)
}

func (e *encoder) appendHardState(hs raft.HardState) {
	start := e.beginRecord(typeHard, 0, hardBytes)
	e.appendUint64(hs.Term)
	e.appendUint64(hs.Vote)
	e.appendUint64(hs.Commit)
	e.finishRecord(start)
}

// appendMarker ends the batch that started at offset begin. first is the index of the batch's first
// entry, or 0 if it has none, and last is the log's last index after the batch.
func (e *encoder) appendMarker(begin int64, first, last uint64) {
	start := e.beginRecord(typeMarker, 0, markerBytes)
	e.appendUint64(uint64(begin))
	e.appendUint64(first)
	e.appendUint64(last)
	e.finishSelfVerifying(typeMarker, start)
}

// appendNote records that the batch ending at offset through is durable. last is the log's last
// index after that batch.
func (e *encoder) appendNote(through int64, last uint64) {
	start := e.beginRecord(typeNote, 0, noteBytes)
	e.appendUint64(uint64(through))
	e.appendUint64(last)
	e.finishSelfVerifying(typeNote, start)
}

func (e *encoder) finishSelfVerifying(t recordType, start int) {
	e.appendUint64(selfSum(e.headerSum, e.id, e.base+e.chunkBytes+int64(start), t, e.buf[start+recordHead:]))
	e.finishRecord(start)
}

// A record is a decoded record. Its payload aliases the file's bytes.
type record struct {
	off     int64
	end     int64
	prev    uint64
	sum     uint64
	typ     recordType
	kind    byte
	payload []byte
}

func (r *record) uint64At(i int) uint64 { return binary.LittleEndian.Uint64(r.payload[8*i:]) }

// recordAt decodes the record at off from untrusted bytes. why is empty if the checksum matches.
// The record's structure is checked separately by checkShape.
func recordAt(buf []byte, id uint64, off int64, prev uint64) (rec record, why string) {
	rest := int64(len(buf)) - off
	if off < 0 || off%align != 0 || rest < recordHead {
		return rec, "the file ends within the record header"
	}
	b := buf[off:]
	length := int64(binary.LittleEndian.Uint32(b))
	if length == 0 {
		return rec, "the record's length is zero"
	}
	if length > rest-recordHead || alignUp(length) > rest-recordHead {
		return rec, "the record extends beyond the end of the file"
	}
	size := recordHead + alignUp(length)
	sum := binary.LittleEndian.Uint64(b[8:])
	if sum == 0 || sum != chainSum(id, off, prev, b[:recordHead], b[recordHead:size]) {
		return rec, "record checksum mismatch"
	}
	return record{
		off: off, end: off + size, prev: prev, sum: sum,
		typ: recordType(b[4]), kind: b[5], payload: b[recordHead : recordHead+length : recordHead+length],
	}, ""
}

// checkShape describes any structural problem in a record whose checksum matches. Such a record was
// written that way, by a bug or a later version, and is never a torn write.
func (r *record) checkShape(origin, id uint64) string {
	want := 0
	switch r.typ {
	case typeEntry:
		if len(r.payload) < entryHead {
			return "the entry is shorter than its header"
		}
		return ""
	case typeHard:
		want = hardBytes
	case typeMarker:
		want = markerBytes
	case typeNote:
		want = noteBytes
	default:
		return "unknown record type"
	}
	if len(r.payload) != want || r.kind != 0 {
		return "the record's length or kind does not match its type"
	}
	if r.typ == typeMarker || r.typ == typeNote {
		body := r.payload[:want-8]
		if r.uint64At(want/8-1) != selfSum(origin, id, r.off, r.typ, body) {
			return "record self-checksum mismatch"
		}
	}
	return ""
}

func (r *record) hardState() raft.HardState {
	return raft.HardState{Term: r.uint64At(0), Vote: r.uint64At(1), Commit: r.uint64At(2)}
}
