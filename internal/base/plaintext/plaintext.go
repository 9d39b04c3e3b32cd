// Package plaintext decodes the text files that users edit or create with shell redirection.
package plaintext

import (
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// Decode normalizes text written by Windows shells and editors: it decodes UTF-16, removes a
// byte-order mark and converts CRLF to LF.
func Decode(b []byte) string {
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
	return strings.ReplaceAll(strings.TrimPrefix(text, "\ufeff"), "\r\n", "\n")
}
