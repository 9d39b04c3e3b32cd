package index

import (
	"bytes"
	"encoding/binary"
	"math"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
)

// Type is the type of an indexed field.
type Type string

// The types of fields.
const (
	Text   Type = "text"   // strings by their content; numbers and booleans by their literal
	Number Type = "number" // JSON numbers, exactly
	Time   Type = "time"   // RFC 3339 strings and dates, to the microsecond
)

// MaxValueBytes limits an indexed text, and the significant digits of a number.
const MaxValueBytes = 512

// Encoded values sort in the same order as the values themselves, and no encoded value is a prefix
// of another.

const textEnd = "\x00\x01"

// appendText encodes a zero byte as 00 FF, and ends with 00 01.
func appendText[T string | []byte](dst []byte, text T) []byte {
	for i := range len(text) {
		dst = append(dst, text[i])
		if text[i] == 0 {
			dst = append(dst, 0xff)
		}
	}
	return append(dst, textEnd...)
}

func textBytes(text []byte) int { return len(text) + bytes.Count(text, []byte{0}) + len(textEnd) }

// parseText decodes b, which must be exactly one text.
func parseText(b []byte) (text []byte, ok bool) {
	text, ok = bytes.CutSuffix(b, []byte(textEnd))
	if ok && bytes.IndexByte(text, 0) >= 0 {
		text = bytes.ReplaceAll(text, []byte{0, 0xff}, []byte{0})
		ok = bytes.Equal(appendText(nil, text), b)
	}
	return text, ok
}

// The first byte of a number.
const (
	negative = 1
	zero     = 2
	positive = 3
)

// appendNumber encodes the sign and, unless n is zero, the exponent, the digits and a zero byte. In
// a negative number, the bytes after the sign are inverted. It reports whether n is within limits.
func appendNumber(dst []byte, n jsonfilter.Decimal) ([]byte, bool) {
	if len(n.Digits) > MaxValueBytes || n.Exponent < math.MinInt16 || n.Exponent > math.MaxInt16 {
		return dst, false
	}
	dst = append(dst, byte(zero+n.Sign))
	if n.Sign == 0 {
		return dst, true
	}
	start := len(dst)
	dst = binary.BigEndian.AppendUint16(dst, uint16(n.Exponent-math.MinInt16))
	dst = append(append(dst, n.Digits...), 0)
	for i := start; n.Sign < 0 && i < len(dst); i++ {
		dst[i] = ^dst[i]
	}
	return dst, true
}

// appendTime encodes the microseconds since the epoch, rounded down, with the sign bit inverted.
func appendTime(dst []byte, t time.Time) []byte {
	return binary.BigEndian.AppendUint64(dst, uint64(t.UnixMicro())^1<<63)
}

// encodedBytes returns the length of the value at the start of b, or 0 if there is none.
func (t Type) encodedBytes(b []byte) int {
	const header = 1 + 2 // of a number
	after := func(start int, end string) int {
		if i := bytes.Index(b[start:], []byte(end)); i >= 0 {
			return start + i + len(end)
		}
		return 0
	}
	switch {
	case t == Text:
		return after(0, textEnd)
	case t == Time && len(b) >= 8:
		return 8
	case t != Number || len(b) == 0:
	case b[0] == zero:
		return 1
	case b[0] == positive && len(b) > header:
		return after(header, "\x00")
	case b[0] == negative && len(b) > header:
		return after(header, "\xff")
	}
	return 0
}
