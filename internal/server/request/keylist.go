package request

import (
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/server/listwire"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// Limits of a request that reads many keys. The body has room for the longest keys in base64.
const (
	MaxListedKeys   = 1000
	MaxKeyListBytes = 8 << 20
)

// KeyListTooLarge returns the error for a key list that exceeds the limits.
func KeyListTooLarge() error {
	return &Error{Kind: BatchTooLarge, Detail: fmt.Sprintf("a read can have at most %d keys and %d bytes of body; "+
		"read the other keys with the as_of_seq of the first response", MaxListedKeys, MaxKeyListBytes)}
}

// DecodeKeyList decodes {"keys":["a",…]} or {"keys_b64":["YQ==",…]}. The list may be empty. Like
// DecodeJSON, it is strict, modifies body, and returns keys that alias it.
func DecodeKeyList(body []byte) (keys [][]byte, err error) {
	lists := 0
	err = DecodeObject(body, func(s *Scanner, name string) (known bool, err error) {
		if name != "keys" && name != "keys_b64" {
			return false, nil
		}
		if s.Null() {
			return true, nil
		}
		lists++
		return true, s.Array(func(i int) error {
			if len(keys) == MaxListedKeys {
				return KeyListTooLarge()
			}
			key, err := s.scanString()
			if err != nil {
				return atOp(err, i)
			}
			if name == "keys_b64" {
				key, err = s.decodeBase64(key)
				if err != nil {
					return atOp(err, i)
				}
			}
			if err := CheckKeyLength(len(key), command.MaxKeyBytes); err != nil {
				return atOp(err, i)
			}
			keys = append(keys, key)
			return nil
		})
	})
	switch {
	case err != nil:
		return nil, err
	case lists != 1:
		return nil, errMalformed(`the body must have either "keys" or "keys_b64"`)
	}
	return keys, nil
}

// DecodeBinaryKeyList is like DecodeKeyList for the binary form. It does not modify body.
func DecodeBinaryKeyList(body []byte) (keys [][]byte, err error) {
	err = listwire.DecodeKeys(body, func(key []byte) error {
		if len(keys) == MaxListedKeys {
			return KeyListTooLarge()
		}
		if err := CheckKeyLength(len(key), command.MaxKeyBytes); err != nil {
			return atOp(err, len(keys))
		}
		keys = append(keys, key)
		return nil
	})
	switch {
	case err == nil:
		return keys, nil
	case errors.As(err, new(*Error)):
		return nil, err
	}
	return nil, errMalformed(err.Error())
}
