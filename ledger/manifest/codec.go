package manifest

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/merkle"
)

// The encoding, little-endian; strings and byte strings are a length u32 and the bytes:
//
//	magic 8 · format version u32
//	version u64 · cluster id · applied index u64 · applied term u64 · last time u64
//	recorded u32, per segment: last seq u64 · root 32 · object
//	compactions u32, per compaction: first seq u64 · last seq u64
//	frontier · members · idempotency · access, from version 3 on · tree size u64
//	segments u32, per segment: first seq u64 · last seq u64 · entries u64 · bytes u64 · root 32 · first time u64
//	                         · last time u64 · tier u8 · min key · max key · object
//	object: name, empty for none, and otherwise bytes u64 · SHA-256 32 · meta offset u64
//	settings u32, per setting: name · value
//	xxhash64 of everything before u64
const (
	magic       = "SCRBMAN\n"
	versionOpen = 2 // an unprotected ledger; version 1 did not record objects
	versionKeys = 3 // a ledger with access keys

	recordedLen   = 8 + merkle.HashSize + 4
	rangeLen      = 2 * 8
	minSegmentLen = 6*8 + merkle.HashSize + 1 + 3*4
	minSettingLen = 2 * 4
	sumLen        = 8
)

// A DecodeError reports the offset and cause of an invalid manifest. The caller adds the file name.
type DecodeError struct {
	Offset int64
	Reason string
}

func (e *DecodeError) Error() string {
	return fmt.Sprintf("manifest: at offset %d: %s", e.Offset, e.Reason)
}

// Append appends the deterministic encoding of s to dst. s must be valid, or Decode will reject it.
func (s *State) Append(dst []byte) []byte {
	le := binary.LittleEndian
	start := len(dst)
	dst = append(dst, magic...)
	dst = le.AppendUint32(dst, s.formatVersion())
	dst = le.AppendUint64(dst, s.Version)
	dst = appendBytes(dst, s.ClusterID)
	dst = le.AppendUint64(dst, s.AppliedIndex)
	dst = le.AppendUint64(dst, s.AppliedTerm)
	dst = le.AppendUint64(dst, uint64(s.LastTime))
	dst = le.AppendUint32(dst, uint32(len(s.Recorded)))
	for i := range s.Recorded { // the first seq is implied by the previous segment
		dst = append(le.AppendUint64(dst, s.Recorded[i].LastSeq), s.Recorded[i].Root[:]...)
		dst = s.Recorded[i].Object.append(dst)
	}
	dst = le.AppendUint32(dst, uint32(len(s.Merges)))
	for _, r := range s.Merges {
		dst = le.AppendUint64(le.AppendUint64(dst, r.FirstSeq), r.LastSeq)
	}
	dst = appendBytes(dst, s.Frontier)
	dst = appendBytes(dst, s.Members)
	dst = appendBytes(dst, s.Idempotency)
	if len(s.Access) > 0 {
		dst = appendBytes(dst, s.Access)
	}
	dst = le.AppendUint64(dst, s.TreeSize)
	dst = le.AppendUint32(dst, uint32(len(s.Segments)))
	for i := range s.Segments {
		dst = s.Segments[i].append(dst)
	}
	dst = le.AppendUint32(dst, uint32(len(s.Settings)))
	for _, v := range s.Settings {
		dst = appendBytes(appendBytes(dst, v.Name), v.Value)
	}
	return le.AppendUint64(dst, xxhash.Sum64(dst[start:]))
}

// formatVersion returns the lowest version that can represent s, so that older binaries can read as
// many manifests as possible.
func (s *State) formatVersion() uint32 {
	if len(s.Access) > 0 {
		return versionKeys
	}
	return versionOpen
}

// Encode returns the encoding of s.
func (s *State) Encode() []byte { return s.Append(nil) }

func (g *Segment) append(dst []byte) []byte {
	le := binary.LittleEndian
	for _, v := range [...]uint64{g.FirstSeq, g.LastSeq, g.Entries, g.Bytes} {
		dst = le.AppendUint64(dst, v)
	}
	dst = append(dst, g.Root[:]...)
	dst = le.AppendUint64(dst, uint64(g.FirstTime))
	dst = le.AppendUint64(dst, uint64(g.LastTime))
	dst = append(dst, byte(g.Tier))
	dst = appendBytes(dst, g.MinKey)
	dst = appendBytes(dst, g.MaxKey)
	return g.Object.append(dst)
}

func appendBytes[T string | []byte](dst []byte, b T) []byte {
	return append(binary.LittleEndian.AppendUint32(dst, uint32(len(b))), b...)
}

