package access

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/wire"
)

// A table is encoded in the manifest as:
//
//	version u8, 1 · prefix length uvarint · prefix · revision uvarint
//	key count uvarint, per key: name length uvarint · name · value length uvarint · value
//
// Access keys are sorted by name. The table of an unprotected ledger encodes to zero bytes.
const codecVersion = 1

// ErrMalformed indicates that an encoded table is invalid.
var ErrMalformed = errors.New("access: malformed key table")

// Encode returns the table's deterministic encoding.
func (t *Table) Encode() []byte {
	if t == nil {
		return nil
	}
	b := appendText([]byte{codecVersion}, t.prefix)
	b = binary.AppendUvarint(b, t.revision)
	b = binary.AppendUvarint(b, uint64(t.count))
	for _, name := range slices.Sorted(t.values.names) {
		b = appendText(appendText(b, name), t.Value(name))
	}
	return b
}

func appendText[T string | []byte](dst []byte, s T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

// Decode parses the output of Encode. Its only error is ErrMalformed.
func Decode(b []byte) (*Table, error) {
	if len(b) == 0 {
		return nil, nil
	}
	d := wire.NewDecoder(b)
	if d.U8() != codecVersion {
		return nil, ErrMalformed
	}
	t := &Table{prefix: string(d.Take(d.Uvarint())), revision: d.Uvarint()}
	n := d.Count(d.Uvarint(), 2)
	last := ""
	for i := range n {
		name, value := string(d.Take(d.Uvarint())), d.Take(d.Uvarint())
		if d.Failed() || (i > 0 && name <= last) {
			return nil, ErrMalformed
		}
		last = name
		t.setKey(name, append([]byte{}, value...), false)
	}
	if !d.Done() || t.prefix == "" || t.revision == 0 {
		return nil, ErrMalformed
	}
	return t, nil
}
