package catchup

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
)

// Members exchange bulk frames to transfer a snapshot (see docs/reference/format/snapshot.md). All
// integers are big-endian:
//
//	kind u8 · id u64 · body
//
//	manifest request   sum u64, 0 for the newest · offset u64
//	manifest           index u64 · sum u64 · total u64 · offset u64 · data
//	chunk request      first seq u64 · last seq u64 · root 32 · bytes u64 · offset u64 · length u32
//	chunk              offset u64 · data
//	rejection          empty
//	later              empty
//
// A response carries the ID of its request. The sum is the xxhash64 of the whole encoded manifest.
type bulkKind uint8

const (
	bulkManifestRequest bulkKind = 1
	bulkManifest        bulkKind = 2
	bulkChunkRequest    bulkKind = 3
	bulkChunk           bulkKind = 4
	bulkRejection       bulkKind = 5
	// the sender is still fetching the data; sent only to members that have a region
	bulkLater bulkKind = 6
)

// maxChunkBytes bounds the data of a bulk frame.
const maxChunkBytes = 256 << 10

// A bulkFrame is a decoded bulk frame. Its kind determines which fields are set.
type bulkFrame struct {
	kind   bulkKind
	id     uint64
	index  uint64 // Raft index of the manifest
	sum    uint64
	total  uint64 // length of the manifest
	part   ledger.SegmentPart
	offset uint64
	length uint32
	data   []byte
}

var errBulk = errors.New("catchup: malformed bulk frame")

func (f *bulkFrame) encode() []byte {
	return f.append(make([]byte, 0, 1+8+4*8+merkle.HashSize+len(f.data)))
}

// newChunkFrame returns an encoded chunk frame and its data section, so that the data can be read
// into it without a copy.
func newChunkFrame(id, offset uint64, length uint32) (payload, data []byte) {
	f := bulkFrame{kind: bulkChunk, id: id, offset: offset}
	const head = 1 + 8 + 8
	payload = f.append(make([]byte, 0, head+int(length)))[:head+int(length)]
	return payload, payload[head:]
}

func (f *bulkFrame) append(b []byte) []byte {
	be := binary.BigEndian
	b = append(b, byte(f.kind))
	b = be.AppendUint64(b, f.id)
	switch f.kind {
	case bulkManifestRequest:
		b = be.AppendUint64(b, f.sum)
		b = be.AppendUint64(b, f.offset)
	case bulkManifest:
		b = be.AppendUint64(b, f.index)
		b = be.AppendUint64(b, f.sum)
		b = be.AppendUint64(b, f.total)
		b = be.AppendUint64(b, f.offset)
		b = append(b, f.data...)
	case bulkChunkRequest:
		b = be.AppendUint64(b, f.part.FirstSeq)
		b = be.AppendUint64(b, f.part.LastSeq)
		b = append(b, f.part.Root[:]...)
		b = be.AppendUint64(b, f.part.Bytes)
		b = be.AppendUint64(b, f.offset)
		b = be.AppendUint32(b, f.length)
	case bulkChunk:
		b = be.AppendUint64(b, f.offset)
		b = append(b, f.data...)
	}
	return b
}

// parseBulk decodes a whole frame, whose data aliases b. It checks that offsets and lengths do not
// overflow or extend past the end of the manifest or segment.
func parseBulk(b []byte) (bulkFrame, error) {
	d := wire.NewDecoder(b)
	f := bulkFrame{kind: bulkKind(d.U8()), id: d.BE64()}
	fits := true
	switch f.kind {
	case bulkManifestRequest:
		f.sum, f.offset = d.BE64(), d.BE64()
	case bulkManifest:
		f.index, f.sum, f.total, f.offset = d.BE64(), d.BE64(), d.BE64(), d.BE64()
		f.data = d.Take(uint64(d.Left()))
		fits = f.total <= ledger.MaxSnapshotBytes && f.offset <= f.total && uint64(len(f.data)) <= f.total-f.offset
	case bulkChunkRequest:
		f.part.FirstSeq, f.part.LastSeq = d.BE64(), d.BE64()
		d.Copy(f.part.Root[:])
		f.part.Bytes, f.offset, f.length = d.BE64(), d.BE64(), d.BE32()
		fits = f.part.FirstSeq <= f.part.LastSeq && f.length > 0 && f.length <= maxChunkBytes &&
			f.offset <= f.part.Bytes && uint64(f.length) <= f.part.Bytes-f.offset
	case bulkChunk:
		f.offset = d.BE64()
		f.data = d.Take(uint64(d.Left()))
	case bulkRejection, bulkLater:
	default:
		fits = false
	}
	if !fits || !d.Done() || len(f.data) > maxChunkBytes {
		return bulkFrame{}, fmt.Errorf("%w: kind %d, %d bytes", errBulk, f.kind, len(b))
	}
	return f, nil
}
