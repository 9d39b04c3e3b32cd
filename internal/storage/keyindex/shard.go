package keyindex

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"io"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	// Shards is the number of files of an index.
	Shards = 1 << shardBits
	// MaxSegments is the number of segments that a shard can cover.
	MaxSegments = 1 << 16
	// ItemBytes is the size of the item that a shard has for each key of each segment.
	ItemBytes = 8

	shardBits   = 4
	shardMagic  = "SCRKIX01"
	pageItems   = 512
	pageBytes   = pageItems * ItemBytes
	fenceBytes  = ItemBytes + crc32.Size
	footerBytes = 8 + 8 + 4 + 4 + crc32.Size
)

// ShardOf returns the number of the shard for a key.
func ShardOf(d *stateproof.KeyDigest) int { return int(d[0] >> (8 - shardBits)) }

// An item is 48 bits of a digest, followed by the position of a segment in its shard's list.
type item uint64

func itemOf(d *stateproof.KeyDigest, segment int) item {
	return item(binary.BigEndian.Uint64(d[:]) << shardBits).withSegment(segment)
}

func (x item) segment() int { return int(x % MaxSegments) }

func (x item) withSegment(segment int) item { return x - x%MaxSegments + item(segment) }

// A page holds encoded items in ascending order.
type page []byte

func (p page) count() int { return len(p) / ItemBytes }

func (p page) at(i int) item { return item(binary.BigEndian.Uint64(p[i*ItemBytes:])) }

// A Shard reads one file of the index. It is safe for concurrent use.
type Shard struct {
	file      io.ReaderAt
	number    int
	items     uint64
	segments  []tlog.Descriptor // disjoint, and ascending by seq
	fences    []item            // the last item of each page
	checksums []uint32          // of each page
	hasFailed atomic.Bool
}

// OpenShard loads the trailer of the shard with the given number from a file of that size. The caller
// keeps file open while it uses the result.
func OpenShard(file io.ReaderAt, size uint64, number int) (*Shard, error) {
	if size < footerBytes {
		return nil, ErrCorrupt
	}
	be := binary.BigEndian
	footer := make([]byte, footerBytes)
	if err := readFull(file, footer, size-footerBytes); err != nil {
		return nil, err
	}
	items, segments := be.Uint64(footer[8:]), uint64(be.Uint32(footer[16:]))
	isThisShard := string(footer[:8]) == shardMagic && be.Uint32(footer[20:]) == uint32(number)
	if !isThisShard || items > size/ItemBytes || segments > MaxSegments || size != ShardBytes(items, segments) {
		return nil, ErrCorrupt
	}
	trailer := make([]byte, size-items*ItemBytes)
	if err := readFull(file, trailer, items*ItemBytes); err != nil {
		return nil, err
	}
	if crc32.Checksum(trailer[:len(trailer)-crc32.Size], castagnoli) != be.Uint32(footer[24:]) {
		return nil, ErrCorrupt
	}
	s := &Shard{file: file, number: number, items: items, segments: make([]tlog.Descriptor, segments),
		fences: make([]item, pageCount(items)), checksums: make([]uint32, pageCount(items))}
	for i := range s.segments {
		s.segments[i] = decodeSegment(trailer)
		trailer = trailer[segmentBytes:]
	}
	for i := range s.fences {
		s.fences[i] = item(be.Uint64(trailer))
		s.checksums[i] = be.Uint32(trailer[ItemBytes:])
		trailer = trailer[fenceBytes:]
	}
	if !slices.IsSorted(s.fences) || !areDisjoint(s.segments) {
		return nil, ErrCorrupt
	}
	return s, nil
}

// encodeTrailer returns the bytes that follow the pages.
func (s *Shard) encodeTrailer() (b []byte) {
	be := binary.BigEndian
	for _, segment := range s.segments {
		b = appendSegment(b, segment)
	}
	for i, fence := range s.fences {
		b = be.AppendUint64(b, uint64(fence))
		b = be.AppendUint32(b, s.checksums[i])
	}
	b = append(b, shardMagic...)
	b = be.AppendUint64(b, s.items)
	b = be.AppendUint32(b, uint32(len(s.segments)))
	b = be.AppendUint32(b, uint32(s.number))
	return be.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func pageCount(items uint64) uint64 { return (items + pageItems - 1) / pageItems }

// ShardBytes returns the size of a shard's file.
func ShardBytes(items, segments uint64) uint64 {
	return items*ItemBytes + segments*segmentBytes + pageCount(items)*fenceBytes + footerBytes
}

// areDisjoint reports whether each segment starts after the end of the one before.
func areDisjoint(segments []tlog.Descriptor) bool {
	for i, g := range segments {
		if g.LastSeq < g.FirstSeq || (i > 0 && g.FirstSeq <= segments[i-1].LastSeq) {
			return false
		}
	}
	return true
}

func compareSegments(a, b tlog.Descriptor) int { return cmp.Compare(a.FirstSeq, b.FirstSeq) }

// Items returns the number of items.
func (s *Shard) Items() uint64 { return s.items }

// Segments returns the covered segments in seq order. The caller must not modify the result.
func (s *Shard) Segments() []tlog.Descriptor { return s.segments }

// Position returns the position of a segment in Segments, and reports whether the shard covers it. A
// segment with the same seqs and another root is not covered.
func (s *Shard) Position(segment tlog.Descriptor) (position int, isCovered bool) {
	position, isFound := slices.BinarySearchFunc(s.segments, segment, compareSegments)
	return position, isFound && s.segments[position] == segment
}

// HasFailed reports whether a page was unreadable or corrupt, in which case the shard should be rebuilt.
func (s *Shard) HasFailed() bool { return s.hasFailed.Load() }

// fail marks the shard as failed, and returns err.
func (s *Shard) fail(err error) error {
	s.hasFailed.Store(true)
	return err
}

var pagePool = sync.Pool{New: func() any { return new([pageBytes]byte) }}

func (s *Shard) readPage(buffer *[pageBytes]byte, n int) (page, error) {
	first := uint64(n) * pageItems
	p := buffer[:min(s.items-first, pageItems)*ItemBytes]
	if err := readFull(s.file, p, first*ItemBytes); err != nil {
		return nil, s.fail(err)
	}
	if crc32.Checksum(p, castagnoli) != s.checksums[n] {
		return nil, s.fail(ErrCorrupt)
	}
	return p, nil
}

// Find returns the ascending positions in Segments of the segments that may have a key, which must
// belong to this shard. It also returns the number of pages that it read, which is at most one for a
// key without items. After an error, any segment may have the key.
func (s *Shard) Find(d *stateproof.KeyDigest) (positions []int, pages int, _ error) {
	buffer := pagePool.Get().(*[pageBytes]byte)
	defer pagePool.Put(buffer)
	low, high := itemOf(d, 0), itemOf(d, MaxSegments-1)
	first, _ := slices.BinarySearch(s.fences, low)
	for n := first; n < len(s.fences); n++ {
		pages++
		p, err := s.readPage(buffer, n)
		if err != nil {
			return nil, pages, err
		}
		start := sort.Search(p.count(), func(i int) bool { return p.at(i) >= low })
		for i := start; i < p.count() && p.at(i) <= high; i++ {
			if p.at(i).segment() >= len(s.segments) {
				return nil, pages, s.fail(ErrCorrupt)
			}
			positions = append(positions, p.at(i).segment())
		}
		if s.fences[n] > high {
			break
		}
	}
	return positions, pages, nil
}
