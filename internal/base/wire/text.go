package wire

import "encoding/binary"

// Text reads a string of at most limit bytes, prefixed with its two-byte big-endian length.
func (d *Decoder) Text(limit int) string {
	n := d.BE16()
	if int(n) > limit {
		d.Fail()
	}
	return string(d.Take(uint64(n)))
}

// AppendText appends s in the format that Text reads, truncating it to limit bytes.
func AppendText(b []byte, s string, limit int) []byte {
	s = s[:min(len(s), limit)]
	return append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...)
}

// AppendBytes appends a field that is prefixed with its length as a uvarint.
func AppendBytes[T ~string | ~[]byte](b []byte, field T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(field))), field...)
}

// AppendBool appends v in the format that Bool reads.
func AppendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}
