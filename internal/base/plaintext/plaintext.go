package plaintext

import (
	"bytes"
	"io"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const byteOrderMark = "\ufeff"

// NewReader converts in to UTF-8, and removes its byte-order mark. Without such a mark, the text is in
// the encoding unmarked. Invalid UTF-8 passes unchanged if unmarked is encoding.Nop, but any other
// decoder replaces invalid bytes with U+FFFD, for which a caller that stores the text must check.
func NewReader(in io.Reader, unmarked encoding.Encoding) io.Reader {
	return transform.NewReader(in, unicode.BOMOverride(unmarked.NewDecoder()))
}

// Decode normalizes text written by Windows shells and editors: it decodes UTF-16 and converts CRLF
// to LF. It removes a byte-order mark from the start of every line, because joined files keep
// theirs. If b is invalid in its encoding, the result is invalid UTF-8.
func Decode(b []byte) string {
	return strings.ReplaceAll(DecodeDocument(b), "\n"+byteOrderMark, "\n")
}

// DecodeDocument is like Decode, but removes only a leading byte-order mark.
func DecodeDocument(b []byte) string {
	text, _, _ := transform.String(unicode.BOMOverride(transform.Nop), string(b)) // These decoders never fail.
	if strings.Contains(text, "\ufffd") && !isSpelledBy(text, b) {
		// The caller would take the decoder's replacement for a character of the file.
		text = strings.ReplaceAll(text, "\ufffd", "\xff")
	}
	return strings.ReplaceAll(text, "\r\n", "\n")
}

// isSpelledBy reports whether b is exactly text, in UTF-8 or in UTF-16 with a byte-order mark.
func isSpelledBy(text string, b []byte) bool {
	if strings.TrimPrefix(string(b), byteOrderMark) == text {
		return true
	}
	for _, order := range []unicode.Endianness{unicode.LittleEndian, unicode.BigEndian} {
		wide, err := unicode.UTF16(order, unicode.UseBOM).NewEncoder().Bytes([]byte(text))
		if err == nil && bytes.Equal(wide, b) {
			return true
		}
	}
	return false
}

// DecodeLines is like Decode for formats in which every line is terminated, such as signed notes.
// Unless the result is empty, it ends with exactly one newline.
func DecodeLines(b []byte) string {
	text := strings.TrimRight(Decode(b), "\r\n")
	if text == "" {
		return ""
	}
	return text + "\n"
}
