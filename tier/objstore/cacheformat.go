package objstore

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// A range cache file is a sequence of records, followed by a table of the records once the file is
// finished. Integers are little-endian.
//
//	record:  checksum u64 · object 16 · offset u64 · length u32 · data
//	table:   per record: object 16 · offset u64 · length u32 · record position u32
//	trailer: magic 8 · record count u32 · table position u32 · checksum u64
//
// A record's checksum covers the rest of the record and is seeded with the record's position. The
// trailer's checksum covers the table and the rest of the trailer. object is the first half of the
// object's SHA-256, so a lookup matches only the exact content that the range was read from. A file
// without a valid trailer is unfinished and is discarded.
const (
	cacheMagic       = "SCRBRNG1"
	cacheRecordLen   = 8 + cacheIDLen
	cacheIDLen       = 16 + 8 + 4
	cacheTableRecord = cacheIDLen + 4
	cacheTrailerLen  = 8 + 4 + 4 + 8
)

// cacheID identifies a range by its object's content hash, offset and length.
type cacheID struct {
	object [16]byte
	off    int64
	n      uint32
}

func cacheIDOf(o *SealedObject, off int64, n int) cacheID {
	return cacheID{[16]byte(o.SHA256[:16]), off, uint32(n)}
}

func (id cacheID) appendTo(dst []byte) []byte {
	dst = append(dst, id.object[:]...)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(id.off))
	return binary.LittleEndian.AppendUint32(dst, id.n)
}

func parseCacheID(b []byte) cacheID {
	return cacheID{[16]byte(b[:16]), int64(binary.LittleEndian.Uint64(b[16:])), binary.LittleEndian.Uint32(b[24:])}
}

func (id cacheID) hash() uint64 {
	var b [cacheIDLen]byte
	return xxhash.Sum64(id.appendTo(b[:0]))
}

// appendCacheRecord encodes a record that starts at file position at.
func appendCacheRecord(dst []byte, id cacheID, at uint32, data []byte) []byte {
	start := len(dst)
	dst = append(dst, make([]byte, 8)...)
	dst = append(id.appendTo(dst), data...)
	binary.LittleEndian.PutUint64(dst[start:], cacheSum(at, dst[start+8:]))
	return dst
}

// verifyCacheRecord returns the data of the record read from position at, if the record is intact
// and matches id.
func verifyCacheRecord(b []byte, id cacheID, at uint32) ([]byte, bool) {
	if len(b) != cacheRecordLen+int(id.n) || parseCacheID(b[8:]) != id ||
		binary.LittleEndian.Uint64(b) != cacheSum(at, b[8:]) {
		return nil, false
	}
	return b[cacheRecordLen:], true
}

func cacheSum(at uint32, b []byte) uint64 {
	d := xxhash.NewWithSeed(uint64(at) + 1)
	d.Write(b) // never fails
	return d.Sum64()
}

// cacheLocation is the position of a record in its file.
type cacheLocation struct {
	id cacheID
	at uint32
}

// appendCacheTable encodes the table and trailer of a file whose records end at tableAt.
func appendCacheTable(dst []byte, places []cacheLocation, tableAt uint32) []byte {
	start := len(dst)
	for _, p := range places {
		dst = binary.LittleEndian.AppendUint32(p.id.appendTo(dst), p.at)
	}
	dst = append(dst, cacheMagic...)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(places)))
	dst = binary.LittleEndian.AppendUint32(dst, tableAt)
	return binary.LittleEndian.AppendUint64(dst, cacheSum(tableAt, dst[start:]))
}

// parseCacheTrailer returns the table position, given the last bytes of a file and its size. It
// returns false if b is not a valid trailer.
func parseCacheTrailer(b []byte, size int64) (tableAt int64, ok bool) {
	if len(b) != cacheTrailerLen || string(b[:8]) != cacheMagic {
		return 0, false
	}
	count, at := int64(binary.LittleEndian.Uint32(b[8:])), int64(binary.LittleEndian.Uint32(b[12:]))
	return at, at+count*cacheTableRecord+cacheTrailerLen == size
}

// parseCacheTable parses a table and its trailer. It rejects records that are out of order or out
// of bounds.
func parseCacheTable(b []byte, tableAt uint32) ([]cacheLocation, bool) {
	sumAt := len(b) - 8
	if len(b) < cacheTrailerLen || (len(b)-cacheTrailerLen)%cacheTableRecord != 0 ||
		binary.LittleEndian.Uint64(b[sumAt:]) != cacheSum(tableAt, b[:sumAt]) {
		return nil, false
	}
	places := make([]cacheLocation, (len(b)-cacheTrailerLen)/cacheTableRecord)
	end := uint64(0)
	for i := range places {
		r := b[i*cacheTableRecord:]
		p := cacheLocation{parseCacheID(r), binary.LittleEndian.Uint32(r[cacheIDLen:])}
		if uint64(p.at) < end || p.id.off < 0 {
			return nil, false
		}
		end = uint64(p.at) + cacheRecordLen + uint64(p.id.n)
		if end > uint64(tableAt) {
			return nil, false
		}
		places[i] = p
	}
	return places, true
}
