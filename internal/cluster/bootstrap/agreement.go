package bootstrap

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
)

// An agreement is encoded as the instance IDs in plan order, 8 big-endian bytes each, in unpadded
// base64url (docs/reference/format/transport.md). The empty string means no agreement.
var agreedText = base64.RawURLEncoding

// FormatAgreed encodes an agreement.
func FormatAgreed(agreed []uint64) string {
	b := make([]byte, 0, 8*len(agreed))
	for _, i := range agreed {
		b = binary.BigEndian.AppendUint64(b, i)
	}
	return agreedText.EncodeToString(b)
}

var errAgreed = errors.New("bootstrap: malformed agreement")

// ParseAgreed decodes the output of FormatAgreed.
func ParseAgreed(text string) ([]uint64, error) {
	if text == "" {
		return nil, nil
	}
	if len(text) > agreedText.EncodedLen(8*MaxInitialMembers) {
		return nil, fmt.Errorf("%w: more than %d initial members", errAgreed, MaxInitialMembers)
	}
	b, err := agreedText.Strict().DecodeString(text)
	if err != nil || len(b)%8 != 0 {
		return nil, fmt.Errorf("%w: %q", errAgreed, text)
	}
	agreed := make([]uint64, len(b)/8)
	for i := range agreed {
		agreed[i] = binary.BigEndian.Uint64(b[8*i:])
		if agreed[i] == 0 {
			return nil, fmt.Errorf("%w: instance 0", errAgreed)
		}
	}
	return agreed, nil
}
