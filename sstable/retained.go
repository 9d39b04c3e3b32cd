package sstable

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/segfile"
)

// A segment stores the retained idempotency keys of its writes in two sections, which are absent if
// it has none:
//
//	summary: keys u64 · latest expiry of the unscoped keys u64 · latest expiry of the scoped keys u64
//	blocks:  record tiles · fence tiles · filter tiles
//	record:  digest 16 · request 16 · first seq − segment's first seq u32 · count u32 · time u64 · expiry u64
//
// Records ascend by digest. A fence is the first 8 bytes of a record tile. The records of rejections
// have two sections of their own, because older readers limit the number of keys per entry.
const (
	sectionRetainedSummary = 6
	sectionRetainedBlocks  = 7
	sectionRejectedSummary = 12
	sectionRejectedBlocks  = 13

	// RetainedKeyBytes is the size of a RetainedKey, in a segment and in memory, rounded up.
	RetainedKeyBytes = 64

	retainedRecordBytes = 56
	retainedTileWidth   = 64
	fenceBytes          = 8
	fenceTileWidth      = 8192
	bloomTileWidth      = 64
)

// A Digest is a truncated SHA-256 hash.
type Digest [16]byte

// DigestKey returns the digest of an idempotency key. Its last bit is set if the key is scoped to a
// principal. A protected ledger looks up every key in both forms, and the bit lets it skip the
// segments that have no unscoped keys.
func DigestKey(key string) Digest {
	var buf [256]byte
	sum := sha256.Sum256(append(buf[:0], key...))
	d := Digest(sum[:])
	d[15] &^= 1
	if strings.IndexByte(key, 0) >= 0 {
		d[15] |= 1
	}
	return d
}

// OfRejections returns the digest under which the rejections of the key are retained.
func (d *Digest) OfRejections() Digest {
	other := *d
	other[14] ^= 1
	return other
}

func (d *Digest) scope() byte { return d[15] & 1 }

func (d *Digest) prefix() uint64 { return binary.BigEndian.Uint64(d[:]) }

func (d *Digest) compare(other *Digest) int { return bytes.Compare(d[:], other[:]) }

// A RetainedKey is the idempotency key of a successful write, with the write's outcome. With a Count of
// 0, it is a record of NewRejections.
type RetainedKey struct {
	Key      Digest // see DigestKey
	Request  Digest // the start of the request hash
	FirstSeq uint64
	Count    uint32
	Time     int64 // time of the write, in microseconds since the epoch
	Expires  int64 // the key matches only commands with an earlier time
}

// NewRejections returns the record of a key that has had count rejections. firstSeq is that of the
// memtable.
func NewRejections(d Digest, count, firstSeq uint64, time, expires int64) RetainedKey {
	k := RetainedKey{Key: d, FirstSeq: firstSeq, Time: time, Expires: expires}
	binary.LittleEndian.PutUint64(k.Request[:], count)
	return k
}

// Rejections returns the count of a record of NewRejections, or 0 for the zero RetainedKey.
func (k *RetainedKey) Rejections() uint64 { return binary.LittleEndian.Uint64(k.Request[:]) }

// A retainedKind selects the records of writes, or those of rejections.
type retainedKind struct {
	summarySection, blocksSection uint32
	isRejected                    bool
}

var (
	ofWrites     = retainedKind{sectionRetainedSummary, sectionRetainedBlocks, false}
	ofRejections = retainedKind{sectionRejectedSummary, sectionRejectedBlocks, true}
)

func (kind retainedKind) has(k *RetainedKey) bool { return kind.isRejected == (k.Count == 0) }

func (k *RetainedKey) append(b []byte, firstSeq uint64) []byte {
	le := binary.LittleEndian
	b = append(append(b, k.Key[:]...), k.Request[:]...)
	b = le.AppendUint32(le.AppendUint32(b, uint32(k.FirstSeq-firstSeq)), k.Count)
	return le.AppendUint64(le.AppendUint64(b, uint64(k.Time)), uint64(k.Expires))
}

// decode reads the record at the start of b.
func (k *RetainedKey) decode(b []byte, firstSeq uint64) {
	le := binary.LittleEndian
	k.Key, k.Request = Digest(b), Digest(b[16:])
	k.FirstSeq, k.Count = firstSeq+uint64(le.Uint32(b[32:])), le.Uint32(b[36:])
	k.Time, k.Expires = int64(le.Uint64(b[40:])), int64(le.Uint64(b[48:]))
}

