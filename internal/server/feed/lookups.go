package feed

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/ledger"
)

// A Lookup selects the version of Key as of the seq AsOf, which the ledger must contain.
type Lookup struct {
	Key  []byte
	AsOf uint64
}

// Lookups walks the versions that lookups select, in that order. It skips keys that are not live.
func Lookups(l Source, lookups []Lookup) *Walk {
	return &Walk{ledger: l, order: &byLookup{source: l, left: lookups}}
}

// byLookup is its own iterator, because it retains nothing between lookups.
type byLookup struct {
	source Source
	left   []Lookup
	entry  ledger.Entry
	err    error
}

func (o *byLookup) open(Source, *ledger.Entry) (ledger.Iterator, error) { return o, nil }
func (o *byLookup) isDone(*ledger.Entry) bool                           { return len(o.left) == 0 }
func (o *byLookup) endPart()                                            {}
func (o *byLookup) clone() order                                        { return new(*o) }

func (o *byLookup) Next() bool {
	for len(o.left) > 0 && o.err == nil {
		var e *ledger.Entry
		e, o.err = PeekLive(o.source, o.left[0].Key, o.left[0].AsOf+1)
		o.left = o.left[1:]
		if e != nil {
			o.entry = *e
			return true
		}
	}
	return false
}

func (o *byLookup) Value() ([]byte, error) {
	if o.entry.Value != nil {
		return o.entry.Value, nil
	}
	e, err := o.source.Get(o.entry.Key, ledger.Selector{Kind: ledger.BySeq, Seq: o.entry.Seq})
	if err != nil {
		return nil, err
	}
	return e.Value, nil
}

func (o *byLookup) Entry() *ledger.Entry     { return &o.entry }
func (o *byLookup) Err() error               { return o.err }
func (o *byLookup) Close() error             { return o.err }
func (o *byLookup) LeaveLarge()              {}
func (o *byLookup) Current() context.Context { return context.Background() }

// PeekLive returns the live version of key among the first size entries, with its leaf hash, or nil
// if there is none.
func PeekLive(l Source, key []byte, size uint64) (*ledger.Entry, error) {
	if size == 0 {
		return nil, nil
	}
	e, err := l.Peek(key, ledger.Selector{Kind: ledger.AsOfSeq, Seq: size - 1})
	if l.NextSeq() < size { // the ledger was reset, and the lookup saw an earlier state
		return nil, ledger.ErrRebuilding
	}
	if _, isAbsent := errors.AsType[*ledger.NotFoundError](err); isAbsent {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return ledger.WithLeaf(e), nil
}
