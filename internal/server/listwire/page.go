package listwire

import (
	"encoding/binary"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/merkle"
)

// The first byte of an item of a page is one of these, or the op of an entry.
const (
	tagTrailer = 0
	maxOp      = 3
	tagAbsent  = 0xff
)

// Flags describe the value of an entry.
type Flags uint8

const (
	HasValue Flags = 1 << iota
	Erased
	KeyMissing
	Lost
	Expired // accompanies Erased, and only if the request has ExpiredParameter

	allFlags = HasValue | Erased | KeyMissing | Lost | Expired
)

// Sizes of the fields of an encrypted entry.
const (
	subjectIDSize = 16
	saltSize      = 32
)

// An Entry has the fields of an entry in JSON.
type Entry struct {
	Op                     uint8 // as in a record
	Flags                  Flags
	Seq                    uint64
	Time                   int64 // microseconds since the Unix epoch
	Leaf                   merkle.Hash
	Key                    []byte
	ContentType, Principal []byte
	BatchFirst, BatchCount uint64
	SubjectID              []byte // empty unless the value is encrypted
	Subject, Salt          []byte // empty unless the value was decrypted
	Size                   uint64
	Value                  []byte // only with HasValue; set by DecodePage
}

// AppendEntry appends e without its value. With HasValue, the caller must then append e.Size bytes.
func AppendEntry(b []byte, e *Entry) []byte {
	b = binary.AppendVarint(appendUint(append(b, e.Op, byte(e.Flags)), e.Seq), e.Time)
	b = append(b, e.Leaf[:]...)
	b = wire.AppendBytes(wire.AppendBytes(wire.AppendBytes(b, e.Key), e.ContentType), e.Principal)
	b = appendUint(appendUint(b, e.BatchFirst), e.BatchCount)
	b = wire.AppendBytes(wire.AppendBytes(wire.AppendBytes(b, e.SubjectID), e.Subject), e.Salt)
	return appendUint(b, e.Size)
}

func (d *decoder) entry(op uint8, e *Entry) {
	e.Op, e.Flags, e.Seq, e.Time = op, Flags(d.U8()), d.Uvarint(), d.Varint()
	d.Copy(e.Leaf[:])
	e.Key, e.ContentType, e.Principal = d.bytes(), d.bytes(), d.bytes()
	e.BatchFirst, e.BatchCount = d.Uvarint(), d.Uvarint()
	e.SubjectID, e.Subject, e.Salt = d.bytes(), d.bytes(), d.bytes()
	e.Size, e.Value = d.Uvarint(), nil
	if e.Flags&HasValue != 0 {
		e.Value = d.Take(e.Size)
	}
	d.FailIf(op > maxOp || e.Flags&^allFlags != 0 ||
		(len(e.SubjectID) != 0 && len(e.SubjectID) != subjectIDSize) || (len(e.Salt) != 0 && len(e.Salt) != saltSize))
}

// AppendAbsent appends the item for a key that is not live.
func AppendAbsent(b []byte) []byte { return append(b, tagAbsent) }

// A Trailer ends a page. It has the fields of a JSON page other than its entries.
type Trailer struct {
	Next, Index string

	// For an index query that reports its coverage:
	HasCoverage, IsUncoveredExact bool
	Uncovered                     uint64

	// For a read of many keys:
	Size      uint64 // number of entries in the state that was read
	Position  string
	Remaining uint64
}

// AppendTrailer completes a page.
func AppendTrailer(b []byte, t *Trailer) []byte {
	b = wire.AppendBytes(wire.AppendBytes(append(b, tagTrailer), t.Next), t.Index)
	b = appendUint(wire.AppendBool(wire.AppendBool(b, t.HasCoverage), t.IsUncoveredExact), t.Uncovered)
	return appendUint(wire.AppendBytes(appendUint(b, t.Size), t.Position), t.Remaining)
}

// DecodePage calls each for every item of a page, with nil for a key that is not live. It returns
// the first error of each.
func DecodePage(b []byte, each func(*Entry) error) (t Trailer, err error) {
	d, e := decoder{wire.NewDecoder(b)}, new(Entry)
	for tag := d.U8(); tag != tagTrailer; tag = d.U8() {
		if tag == tagAbsent {
			err = each(nil)
		} else {
			d.entry(tag, e)
			if !d.Failed() {
				err = each(e)
			}
		}
		if err != nil {
			return t, err
		}
	}
	t.Next, t.Index = string(d.bytes()), string(d.bytes())
	t.HasCoverage, t.IsUncoveredExact, t.Uncovered = d.Bool(), d.Bool(), d.Uvarint()
	t.Size, t.Position, t.Remaining = d.Uvarint(), string(d.bytes()), d.Uvarint()
	return t, d.end()
}
