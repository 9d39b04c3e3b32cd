package listwire

import (
	"encoding/binary"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/wire"
)

// Media types. Each is that of both a request and its response.
const (
	// MediaType is for a list of keys, and for a page of entries.
	MediaType = "application/vnd.scribe.list"
	// WritesMediaType is for a list of writes, and for their results.
	WritesMediaType = "application/vnd.scribe.writes"
)

// ExpiredParameter follows MediaType in an Accept header to ask for the flag Expired, which older
// decoders reject.
const ExpiredParameter = "expired=1"

// A decoder reads the types of the format.
type decoder struct{ wire.Decoder }

func (d *decoder) bytes() []byte { return d.Take(d.Uvarint()) }

// decodeAll calls read until b is exhausted, and each after every complete item.
func decodeAll(b []byte, read func(*decoder), each func() error) error {
	d := decoder{wire.NewDecoder(b)}
	for d.Left() > 0 {
		read(&d)
		if d.Failed() {
			break
		}
		if err := each(); err != nil {
			return err
		}
	}
	return d.end()
}

// end returns an error unless the input was well-formed and has been read completely.
func (d *decoder) end() error {
	if !d.Done() {
		return fmt.Errorf("malformed binary list at byte %d", d.Offset())
	}
	return nil
}

func appendUint(b []byte, n uint64) []byte { return binary.AppendUvarint(b, n) }

// AppendKey appends an item of a list of keys.
func AppendKey(b []byte, key string) []byte { return wire.AppendBytes(b, key) }

// DecodeKeys calls each for every key of a list, and returns its first error.
func DecodeKeys(b []byte, each func(key []byte) error) error {
	var key []byte
	return decodeAll(b, func(d *decoder) { key = d.bytes() }, func() error { return each(key) })
}
