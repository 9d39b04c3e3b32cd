package access

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/wire"
)

// The encoding of a table, as manifests keep it:
//
//	version u8, 1 · prefix length uvarint · prefix · basis uvarint
//	key count uvarint, per key: name length uvarint · name · value length uvarint · value
//
// Keys are in the order of their names. The table of an open ledger is no bytes at all.
const codecVersion = 1

// ErrMalformed says that bytes are no table.
var ErrMalformed = errors.New("access: malformed table of keys")

// Encode returns the table as bytes, the same on every member.
func (t *Table) Encode() []byte {
	if t == nil {
		return nil
	}
	b := appendText([]byte{codecVersion}, t.prefix)
	b = binary.AppendUvarint(b, t.basis)
	b = binary.AppendUvarint(b, uint64(len(t.values)))
	for _, name := range slices.Sorted(maps.Keys(t.values)) {
		b = appendText(appendText(b, name), t.values[name])
	}
	return b
}

func appendText[T string | []byte](dst []byte, s T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

// Decode reads what Encode wrote. Its error is ErrMalformed.
func Decode(b []byte) (*Table, error) {
	if len(b) == 0 {
		return nil, nil
	}
	d := wire.NewDecoder(b)
	if d.U8() != codecVersion {
		return nil, ErrMalformed
	}
	t := &Table{prefix: string(d.Take(d.Uvarint())), basis: d.Uvarint()}
	n := d.Count(d.Uvarint(), 2)
	t.values, t.keys = make(map[string][]byte, n), make(map[string]*holder, n)
	t.secrets = make(map[Hash]*holder, n)
	last := ""
	for i := range n {
		name, value := string(d.Take(d.Uvarint())), d.Take(d.Uvarint())
		if d.Failed() || i > 0 && name <= last {
			return nil, ErrMalformed
		}
		last = name
		t.set(name, append([]byte{}, value...))
	}
	if !d.Done() || t.prefix == "" || t.basis == 0 {
		return nil, ErrMalformed
	}
	return t, nil
}
