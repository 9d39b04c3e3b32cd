package wire

import "encoding/binary"

// Decoder takes fields off the front of its bytes. The zero Decoder has none. One goroutine uses it.
type Decoder struct {
	b      []byte // ends at the first field that did not fit, so that no later one can
	at     int
	failed bool
}

// NewDecoder reads b, which must not change while slices of it are in use.
func NewDecoder(b []byte) Decoder { return Decoder{b: b} }

// Fail makes the decoder fail as if a field had not fitted here. It is for values that a format does not allow.
func (d *Decoder) Fail() {
	d.b = d.b[:d.at]
	d.failed = true
}

// Failed says whether a field did not fit, or Fail was called.
func (d *Decoder) Failed() bool { return d.failed }

// Done says whether all fields fitted and nothing is left.
func (d *Decoder) Done() bool { return !d.failed && d.at == len(d.b) }

// Offset is how many bytes were read. After a failure it is where the field begins that did not fit.
func (d *Decoder) Offset() int { return d.at }

// Left is how many bytes are still to be read; 0 after a failure.
func (d *Decoder) Left() int { return len(d.b) - d.at }

// Take returns the next n bytes, a slice of what is decoded that no append can run over; nil when there are fewer.
func (d *Decoder) Take(n uint64) []byte {
	if n > uint64(len(d.b)-d.at) {
		d.Fail()
		return nil
	}
	at := d.at
	d.at += int(n)
	return d.b[at:d.at:d.at]
}

// Copy fills dst, such as a hash, with the next len(dst) bytes. When there are fewer it leaves dst as it is.
func (d *Decoder) Copy(dst []byte) { copy(dst, d.Take(uint64(len(dst)))) }

// Count returns n, the number of items that follow, if as many can: each has at least size bytes, and size is not 0.
// Otherwise the decoder fails, and the number is 0.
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

// Uvarint reads an unsigned integer as binary.AppendUvarint writes it. Longer forms of the same number are taken, too.
func (d *Decoder) Uvarint() uint64 {
	v, n := binary.Uvarint(d.b[d.at:])
	if n <= 0 {
		d.Fail()
		return 0
	}
	d.at += n
	return v
}

// Varint reads a signed integer as binary.AppendVarint writes it.
func (d *Decoder) Varint() int64 {
	v, n := binary.Varint(d.b[d.at:])
	if n <= 0 {
		d.Fail()
		return 0
	}
	d.at += n
	return v
}
