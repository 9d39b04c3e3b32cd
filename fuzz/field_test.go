package fuzz

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strconv"
)

// A field is a location in a piece that an edit can change.
type field struct {
	name string
	at   int
	size int
	as   encoding
	row  int // the table record that it belongs to, from 1; 0 for none
}

type encoding uint8

const (
	fixed   encoding = iota // little-endian, size bytes
	uvarint                 // as in encoding/binary; its length may change
	varint
	decimal // a number as text
	octets  // a key, hash or value, changed byte by byte
	counted // octets preceded by a u32 length, which is kept in sync
)

// number returns the field's value. For octets, it is the first byte.
func (f *field) number(b []byte) uint64 {
	b = b[f.at : f.at+f.size]
	switch f.as {
	case uvarint:
		v, _ := binary.Uvarint(b)
		return v
	case varint:
		v, _ := binary.Varint(b)
		return uint64(v)
	case decimal:
		v, _ := strconv.ParseUint(string(b), 10, 64)
		return v
	case octets, counted:
		b = b[:min(len(b), 1)]
	}
	var word [8]byte
	copy(word[:], b)
	return binary.LittleEndian.Uint64(word[:])
}

// put returns b with the field set to v. Octets are set from the low bytes of v.
func (f *field) put(b []byte, v uint64) []byte {
	word := binary.LittleEndian.AppendUint64(nil, v)
	switch f.as {
	case uvarint:
		word = binary.AppendUvarint(nil, v)
	case varint:
		word = binary.AppendVarint(nil, int64(v))
	case decimal:
		word = strconv.AppendUint(nil, v, 10)
	default:
		n := min(f.size, len(word))
		copy(b[f.at:], word[:n])
		return b
	}
	return slices.Replace(b, f.at, f.at+f.size, word...)
}

// change returns b with the field changed. how selects the kind of change, and arg its size.
func (f *field) change(b []byte, how uint8, arg uint16, others []field) []byte {
	switch f.as {
	case octets:
		return f.changeOctets(b, how, int(arg))
	case counted:
		inner := field{size: f.size - 4, as: octets}
		body := inner.changeOctets(bytes.Clone(b[f.at+4:f.at+f.size]), how, int(arg))
		return slices.Replace(b, f.at, f.at+f.size, append(binary.LittleEndian.AppendUint32(nil, uint32(len(body))), body...)...)
	}
	old, n := f.number(b), uint64(arg)
	switch how % 12 {
	case 0, 1, 2:
		return f.put(b, old+1) // off by one
	case 3:
		return f.put(b, old-1)
	case 4:
		return f.put(b, uint64(len(b)-f.at)-n%32) // about the remaining length
	case 5:
		return f.put(b, old+n)
	case 6:
		return f.put(b, old-n)
	case 7:
		return f.put(b, n)
	case 8:
		return f.put(b, ^n) // near the maximum
	case 9:
		return f.put(b, 1<<(n%64))
	case 10:
		return f.put(b, old^1<<(n%uint64(8*max(f.size, 1))))
	}
	return f.put(b, others[int(arg)%len(others)].number(b)) // the value of another field
}

func (f *field) changeOctets(b []byte, how uint8, arg int) []byte {
	if f.size == 0 {
		return slices.Insert(b, f.at, byte(arg))
	}
	at := f.at + arg%f.size
	switch how % 5 {
	case 0:
		b[at] ^= 1 << (arg / f.size % 8)
	case 1:
		b[at]++
	case 2:
		clear(b[at : f.at+f.size])
	case 3:
		return slices.Delete(b, at, at+1)
	case 4:
		return slices.Insert(b, at, byte(arg>>8))
	}
	return b
}

// A layout finds the fields of a piece in order. If an earlier edit has truncated the piece, the
// fields end there.
type layout struct {
	b      []byte
	at     int
	row    int
	fields []field
}

func (l *layout) add(name string, size int, as encoding) uint64 {
	if size < 0 || size > len(l.b)-l.at {
		l.at = len(l.b)
		return 0
	}
	f := field{name: name, at: l.at, size: size, as: as, row: l.row}
	l.fields = append(l.fields, f)
	l.at += size
	return f.number(l.b)
}

func (l *layout) fixed(name string, size int) uint64 { return l.add(name, size, fixed) }

func (l *layout) uvarint(name string) uint64 {
	_, n := binary.Uvarint(l.b[l.at:])
	return l.add(name, max(n, 0), uvarint)
}

func (l *layout) varint(name string) {
	_, n := binary.Varint(l.b[l.at:])
	l.add(name, max(n, 0), varint)
}

func (l *layout) octets(name string, n uint64) { l.add(name, int(min(n, 1<<30)), octets) }

func (l *layout) counted(name string) {
	if len(l.b)-l.at >= 4 {
		l.add(name, 4+int(u32(l.b[l.at:])), counted)
	} else {
		l.at = len(l.b)
	}
}

// rest treats the remaining bytes as octets.
func (l *layout) rest(name string) { l.add(name, len(l.b)-l.at, octets) }

func (l *layout) done() bool { return l.at == len(l.b) }
