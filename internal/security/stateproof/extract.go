package stateproof

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// ExtractPrefix starts the key of every extract record and pad.
const ExtractPrefix = "~scribe-extract/"

// An ExtractKind determines which entries an extract selects, and their order.
type ExtractKind uint8

// The kinds of extracts.
const (
	ExtractVersions ExtractKind = 1 + iota
	ExtractPeriod
	ExtractQuery
)

const (
	flagExtractHistory = 1 << iota
	flagExtractReverse
	flagExtractExact

	maxIndexFields = 8
)

// An Extract is the ledger's commitment to a selection of its entries. docs/reference/format/extract.md
// defines the fields.
type Extract struct {
	Kind                    ExtractKind
	History, Reverse, Exact bool
	Nonce                   [16]byte
	Scope                   Scope
	Span
	First, Size  uint64
	Since, Until int64
	Count        uint64
	Root         merkle.Hash

	// The remaining fields are only for ExtractQuery.

	Index                 string
	Definition            merkle.Hash
	Eq                    []string
	From, To              string
	Supplement, Uncovered uint64
	OnlyErased            bool // replaces the end of the nonce
}

// Key returns the key of the delete that records x. It can exceed the limit of a key's length.
func (x *Extract) Key() []byte {
	flags := flagIf(x.History, flagExtractHistory) | flagIf(x.Reverse, flagExtractReverse) | flagIf(x.Exact, flagExtractExact)
	b := append([]byte{version, byte(x.Kind), flags}, x.Nonce[:]...)
	if x.OnlyErased {
		copy(b[len(b)-len(onlyErasedNonceEnd):], onlyErasedNonceEnd)
	}
	b = wire.AppendBytes(wire.AppendBytes(appendStrings(b, x.Scope), x.Start), x.End)
	b = appendUint(appendUint(b, x.First), x.Size)
	b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, uint64(x.Since)), uint64(x.Until))
	b = append(appendUint(b, x.Count), x.Root[:]...)
	if x.Kind == ExtractQuery {
		b = appendStrings(append(wire.AppendBytes(b, []byte(x.Index)), x.Definition[:]...), x.Eq)
		b = wire.AppendBytes(wire.AppendBytes(b, []byte(x.From)), []byte(x.To))
		b = appendUint(appendUint(b, x.Supplement), x.Uncovered)
	}
	return base64.RawURLEncoding.AppendEncode([]byte(ExtractPrefix), b)
}

func appendStrings(b []byte, list []string) []byte {
	b = appendCount(b, list)
	for _, s := range list {
		b = wire.AppendBytes(b, []byte(s))
	}
	return b
}

// ParseExtract returns the commitment that r makes, or nil. The result does not alias r.
func ParseExtract(r *tlog.Record) *Extract {
	text, hasPrefix := bytes.CutPrefix(r.Key, []byte(ExtractPrefix))
	if r.Op != tlog.OpDelete || r.Principal != FilterPrincipal || !hasPrefix {
		return nil
	}
	b, _ := base64.RawURLEncoding.AppendDecode(nil, text) // the comparison below rejects any other spelling
	d := newDecoder(b)
	_, kind, flags := d.U8(), d.U8(), d.U8()
	x := &Extract{Kind: ExtractKind(kind), History: flags&flagExtractHistory != 0, Reverse: flags&flagExtractReverse != 0,
		Exact: flags&flagExtractExact != 0}
	d.Copy(x.Nonce[:])
	x.Scope, x.Span = decodeAtMost(d, maxPrefixes, "prefixes", d.string), Span{d.bytes(), d.bytes()}
	x.First, x.Size, x.Since, x.Until, x.Count = d.uint(), d.uint(), int64(d.BE64()), int64(d.BE64()), d.uint()
	d.Copy(x.Root[:])
	if x.Kind == ExtractQuery {
		x.Index = d.string()
		d.Copy(x.Definition[:])
		x.Eq, x.From, x.To, x.Supplement, x.Uncovered = decodeAtMost(d, maxIndexFields, "values of eq", d.string), d.string(), d.string(), d.uint(), d.uint()
		x.OnlyErased = x.Uncovered > 0 && bytes.HasSuffix(x.Nonce[:], []byte(onlyErasedNonceEnd))
	}
	if !d.Done() || !x.isValid() || x.Size > r.Seq || !bytes.Equal(x.Key(), r.Key) {
		return nil
	}
	return x
}

func (x *Extract) isValid() bool {
	if !x.Scope.isValid() || x.First > x.Size || x.Count > x.Size-x.First {
		return false
	}
	switch x.Kind {
	case ExtractVersions:
		return !x.History && !x.Reverse && !x.Exact && len(x.Start)+len(x.End) == 0 && x.Since == 0
	case ExtractPeriod:
		return !x.Reverse && !x.Exact
	case ExtractQuery:
		return x.First == 0 && x.Since == 0 && (x.Supplement > 0 || !x.Exact)
	}
	return false
}

// IsCandidate reports whether r is within the seqs and the scope of x, and for ExtractPeriod within its
// keys and times.
func (x *Extract) IsCandidate(r *tlog.Record) bool {
	return r.Op != tlog.OpSegment && r.Seq >= x.First && r.Seq < x.Size && !system.IsRecord(r) && x.Scope.HasKey(r.Key) &&
		(x.Kind != ExtractPeriod || (x.contains(r.Key) && r.Time >= x.Since && r.Time < x.Until))
}