// Decode decodes and validates a manifest, which must occupy all of b. The result does not alias b.
// All errors are of type *DecodeError.
func Decode(b []byte) (*State, error) {
	if len(b) < len(magic)+4+sumLen {
		return nil, &DecodeError{0, fmt.Sprintf("%d bytes is too short for a manifest", len(b))}
	}
	if string(b[:len(magic)]) != magic {
		return nil, &DecodeError{0, "bad magic number: the file is corrupt or is not a manifest"}
	}
	body, end := b[:len(b)-sumLen], len(b)-sumLen
	if got, want := xxhash.Sum64(body), binary.LittleEndian.Uint64(b[end:]); got != want {
		return nil, &DecodeError{int64(end), fmt.Sprintf("checksum is %016x, computed %016x", want, got)}
	}
	d := &decoder{wire.NewDecoder(body)}
	d.Take(uint64(len(magic)))
	version := d.LE32()
	if version < versionOpen || version > versionKeys {
		return nil, &DecodeError{int64(len(magic)), fmt.Sprintf("format version %d; this binary reads versions %d to %d: run the version that wrote it, or a newer one", version, versionOpen, versionKeys)}
	}
	s := d.decodeState(version)
	if d.Failed() {
		return nil, &DecodeError{int64(d.Offset()), "truncated"}
	}
	if !d.Done() {
		return nil, &DecodeError{int64(d.Offset()), fmt.Sprintf("%d trailing bytes", d.Left())}
	}
	if s.formatVersion() != version {
		return nil, &DecodeError{int64(len(magic)), fmt.Sprintf("format version %d does not match the content", version)}
	}
	if err := s.Validate(); err != nil {
		return nil, &DecodeError{0, err.Error()}
	}
	return s, nil
}

// decoder extends wire.Decoder with the manifest's types.
type decoder struct{ wire.Decoder }

func (d *decoder) decodeState(version uint32) *State {
	s := &State{Version: d.LE64(), ClusterID: d.string()}
	s.AppliedIndex, s.AppliedTerm, s.LastTime = d.LE64(), d.LE64(), int64(d.LE64())
	d.decodeRecorded(&s.SealPoint)
	s.Frontier, s.Members, s.Idempotency = d.bytes(), d.bytes(), d.bytes()
	if version >= versionKeys {
		s.Access = d.bytes()
	}
	s.TreeSize = d.LE64()
	if n := d.count(minSegmentLen); n > 0 {
		s.Segments = make([]Segment, n)
		for i := range s.Segments {
			s.Segments[i] = d.decodeSegment()
		}
	}
	if n := d.count(minSettingLen); n > 0 {
		s.Settings = make([]Setting, n)
		for i := range s.Settings {
			s.Settings[i] = Setting{Name: d.string(), Value: d.string()}
		}
	}
	return s
}

func (d *decoder) decodeRecorded(p *SealPoint) {
	if n := d.count(recordedLen); n > 0 {
		p.Recorded = make([]Recorded, n)
		next := uint64(0)
		for i := range p.Recorded {
			r := &p.Recorded[i]
			r.FirstSeq, r.LastSeq = next, d.LE64()
			d.Copy(r.Root[:])
			r.Object = d.decodeObject()
			next = r.LastSeq + 1
		}
	}
	if n := d.count(rangeLen); n > 0 {
		p.Merges = make([]Range, n)
		for i := range p.Merges {
			p.Merges[i] = Range{d.LE64(), d.LE64()}
		}
	}
}

func (d *decoder) decodeSegment() Segment {
	g := Segment{FirstSeq: d.LE64(), LastSeq: d.LE64(), Entries: d.LE64(), Bytes: d.LE64()}
	d.Copy(g.Root[:])
	g.FirstTime, g.LastTime = int64(d.LE64()), int64(d.LE64())
	g.Tier = Tier(d.U8())
	g.MinKey, g.MaxKey, g.Object = d.bytes(), d.bytes(), d.decodeObject()
	return g
}

// bytes returns a copy of the next byte string, or nil if it is empty.
func (d *decoder) bytes() []byte { return bytes.Clone(d.nonEmpty()) }

func (d *decoder) string() string { return string(d.nonEmpty()) }

func (d *decoder) nonEmpty() []byte {
	b := d.Take(uint64(d.LE32()))
	if len(b) == 0 {
		return nil
	}
	return b
}

// count reads the number of following items, each at least size bytes long.
func (d *decoder) count(size int) int { return d.Count(uint64(d.LE32()), size) }
