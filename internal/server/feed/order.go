package feed

import (
	"bytes"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
)

// Source is the part of *ledger.Ledger that a Walk or Value reads from.
type Source interface {
	NextSeq() uint64
	QueryIndex(q ledger.IndexQuery) (ledger.IndexIterator, error)
	Entries(o ledger.EntriesOptions) (ledger.Iterator, error)
	History(key []byte, before uint64, values bool) (ledger.Iterator, error)
	Scan(opts ledger.ScanOptions) (ledger.Iterator, error)
	Get(key []byte, sel ledger.Selector) (*ledger.Entry, error)
	Peek(key []byte, sel ledger.Selector) (*ledger.Entry, error)
	OpenValue(seq uint64) (ledger.Value, error)
}

// Entries walks the seqs in [from, end). If the ledger has fewer entries, the walk fails with
// ledger.ErrRebuilding.
func Entries(l Source, from, end uint64, keysOnly bool) *Walk {
	return Selected(l, nil, from, end, keysOnly)
}

// Selected is like Entries, but yields just the entries in the selection only. A nil selection
// yields all entries.
func Selected(l Source, only *ledger.Selection, from, end uint64, keysOnly bool) *Walk {
	return OfSubjects(l, nil, only, from, end, keysOnly)
}

// OfSubjects is like Selected, but may also skip the entries that are not encrypted for one of
// subjects, unless that is empty. See ledger.EntriesOptions.
func OfSubjects(l Source, subjects [][16]byte, only *ledger.Selection, from, end uint64, keysOnly bool) *Walk {
	return &Walk{ledger: l, order: &bySeq{from: from, end: end, only: only, subjects: subjects, keysOnly: keysOnly}}
}

// FirstOfSubjects is like OfSubjects, but may also skip all but the first selected value of each subject.
func FirstOfSubjects(l Source, subjects [][16]byte, only *ledger.Selection, from, end uint64, keysOnly bool) *Walk {
	return &Walk{ledger: l, order: &bySeq{from: from, end: end, only: only, subjects: subjects, firstOnly: true, keysOnly: keysOnly}}
}

type bySeq struct {
	from, end uint64
	only      *ledger.Selection
	subjects  [][16]byte
	firstOnly bool
	keysOnly  bool
}

func (o *bySeq) nextSeq(last *ledger.Entry) uint64 {
	if last == nil {
		return o.from
	}
	return last.Seq + 1
}

func (o *bySeq) open(l Source, last *ledger.Entry) (ledger.Iterator, error) {
	return l.Entries(ledger.EntriesOptions{From: o.nextSeq(last), End: o.end, Only: o.only, KeysOnly: o.keysOnly,
		Subjects: &o.subjects, FirstOfSubject: o.firstOnly})
}

func (o *bySeq) isDone(last *ledger.Entry) bool { return o.nextSeq(last) >= o.end }

func (o *bySeq) endPart() { o.from = o.end }

func (o *bySeq) clone() order { return new(*o) }

// At returns a walk whose current entry is e, which came from Peek. No entries follow it.
func At(l Source, e *ledger.Entry) *Walk {
	return &Walk{ledger: l, order: &bySeq{}, entry: *e}
}

// History walks the versions of key with seq < before, newest first. It retains key.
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

func (o *byVersion) isDone(*ledger.Entry) bool { return o.before == 0 }

func (o *byVersion) endPart() { o.before = 0 }

func (o *byVersion) clone() order { return new(*o) }

// Scan walks the keys in spans. The spans must be ascending, and they override the bounds in opts.
// It retains spans. The ledger must contain seq opts.AsOf.
func Scan(l Source, opts ledger.ScanOptions, spans []access.Span) *Walk {
	if opts.Reverse {
		slices.Reverse(spans)
	}
	return &Walk{ledger: l, order: &byKey{opts, spans}}
}

type byKey struct {
	opts ledger.ScanOptions
	left []access.Span // remaining spans, in scan order
}

func (o *byKey) open(l Source, last *ledger.Entry) (ledger.Iterator, error) {
	opts := o.opts
	opts.Start, opts.End = o.left[0].Start, o.left[0].End
	if last != nil {
		opts = After(opts, last.Key)
	}
	return l.Scan(opts)
}

func (o *byKey) isDone(*ledger.Entry) bool { return len(o.left) == 0 }

func (o *byKey) endPart() { o.left = o.left[1:] }

func (o *byKey) clone() order { return new(*o) }

// After returns the options that resume a scan after key.
func After(opts ledger.ScanOptions, key []byte) ledger.ScanOptions {
	key = bytes.Clone(key)
	if opts.Reverse {
		opts.End = key
	} else {
		opts.Start = append(key, 0) // the smallest greater key
	}
	return opts
}
