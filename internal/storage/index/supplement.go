package index

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/storage/system"
)

// A Supplement identifies the rows that account for the documents that an index's ordinary rows
// omit. The zero value is no supplement.
//
// All entries of supplements look like rows of the index ID 0, which verifiers and auditors from
// before feature level 6 ignore.
type Supplement struct {
	Exists bool `json:"exists"`
	// Clear is the number of leading fields that are indexed for encrypted values. It distinguishes
	// the successive supplements of an index, because it only grows.
	Clear int `json:"clear"`
}

// SupplementNumber returns the number that identifies s in signed answers and extracts, which is 0
// for no supplement. It is not a method because package httpapi exports the methods of Supplement.
func SupplementNumber(s Supplement) uint64 {
	if !s.Exists {
		return 0
	}
	return 1 + uint64(s.Clear)
}

// A tuple of a supplement can end early, with one of these symbols in place of a field's value.
const (
	absent = "\x00\x00\x00" // the field is missing, null or an empty array
	marker = "\x00\x00\x01" // the field's values could not be indexed
	// leastValue sorts after both symbols, and before every encoded value.
	leastValue = "\x00\x01"
)

// Marker returns the tuple of a document whose first field cannot be indexed.
func Marker() Tuple { return Tuple(marker) }

const (
	supplementPrefix      = system.RowPrefix + "\x00\x00\x00\x00"
	supplementHeaderBytes = len(supplementPrefix) + 4 + 1
	declarationPrefix     = supplementPrefix + "\x00\x00\x00\x00"
	declarationType       = "scribe/supplement;clear="
)

func (s Supplement) appendHeader(dst []byte, index uint32) []byte {
	return append(binary.BigEndian.AppendUint32(append(dst, supplementPrefix...), index), byte(s.Clear))
}

// SupplementHeader returns the index and the supplement in a row's key, without a definition.
func SupplementHeader(key []byte) (index uint32, s Supplement, ok bool) {
	if len(key) < supplementHeaderBytes+rowTrailerBytes || string(key[:len(supplementPrefix)]) != supplementPrefix {
		return 0, s, false
	}
	return binary.BigEndian.Uint32(key[len(supplementPrefix):]), Supplement{true, int(key[supplementHeaderBytes-1])}, true
}

// DeclarationKey returns the key of the entries that declare a supplement of the index complete.
func DeclarationKey(index uint32) []byte {
	return append(binary.BigEndian.AppendUint32([]byte(declarationPrefix), index), 0)
}

// DeclaredIndex reverses DeclarationKey.
func DeclaredIndex(key []byte) (index uint32, ok bool) {
	rest, ok := bytes.CutPrefix(key, []byte(declarationPrefix))
	if !ok || len(rest) != 4+1 || rest[4] != 0 {
		return 0, false
	}
	return binary.BigEndian.Uint32(rest), true
}

// ContentType returns the content type of the entry that declares s. That entry's value is empty.
func (s Supplement) ContentType() string { return declarationType + strconv.Itoa(s.Clear) }

// ParseDeclaration reverses Supplement.ContentType. It returns no supplement for any other text.
func ParseDeclaration(contentType string) Supplement {
	digit, ok := strings.CutPrefix(contentType, declarationType)
	if !ok || len(digit) != 1 || digit[0] < '0' || digit[0] > '0'+MaxFields {
		return Supplement{}
	}
	return Supplement{true, int(digit[0] - '0')}
}

// Place returns the keys that s uses for a span of positions in the index.
func (s Supplement) Place(index uint32, span Span) Span {
	ordinary, own := appendRowHeader(nil, index), s.appendHeader(nil, index)
	place := func(position []byte) []byte {
		switch rest, ok := bytes.CutPrefix(position, ordinary); {
		case ok:
			return slices.Concat(own, rest)
		case bytes.Compare(position, ordinary) < 0:
			return own
		}
		return access.After(string(own))
	}
	return Span{place(span.Start), place(span.End)}
}

// Position returns the key that a row would have as an ordinary row. Positions order the rows of an
// index and of its supplement together. The result may alias rowKey.
func Position(rowKey []byte) []byte {
	index, _, ok := SupplementHeader(rowKey)
	if !ok {
		return rowKey
	}
	return append(appendRowHeader(make([]byte, 0, len(rowKey)), index), rowKey[supplementHeaderBytes:]...)
}

// A Reach holds the positions in a supplement that concern a query.
type Reach struct {
	// Results contains the rows that the query may select. Intersect it with the query's span.
	Results Span
	// Uncovered has the rows of the documents that may match, but have no row in Results.
	Uncovered []Span
}

// Reach returns the reach of a query that Span has accepted.
func (d *Definition) Reach(q Query) (r Reach) {
	prefix := appendRowHeader(nil, d.ID)
	for i, text := range q.Eq {
		r.Uncovered = append(r.Uncovered, markersOf(prefix))
		prefix, _ = d.Fields[i].appendParsed(prefix, "eq", text)
	}
	r.Results = Span{prefix, access.After(string(prefix))}
	switch values := slices.Concat(prefix, []byte(leastValue)); {
	case q.From+q.To != "":
		r.Results.Start, r.Uncovered = values, append(r.Uncovered, markersOf(prefix))
	case len(q.Eq) == 0: // A result needs a value of the first field.
		r.Results.Start, r.Uncovered = values, []Span{{prefix, values}}
	}
	return r
}

// markersOf returns the rows that have the values in prefix, and a marker for the next field.
func markersOf(prefix []byte) Span {
	return Span{slices.Concat(prefix, []byte(marker)), slices.Concat(prefix, []byte(leastValue))}
}

// SetClear sets d.Clear from the paths of the fields to index in clear.
func (d *Definition) SetClear(paths []string) error {
	d.Clear = 0
	for _, path := range paths {
		i := slices.IndexFunc(d.Fields, func(f Field) bool { return f.Path == strings.TrimPrefix(path, "$.") })
		if i < 0 {
			return fmt.Errorf("cannot index %.80q in clear: the fields of the index are %s", path, d.DescribeFields())
		}
		d.Clear = max(d.Clear, i+1)
	}
	for _, f := range d.Fields[:d.Clear] {
		if !slices.Contains(paths, f.Path) && !slices.Contains(paths, "$."+f.Path) {
			return errors.New("only the leading fields can be indexed in clear: name " + f.Path + " too, or reorder the fields")
		}
	}
	return nil
}
