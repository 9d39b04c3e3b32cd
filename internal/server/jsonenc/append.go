package jsonenc

import (
	"encoding/base64"
	"encoding/binary"
	"time"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/merkle"
)

// AppendString appends s, which must be UTF-8, as a JSON string.
func AppendString[T string | []byte](dst []byte, s T) []byte {
	dst = append(dst, '"')
	dst = AppendEscaped(dst, s)
	return append(dst, '"')
}

// AppendEscaped appends s, escaped for use inside a JSON string. It escapes only what JSON requires
// (RFC 8259 §7) and works byte by byte, so a long string can be split anywhere and appended in
// chunks.
func AppendEscaped[T string | []byte](dst []byte, s T) []byte {
	from := 0
	for i := 0; i < len(s); i++ {
		for i+8 < len(s) && !needsEscape(wordAt(s, i)) {
			i += 8
		}
		b := s[i]
		if b >= 0x20 && b != '"' && b != '\\' {
			continue
		}
		dst = append(dst, s[from:i]...)
		from = i + 1
		switch b {
		case '"', '\\':
			dst = append(dst, '\\', b)
		case '\n':
			dst = append(dst, '\\', 'n')
		case '\r':
			dst = append(dst, '\\', 'r')
		case '\t':
			dst = append(dst, '\\', 't')
		default:
			dst = append(dst, '\\', 'u', '0', '0', "0123456789abcdef"[b>>4], "0123456789abcdef"[b&15])
		}
	}
	return append(dst, s[from:]...)
}

// Multiplying a byte by eachByte repeats it in all eight bytes of a word.
const eachByte = 0x0101010101010101

// wordAt returns the eight bytes at s[i:]. It compiles to one load.
func wordAt[T string | []byte](s T, i int) uint64 {
	s = s[i : i+8]
	return uint64(s[0]) | uint64(s[1])<<8 | uint64(s[2])<<16 | uint64(s[3])<<24 |
		uint64(s[4])<<32 | uint64(s[5])<<40 | uint64(s[6])<<48 | uint64(s[7])<<56
}

// needsEscape reports whether a byte of w is a control character, a quote or a backslash. Each
// subtraction sets the top bit of any byte that is less than the value subtracted from it.
func needsEscape(w uint64) bool {
	below := (w - 0x20*eachByte) | (w ^ '"'*eachByte - eachByte) | (w ^ '\\'*eachByte - eachByte)
	return below&^w&(0x80*eachByte) != 0
}

// AppendBytesField appends "name":"…" when b is UTF-8, and "name_b64":"…" when it is not.
func AppendBytesField(dst []byte, name string, b []byte) []byte {
	dst = append(dst, '"')
	dst = append(dst, name...)
	if utf8.Valid(b) {
		dst = append(dst, `":`...)
		return AppendString(dst, b)
	}
	dst = append(dst, `_b64":"`...)
	dst = base64.StdEncoding.AppendEncode(dst, b)
	return append(dst, '"')
}

// AppendHash appends h as a JSON string in hexadecimal.
func AppendHash(dst []byte, h merkle.Hash) []byte {
	dst = append(dst, '"')
	for i := 0; i < len(h); i += 4 {
		dst = binary.BigEndian.AppendUint64(dst, hexDigits(binary.BigEndian.Uint32(h[i:])))
	}
	return append(dst, '"')
}

// hexDigits returns the eight hexadecimal digits of v, one in each byte.
func hexDigits(v uint32) uint64 {
	w := uint64(v)
	w = (w | w<<16) & 0x0000ffff0000ffff
	w = (w | w<<8) & 0x00ff00ff00ff00ff
	w = (w | w<<4) & (0x0f * eachByte)
	letters := (w + 6*eachByte) >> 4 & eachByte
	return w + '0'*eachByte + letters*('a'-'0'-10)
}

// AppendHashes appends an array of hashes.
func AppendHashes(dst []byte, hashes []merkle.Hash) []byte {
	return AppendArray(dst, hashes, AppendHash)
}

// AppendArray appends an array whose items are encoded by appendItem.
func AppendArray[T any](dst []byte, items []T, appendItem func([]byte, T) []byte) []byte {
	dst = append(dst, '[')
	for i, item := range items {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendItem(dst, item)
	}
	return append(dst, ']')
}

// AppendTime appends an entry's time: RFC 3339 in UTC with six digits, without quotes.
func AppendTime(dst []byte, micros int64) []byte {
	t := time.UnixMicro(micros).UTC()
	year, month, day := t.Date()
	if micros < 0 || year > 9999 {
		return t.AppendFormat(dst, "2006-01-02T15:04:05.000000Z")
	}
	dst = append(dst, "YYYY-MM-DDThh:mm:ss.ffffffZ"...)
	text := dst[len(dst)-27:]
	put := func(at int, v uint32) { text[at], text[at+1] = byte('0'+v/10), byte('0'+v%10) }
	second, fraction := uint32(micros/1e6%86400), uint32(micros%1e6)
	put(0, uint32(year)/100)
	put(2, uint32(year)%100)
	put(5, uint32(month))
	put(8, uint32(day))
	put(11, second/3600)
	put(14, second/60%60)
	put(17, second%60)
	put(20, fraction/10000)
	put(22, fraction/100%100)
	put(24, fraction%100)
	return dst
}
