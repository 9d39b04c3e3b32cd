package jsonenc

import (
	"encoding/base64"
	"encoding/binary"
	"slices"
)

// base64Pairs maps 12 bits to their two base64 digits, in little-endian order.
var base64Pairs = func() (pairs [1 << 12]uint16) {
	const digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
	for i := range pairs {
		pairs[i] = uint16(digits[i>>6]) | uint16(digits[i&63])<<8
	}
	return pairs
}()

// AppendStdBase64 is equivalent to base64.StdEncoding.AppendEncode, but encodes six bytes at a time.
// Encoding is the largest cost of a page of binary values.
func AppendStdBase64(dst, src []byte) []byte {
	dst = slices.Grow(dst, base64.StdEncoding.EncodedLen(len(src)))
	out := dst[len(dst):cap(dst)]
	for ; len(src) >= 8 && len(out) >= 8; src, out = src[6:], out[8:] {
		v := binary.BigEndian.Uint64(src)
		binary.LittleEndian.PutUint64(out, uint64(base64Pairs[v>>52])|uint64(base64Pairs[v>>40&0xfff])<<16|
			uint64(base64Pairs[v>>28&0xfff])<<32|uint64(base64Pairs[v>>16&0xfff])<<48)
	}
	return base64.StdEncoding.AppendEncode(dst[:cap(dst)-len(out)], src)
}

// AppendBase64 appends b as a JSON string in base64.
func AppendBase64(dst, b []byte) []byte {
	dst = append(dst, '"')
	dst = base64.StdEncoding.AppendEncode(dst, b)
	return append(dst, '"')
}
