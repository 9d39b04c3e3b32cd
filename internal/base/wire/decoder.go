package wire

import "encoding/binary"

// Decoder reads fields from a byte slice. The zero Decoder has no input. It is not safe for
// concurrent use.
type Decoder struct {
	b      []byte // truncated on failure, so that all later reads fail
	at     int
	failed bool
}

// NewDecoder returns a Decoder for b, which must not be modified while slices of it are in use.
func NewDecoder(b []byte) Decoder { return Decoder{b: b} }

// Fail puts the decoder in the failed state. Use it to reject a value that the format does not
// allow.
func (d *Decoder) Fail() {
	d.b = d.b[:d.at]
	d.failed = true
}

// Failed reports whether a read failed or Fail was called.
func (d *Decoder) Failed() bool { return d.failed }

// Done reports whether all reads succeeded and no input remains.
func (d *Decoder) Done() bool { return !d.failed && d.at == len(d.b) }

// Offset returns the number of bytes read. After a failure, it is the offset of the failed field.
func (d *Decoder) Offset() int { return d.at }

// Left returns the number of unread bytes, or 0 after a failure.
func (d *Decoder) Left() int { return len(d.b) - d.at }

// Take returns the next n bytes as a slice of the input with no spare capacity, or nil if fewer
// remain.
func (d *Decoder) Take(n uint64) []byte {
	if n > uint64(len(d.b)-d.at) {
		d.Fail()
		return nil
	}
	at := d.at
	d.at += int(n)
	return d.b[at:d.at:d.at]
}

// Copy fills dst with the next len(dst) bytes. If fewer remain, it leaves dst unchanged.
func (d *Decoder) Copy(dst []byte) { copy(dst, d.Take(uint64(len(dst)))) }

// Count returns n if the remaining input can hold n items of at least size bytes each. Otherwise
// the decoder fails and Count returns 0. size must be positive.
func (d *Decoder) Count(n uint64, size int) int {
	if n > uint64(len(d.b)-d.at)/uint64(size) {
		d.Fail()
		return 0
	}
	return int(n)
}

// U8 reads one byte.
func (d *Decoder) U8() uint8 {
	if d.at == len(d.b) {
		d.Fail()
		return 0
	}
	d.at++
	return d.b[d.at-1]
}

// Bool reads a byte that is 0 or 1.
func (d *Decoder) Bool() bool {
	if d.at < len(d.b) && d.b[d.at] > 1 {
		d.Fail()
	}
	return d.U8() == 1
}

// BE16 reads a big-endian integer of two bytes.
func (d *Decoder) BE16() uint16 {
	if b := d.Take(2); b != nil {
		return binary.BigEndian.Uint16(b)
	}
	return 0
}

// BE32 reads a big-endian integer of four bytes.
func (d *Decoder) BE32() uint32 {
	if b := d.Take(4); b != nil {
		return binary.BigEndian.Uint32(b)
	}
	return 0
}

// BE64 reads a big-endian integer of eight bytes.
func (d *Decoder) BE64() uint64 {
	if b := d.Take(8); b != nil {
		return binary.BigEndian.Uint64(b)
	}
	return 0
}

// LE16 reads a little-endian integer of two bytes.
func (d *Decoder) LE16() uint16 {
	if b := d.Take(2); b != nil {
		return binary.LittleEndian.Uint16(b)
	}
	return 0
}

// LE32 reads a little-endian integer of four bytes.
func (d *Decoder) LE32() uint32 {
	if b := d.Take(4); b != nil {
		return binary.LittleEndian.Uint32(b)
	}
	return 0
}

// LE64 reads a little-endian integer of eight bytes.
func (d *Decoder) LE64() uint64 {
	if b := d.Take(8); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

// Uvarint reads an unsigned varint in the format of binary.AppendUvarint. It also accepts
// non-minimal encodings.
func (d *Decoder) Uvarint() uint64 {
	v, n := binary.Uvarint(d.b[d.at:])
	if n <= 0 {
		d.Fail()
		return 0
	}
	d.at += n
	return v
}

// Varint reads a signed varint in the format of binary.AppendVarint.
func (d *Decoder) Varint() int64 {
	v, n := binary.Varint(d.b[d.at:])
	if n <= 0 {
		d.Fail()
		return 0
	}
	d.at += n
	return v
}
