package index

import (
	"bytes"
	"encoding/binary"

	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/tlog"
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
	Index      uint32
	Supplement Supplement // none for an ordinary row
	Tuple      Tuple
	// Key is empty in the marker of a document whose key is too long for a row.
	Key         []byte
	Seq         uint64
	HasSiblings bool // the version has other rows in this index or supplement
	IsEncrypted bool // only in a supplement; excludes HasSiblings
}

// The values of a row's last byte, other than 0.
const (
	flagSiblings  = 1
	flagEncrypted = 2
)

const (
	rowHeaderBytes  = len(system.RowPrefix) + 4
	rowTrailerBytes = 8 + 1
)

func appendRowHeader(dst []byte, index uint32) []byte {
	return binary.BigEndian.AppendUint32(append(dst, system.RowPrefix...), index)
}

// AppendKey appends the key of the row's entry. The entry's value is empty.
func (r *Row) AppendKey(dst []byte) []byte {
	key := r.Key
	if r.Supplement.Exists {
		dst, key = r.Supplement.appendHeader(dst, r.Index), r.supplementKey()
	} else {
		dst = appendRowHeader(dst, r.Index)
	}
	switch dst = binary.BigEndian.AppendUint64(appendText(append(dst, r.Tuple...), key), r.Seq); {
	case r.IsEncrypted:
		return append(dst, flagEncrypted)
	case r.HasSiblings:
		return append(dst, flagSiblings)
	}
	return append(dst, 0)
}

const supplementExtraBytes = supplementHeaderBytes - rowHeaderBytes

// supplementKey returns the document's key, or nil if a row of a supplement has no space for it.
func (r *Row) supplementKey() []byte {
	if RowKeyBytes(r.Tuple, r.Key)+supplementExtraBytes > tlog.MaxKeyBytes {
		return nil
	}
	return r.Key
}

// KeyBytes returns the length of the key of the row's entry.
func (r *Row) KeyBytes() int {
	if r.Supplement.Exists {
		return RowKeyBytes(r.Tuple, r.supplementKey()) + supplementExtraBytes
	}
	return RowKeyBytes(r.Tuple, r.Key)
}

// RowKeyBytes returns the length of the key of an ordinary row.
func RowKeyBytes(tuple Tuple, key []byte) int {
	return rowHeaderBytes + len(tuple) + textBytes(key) + rowTrailerBytes
}

// RowHeader returns the index and the document's seq in a row's key, without a definition. The index
// is 0 for the entries of supplements.
func RowHeader(key []byte) (index uint32, seq uint64, ok bool) {
	if len(key) < rowHeaderBytes+rowTrailerBytes || string(key[:len(system.RowPrefix)]) != system.RowPrefix {
		return 0, 0, false
	}
	return binary.BigEndian.Uint32(key[len(system.RowPrefix):]), binary.BigEndian.Uint64(key[len(key)-rowTrailerBytes:]), true
}

// Group returns the prefix that a row's key shares with the rows of the same tuple and document.
// The rows of a group are adjacent, and ordered by Seq.
func Group(rowKey []byte) []byte { return rowKey[:len(rowKey)-rowTrailerBytes] }

// ParseRow parses the key of a row of d or of one of its supplements. The result may alias key.
func (d *Definition) ParseRow(key []byte) (r Row, ok bool) {
	header, maxFlag := rowHeaderBytes, byte(flagSiblings)
	if r.Index, r.Seq, ok = RowHeader(key); ok && r.Index == 0 {
		r.Index, r.Supplement, ok = SupplementHeader(key)
		header, maxFlag = supplementHeaderBytes, flagEncrypted
	}
	if !ok || r.Index != d.ID || key[len(key)-1] > maxFlag {
		return Row{}, false
	}
	body, n := Group(key)[header:], 0
	for _, f := range d.Fields {
		if r.Supplement.Exists && startsWithSymbol(body[n:]) {
			n += len(marker)
			break
		}
		size := f.Type.encodedBytes(body[n:])
		if size == 0 {
			return Row{}, false
		}
		n += size
	}
	r.Tuple, r.HasSiblings, r.IsEncrypted = body[:n], key[len(key)-1] == flagSiblings, key[len(key)-1] == flagEncrypted
	r.Key, ok = parseText(body[n:])
	return r, ok && (len(r.Key) > 0 || (r.Supplement.Exists && string(r.Tuple) == marker))
}

func startsWithSymbol(b []byte) bool {
	return bytes.HasPrefix(b, []byte(absent)) || bytes.HasPrefix(b, []byte(marker))
}
