package tlog

import (
	"encoding/binary"
	"fmt"
	"strconv"

	"github.com/scribe-ledger/scribe/merkle"
)

// segmentIDSize is the length of a segment id: two seqs of 16 hex digits and a dash.
const segmentIDSize = 16 + 1 + 16

// SegmentID returns the ID of the segment that covers seqs first through last. Each is written as
// 16 lower-case hex digits.
func SegmentID(first, last uint64) string { return fmt.Sprintf("%016x-%016x", first, last) }

// ParseSegmentID parses the output of SegmentID for first <= last. It returns ErrMalformed for any
// other input.
func ParseSegmentID(id string) (first, last uint64, err error) {
	if len(id) != segmentIDSize || id[16] != '-' {
		return 0, 0, fmt.Errorf("%w: segment id %.40q", ErrMalformed, id)
	}
	first, err1 := strconv.ParseUint(id[:16], 16, 64)
	last, err2 := strconv.ParseUint(id[17:], 16, 64)
	// Re-encoding catches upper case, signs and underscores.
	if err1 != nil || err2 != nil || first > last || SegmentID(first, last) != id {
		return 0, 0, fmt.Errorf("%w: segment id %.40q", ErrMalformed, id)
	}
	return first, last, nil
}

// DescriptorSize is the encoded length of a Descriptor, which is the value of a segment entry.
const DescriptorSize = 8 + 8 + 8 + merkle.HashSize

// A Descriptor is the ledger's record of a segment: the entries that it covers and the root of its
// segment tree.
type Descriptor struct {
	FirstSeq, LastSeq uint64
	Entries           uint64 // always LastSeq-FirstSeq+1
	Root              merkle.Hash
}

// ID returns the ID of the segment.
func (d *Descriptor) ID() string { return SegmentID(d.FirstSeq, d.LastSeq) }

// Append appends the canonical encoding of d to dst: first_seq u64, last_seq u64, entries u64 and
// root, big-endian. It does not validate d; ParseDescriptor does.
func (d *Descriptor) Append(dst []byte) []byte {
	be := binary.BigEndian
	dst = be.AppendUint64(dst, d.FirstSeq)
	dst = be.AppendUint64(dst, d.LastSeq)
	dst = be.AppendUint64(dst, d.Entries)
	return append(dst, d.Root[:]...)
}

// ParseDescriptor decodes the descriptor that occupies all of b. It returns ErrMalformed if the
// length is wrong or the entry count does not match the seq range.
func ParseDescriptor(b []byte) (Descriptor, error) {
	if len(b) != DescriptorSize {
		return Descriptor{}, fmt.Errorf("%w: descriptor of %d bytes, want %d", ErrMalformed, len(b), DescriptorSize)
	}
	be := binary.BigEndian
	d := Descriptor{FirstSeq: be.Uint64(b), LastSeq: be.Uint64(b[8:]), Entries: be.Uint64(b[16:])}
	copy(d.Root[:], b[24:])
	// Compare with entries-1, because the count of the full seq range overflows 64 bits.
	if d.FirstSeq > d.LastSeq || d.Entries == 0 || d.LastSeq-d.FirstSeq != d.Entries-1 {
		return Descriptor{}, fmt.Errorf("%w: descriptor of %d entries does not match the seqs %d to %d",
			ErrMalformed, d.Entries, d.FirstSeq, d.LastSeq)
	}
	return d, nil
}
