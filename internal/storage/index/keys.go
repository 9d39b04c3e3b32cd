package index

import (
	"bytes"
	"encoding/binary"

	"github.com/scribe-ledger/scribe/internal/storage/system"
)

// IsRow reports whether key, which must be that of an index entry, is the key of a row.
func IsRow(key []byte) bool {
	return len(key) >= len(system.RowPrefix) && string(key[:len(system.RowPrefix)]) == system.RowPrefix
}

// DefinitionKey returns the key of the entries that define the named index.
func DefinitionKey(name string) []byte { return []byte(system.DefinitionPrefix + name) }

// DefinitionName reverses DefinitionKey.
func DefinitionName(key []byte) (name string, ok bool) {
	rest, ok := bytes.CutPrefix(key, []byte(system.DefinitionPrefix))
	if !ok {
		return "", false
	}
	return string(rest), true
}

// A Tuple has one value for each field of an index, in an encoding that preserves their order.
type Tuple []byte

// A Row states that the version Seq of the document Key has the field values Tuple.
type Row struct {
	Index       uint32
	Tuple       Tuple
	Key         []byte
	Seq         uint64
	HasSiblings bool // the version has other rows in this index
}

const (
	rowHeaderBytes  = len(system.RowPrefix) + 4
	rowTrailerBytes = 8 + 1
)

func appendRowHeader(dst []byte, index uint32) []byte {
	return binary.BigEndian.AppendUint32(append(dst, system.RowPrefix...), index)
}

// AppendKey appends the key of the row's entry. The entry's value is empty.
func (r *Row) AppendKey(dst []byte) []byte {
	dst = appendText(append(appendRowHeader(dst, r.Index), r.Tuple...), r.Key)
	dst = binary.BigEndian.AppendUint64(dst, r.Seq)
	if r.HasSiblings {
		return append(dst, 1)
	}
	return append(dst, 0)
}

// RowKeyBytes returns the length of the key of a row.
func RowKeyBytes(tuple Tuple, key []byte) int {
	return rowHeaderBytes + len(tuple) + textBytes(key) + rowTrailerBytes
}

// RowHeader returns the index and the document's seq in a row's key, without a definition.
func RowHeader(key []byte) (index uint32, seq uint64, ok bool) {
	if len(key) < rowHeaderBytes+rowTrailerBytes || string(key[:len(system.RowPrefix)]) != system.RowPrefix {
		return 0, 0, false
	}
	return binary.BigEndian.Uint32(key[len(system.RowPrefix):]), binary.BigEndian.Uint64(key[len(key)-rowTrailerBytes:]), true
}

// Group returns the prefix that a row's key shares with the rows of the same tuple and document.
// The rows of a group are adjacent, and ordered by Seq.
func Group(rowKey []byte) []byte { return rowKey[:len(rowKey)-rowTrailerBytes] }

// ParseRow parses the key of one of d's rows. The result may alias key.
func (d *Definition) ParseRow(key []byte) (r Row, ok bool) {
	if r.Index, r.Seq, ok = RowHeader(key); !ok || r.Index != d.ID || key[len(key)-1] > 1 {
		return Row{}, false
	}
	body, n := Group(key)[rowHeaderBytes:], 0
	for _, f := range d.Fields {
		size := f.Type.encodedBytes(body[n:])
		if size == 0 {
			return Row{}, false
		}
		n += size
	}
	r.Tuple, r.HasSiblings = body[:n], key[len(key)-1] == 1
	r.Key, ok = parseText(body[n:])
	return r, ok && len(r.Key) > 0
}
