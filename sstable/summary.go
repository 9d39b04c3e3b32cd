package sstable

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"sort"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
)

// Summaries let an Iter skip history. Each data block of keys has a summary that tells at which
// seqs the block holds a live entry. The puts that are live at the end of the segment are its
// heads. Where other entries outnumber them, heads are also listed in head blocks. Summaries and
// head blocks are derived from the entries and are optional. If a segment has none, an Iter reads
// it block by block.
//
// A head block has the format of a data block. The value of each entry is either the head's leaf
// hash and value, or empty. An empty value makes the entry a reference, which has only a key and a
// seq. References suffice to merge a segment whose heads are mostly superseded by later segments.
const (
	sectionSummaryBlocks = 8 // per partition of keys: its head blocks, then its partitionSummary
	sectionSummaryIndex  = 9 // a summaryRef per partition of keys
)

// A lifetime is the range of seqs [from, to) at which a put is the newest version of its key.
// Seqs are relative to the segment's first. The zero value is empty.
type lifetime struct{ from, to uint32 }

// forever is the end of the lifetime of a put that the segment does not supersede.
const forever = math.MaxUint32

func (l lifetime) contains(seq uint32) bool { return l.from <= seq && seq < l.to }

// extend grows l to include other.
func (l *lifetime) extend(other lifetime) {
	switch {
	case other.to == 0:
	case l.to == 0:
		*l = other
	default:
		l.from, l.to = min(l.from, other.from), max(l.to, other.to)
	}
}

// A summary describes a data block, or all blocks of a partition.
type summary struct {
	// The lifetimes of the puts. The last key has a range of its own. A block may hold one key's
	// oldest versions followed by the next key's newest versions, and a single range would then
	// also cover the seqs in between, at which the block has no live put.
	others, lastKey lifetime
	newest          uint32 // the highest seq
	hasDeletes      bool
}

const summaryBytes = 5*4 + 1

// summarize returns the summary of a block of keys, given its separator and the segment's first
// seq. It calls visitHead with the position of each head.
func summarize(b *dataBlock, sep separator, firstSeq uint64, visitHead func(i int)) (s summary) {
	for i := range b.count {
		life := lifetime{uint32(b.seq(i) - firstSeq), forever}
		if next, ok := b.supersededAt(i, sep); ok {
			life.to = uint32(next - firstSeq)
		} else {
			s.others.extend(s.lastKey)
			s.lastKey = lifetime{}
		}
		s.newest = max(s.newest, life.from)
		if b.op(i) != tlog.OpPut {
			s.hasDeletes = true
			continue
		}
		s.lastKey.extend(life)
		if life.to == forever {
			visitHead(i)
		}
	}
	return s
}

// supersededAt returns the seq of the next version of entry i's key, and reports whether the
// segment has one. sep is the block's separator.
func (b *dataBlock) supersededAt(i int, sep separator) (seq uint64, ok bool) {
	if i == 0 {
		return sep.seq + 1, sep.splitsKey()
	}
	if !b.repeatsKey {
		return 0, false
	}
	seq = b.seq(i - 1)
	return seq, seq > b.seq(i) && b.compareKeys(i-1, i) == 0
}

// extend grows s to cover other.
func (s *summary) extend(other *summary) {
	s.others.extend(other.others)
	s.others.extend(other.lastKey)
	s.newest = max(s.newest, other.newest)
	s.hasDeletes = s.hasDeletes || other.hasDeletes
}

// mayHaveLivePut reports whether a put may be the newest version of its key at seq.
func (s *summary) mayHaveLivePut(seq uint32) bool {
	return s.lastKey.contains(seq) || s.others.contains(seq)
}

func (s *summary) append(dst []byte) []byte {
	for _, v := range [...]uint32{s.others.from, s.others.to, s.lastKey.from, s.lastKey.to, s.newest} {
		dst = binary.LittleEndian.AppendUint32(dst, v)
	}
	return wire.AppendBool(dst, s.hasDeletes)
}

func decodeSummary(d *wire.Decoder) summary {
	return summary{lifetime{d.LE32(), d.LE32()}, lifetime{d.LE32(), d.LE32()}, d.LE32(), d.U8() != 0}
}

// A headRun is a range of a partition's data blocks whose heads are listed in one head block.
type headRun struct {
	first, last int // data blocks
	block       segfile.Handle
	hasDeletes  bool // in any of the data blocks
}

const headRunBytes = 2 + 2 + 8 + 4

func (r *headRun) append(dst []byte) []byte {
	dst = binary.LittleEndian.AppendUint16(dst, uint16(r.first))
	return appendHandle(binary.LittleEndian.AppendUint16(dst, uint16(r.last)), r.block)
}

func appendHandle(dst []byte, h segfile.Handle) []byte {
	return binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint64(dst, h.Offset), uint32(h.Length))
}

// decodeHandle decodes the location of a block, which is stored relative to its section's offset.
func decodeHandle(d *wire.Decoder, section uint64) segfile.Handle {
	return segfile.Handle{Offset: section + d.LE64(), Length: uint64(d.LE32())}
}

// A partitionSummary holds the summary of each data block of a partition, and its head runs in
// ascending order. It is immutable.
type partitionSummary struct {
	blocks []summary
	runs   []headRun
}

// parsePartitionSummary decodes and validates the summary of a partition of count data blocks.
// section is the offset of sectionSummaryBlocks.
func parsePartitionSummary(b []byte, count int, section uint64) (*partitionSummary, error) {
	rest := len(b) - count*summaryBytes
	if rest < 0 || rest%headRunBytes != 0 {
		return nil, fmt.Errorf("summary of %d blocks has an invalid length of %d bytes", count, len(b))
	}
	d := wire.NewDecoder(b)
	p := &partitionSummary{make([]summary, count), make([]headRun, rest/headRunBytes)}
	for i := range p.blocks {
		p.blocks[i] = decodeSummary(&d)
	}
	for i := range p.runs {
		r := &p.runs[i]
		*r = headRun{first: int(d.LE16()), last: int(d.LE16()), block: decodeHandle(&d, section)}
		if r.first > r.last || r.last >= count || (i > 0 && r.first <= p.runs[i-1].last) {
			return nil, errors.New("a head run is out of bounds or order")
		}
		for _, s := range p.blocks[r.first : r.last+1] {
			r.hasDeletes = r.hasDeletes || s.hasDeletes
		}
	}
	return p, nil
}

// findRun returns the head run that includes data block i, or nil.
func (p *partitionSummary) findRun(i int) *headRun {
	n := sort.Search(len(p.runs), func(n int) bool { return p.runs[n].last >= i })
	if n == len(p.runs) || p.runs[n].first > i {
		return nil
	}
	return &p.runs[n]
}

func (p *partitionSummary) memoryBytes() int { return 24*len(p.blocks) + 40*len(p.runs) + 48 }

// A summaryRef summarizes a whole partition and locates its partitionSummary.
type summaryRef struct {
	summary
	block segfile.Handle
}

const summaryRefBytes = summaryBytes + 8 + 4
