package plaintext

import (
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

const byteOrderMark = "\ufeff"

// Decode normalizes text written by Windows shells and editors: it decodes UTF-16 and converts CRLF
// to LF. It removes a byte-order mark from the start of every line, because joined files keep
// theirs.
func Decode(b []byte) string {
	return strings.ReplaceAll(DecodeDocument(b), "\n"+byteOrderMark, "\n")
}

// DecodeDocument is like Decode, but removes only a leading byte-order mark.
func DecodeDocument(b []byte) string {
	text := string(b)
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if len(b) >= 2 && len(b)%2 == 0 && order.Uint16(b) == '\ufeff' {
			units := make([]uint16, len(b)/2)
			for i := range units {
				units[i] = order.Uint16(b[2*i:])
			}
			text = string(utf16.Decode(units))
		}
	}
	return strings.ReplaceAll(strings.TrimPrefix(text, byteOrderMark), "\r\n", "\n")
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
