package feed

import (
	"bytes"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
)

// Source is what is read. *ledger.Ledger has these methods.
type Source interface {
	Entries(from uint64, keysOnly bool) (ledger.Iterator, error)
	History(key []byte, before uint64, values bool) (ledger.Iterator, error)
	Scan(opts ledger.ScanOptions) (ledger.Iterator, error)
	Get(key []byte, sel ledger.Selector) (*ledger.Entry, error)
	Peek(key []byte, sel ledger.Selector) (*ledger.Entry, error)
	OpenValue(seq uint64) (ledger.Value, error)
}

// Entries walks the seqs in [from, end). It ends with ledger.ErrRebuilding in a ledger that has fewer.
func Entries(l Source, from, end uint64, keysOnly bool) *Walk {
	return &Walk{ledger: l, order: &bySeq{from, end, keysOnly}}
}

type bySeq struct {
	from, end uint64
	keysOnly  bool
}

func (o *bySeq) next(last *ledger.Entry) uint64 {
	if last == nil {
		return o.from
	}
	return last.Seq + 1
}

func (o *bySeq) open(l Source, last *ledger.Entry) (ledger.Iterator, error) {
	return l.Entries(o.next(last), o.keysOnly)
}

func (o *bySeq) done(last *ledger.Entry) bool { return o.next(last) >= o.end }

func (o *bySeq) endPart() error { return ledger.ErrRebuilding }

// History walks the versions of a key with seq < before, newest first. It keeps key.
func History(l Source, key []byte, before uint64, values bool) *Walk {
	return &Walk{ledger: l, order: &byVersion{key, before, values}}
}

type byVersion struct {
	key    []byte
	before uint64
	values bool
}

func (o *byVersion) open(l Source, last *ledger.Entry) (ledger.Iterator, error) {
	if last != nil {
		o.before = last.Seq
	}
	return l.History(o.key, o.before, o.values)
}

func (o *byVersion) done(*ledger.Entry) bool { return o.before == 0 }

func (o *byVersion) endPart() error {
	o.before = 0
	return nil
}

// Scan walks the keys of ascending spans, which it keeps and which stand for the bounds of opts. The ledger must have the seq opts.AsOf.
func Scan(l Source, opts ledger.ScanOptions, spans []access.Span) *Walk {
	if opts.Reverse {
		slices.Reverse(spans)
	}
	return &Walk{ledger: l, order: &byKey{opts, spans}}
}

type byKey struct {
	opts ledger.ScanOptions
	left []access.Span // in the order of the scan
}

func (o *byKey) open(l Source, last *ledger.Entry) (ledger.Iterator, error) {
	opts := o.opts
	opts.Start, opts.End = o.left[0].Start, o.left[0].End
	if last != nil {
		opts = After(opts, last.Key)
	}
	return l.Scan(opts)
}

func (o *byKey) done(*ledger.Entry) bool { return len(o.left) == 0 }

func (o *byKey) endPart() error {
	o.left = o.left[1:]
	return nil
}

// After returns what is left of a scan that has shown a key.
func After(opts ledger.ScanOptions, key []byte) ledger.ScanOptions {
	if key = bytes.Clone(key); opts.Reverse {
		opts.End = key
	} else {
		opts.Start = append(key, 0) // the least key above it
	}
	return opts
}