// check returns an error unless the segment contains the write and must still store its key.
func (k *RetainedKey) check(segment *Info, kind retainedKind) error {
	if !kind.has(k) || k.FirstSeq < segment.FirstSeq || k.FirstSeq > segment.LastSeq ||
		uint64(k.Count) > segment.LastSeq-k.FirstSeq+1 || k.Expires <= segment.LastTime {
		return fmt.Errorf("idempotency key of %d entries at seq %d, expiring at %d, does not belong in segment %s",
			k.Count, k.FirstSeq, k.Expires, segment.ID)
	}
	return nil
}

// A retainedSummary is the content of the summary section. It determines the layout of the blocks.
type retainedSummary struct {
	count   uint64
	expires [2]int64 // the latest expiry, indexed by Digest.scope; 0 if there is no such key
}

func (s *retainedSummary) add(k *RetainedKey) {
	s.count++
	s.expires[k.Key.scope()] = max(s.expires[k.Key.scope()], k.Expires)
}

func (s *retainedSummary) latestExpiry() int64 { return max(s.expires[0], s.expires[1]) }

func (s *retainedSummary) encode() []byte {
	le := binary.LittleEndian
	return le.AppendUint64(le.AppendUint64(le.AppendUint64(nil, s.count), uint64(s.expires[0])), uint64(s.expires[1]))
}

// layout returns the tiled arrays of a blocks section that starts at base.
func (s *retainedSummary) layout(base uint64) (records, fences, filter tileArray) {
	records = tileArray{base, retainedRecordBytes, retainedTileWidth, s.count}
	fences = tileArray{records.endOffset(), fenceBytes, fenceTileWidth, records.tileCount()}
	return records, fences, tileArray{fences.endOffset(), bloomBlockBytes, bloomTileWidth, bloomBlocks(s.count)}
}

// open reads the summary, if the segment has such records, and checks it against the size of the
// blocks section. The filter may stay in memory if it has at most residentBytes.
func (r *retainedKeys) open(residentBytes int64) error {
	t := r.t
	at, hasSummary := t.file.SectionAt(r.summarySection)
	blocks, hasBlocks := t.file.SectionAt(r.blocksSection)
	if !hasSummary && !hasBlocks {
		return nil
	}
	b, err := t.file.Section(r.summarySection)
	if err != nil {
		return err
	}
	d := wire.NewDecoder(b)
	r.count, r.expires = d.LE64(), [2]int64{int64(d.LE64()), int64(d.LE64())}
	// A reconciled write has a key of its own in addition to those of its entries.
	limit := 2 * t.props.Entries
	if r.isRejected {
		limit = blocks.Length / retainedRecordBytes
	}
	if !d.Done() || r.count == 0 || r.count > limit || r.latestExpiry() <= t.props.LastTime {
		return t.corruptError(at.Offset, fmt.Errorf("summary of %d idempotency keys is invalid", r.count))
	}
	r.records, r.fences, r.filter = r.layout(blocks.Offset)
	if r.filter.endOffset() != blocks.Offset+blocks.Length {
		return t.corruptError(at.Offset, fmt.Errorf("%d idempotency keys do not match a section of %d bytes", r.count, blocks.Length))
	}
	indexBytes := r.fences.count * fenceBytes
	filterBytes := r.filter.count * bloomBlockBytes
	r.isFilterResident = int64(filterBytes) <= residentBytes
	if r.isFilterResident {
		indexBytes += filterBytes
	}
	r.index = newResident[retainedIndex](t, 1, indexBytes)
	return nil
}

// RetainedKeys returns the number of idempotency keys that the segment stores, and the time at
// which the last of them expires.
func (t *Table) RetainedKeys() (count uint64, expires int64) {
	return t.retained.count + t.rejected.count, max(t.retained.latestExpiry(), t.rejected.latestExpiry())
}

// ResidentEnd returns the offset at which the data that Open reads ends, apart from the section
// table and the footer. The blocks of the retained keys and of the summaries start there.
func ResidentEnd(src segfile.Source) (uint64, error) {
	file, err := segfile.Open(src)
	if err != nil {
		return 0, err
	}
	for _, kind := range [...]uint32{sectionRetainedBlocks, sectionSummaryBlocks, sectionRejectedBlocks} {
		if at, ok := file.SectionAt(kind); ok {
			return at.Offset, nil
		}
	}
	return file.Size(), nil
}
