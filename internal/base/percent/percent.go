package percent

import "strings"

// Encode returns s as a query value or a path segment.
func Encode(s string) string { return string(Append(make([]byte, 0, 128), s, ".")) }

// Append appends s to dst. It encodes every byte but letters, digits, "-", "_", "~" and those in
// plain.
func Append[T string | []byte](dst []byte, s T, plain string) []byte {
	const hex = "0123456789ABCDEF"
	for i := range len(s) {
		switch c := s[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '-', c == '_', c == '~',
			strings.IndexByte(plain, c) >= 0:
			dst = append(dst, c)
		default:
			dst = append(dst, '%', hex[c>>4], hex[c&15])
		}
	}
	return dst
}
