package feed

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
)

// A BatchSource is a Source that overlaps the lookups of several keys, like ledger.Ledger.
type BatchSource interface {
	Source
	PeekMany(keys [][]byte, size uint64, isLate func() bool) ([]*ledger.Entry, error)
}

// The first batch is the smaller one, because a response may end after a few large values.
const (
	firstPeekBatch = 64
	maxPeekBatch   = 256
)

// A Peeker is like PeekLive for a list of keys in order, but looks ahead.
type Peeker struct {
	ctx      context.Context
	source   BatchSource
	keys     [][]byte // not yet returned
	size     uint64
	deadline time.Time
	ahead    []*ledger.Entry // the results for the leading keys
	isBegun  bool
}

// NewPeeker returns a Peeker of keys among the first size entries. After timeout, or once ctx is done,
// it only returns the keys that it has already looked up, but always the first one.
func NewPeeker(ctx context.Context, l BatchSource, keys [][]byte, size uint64, timeout time.Duration) *Peeker {
	return &Peeker{ctx: ctx, source: l, keys: keys, size: size, deadline: time.Now().Add(timeout)}
}

func (p *Peeker) isLate() bool { return time.Until(p.deadline) <= 0 || p.ctx.Err() != nil }

// HasNext reports whether Next may be called.
func (p *Peeker) HasNext() bool {
	return len(p.ahead) > 0 || (len(p.keys) > 0 && (!p.isBegun || !p.isLate()))
}

// Next returns the result of PeekLive for the next key.
func (p *Peeker) Next() (e *ledger.Entry, err error) {
	keys, limit := p.keys, firstPeekBatch
	if p.isBegun {
		limit = maxPeekBatch
	}
	p.keys, p.isBegun = keys[1:], true
	if len(p.ahead) == 0 {
		p.ahead, err = p.source.PeekMany(keys[:min(len(keys), limit)], p.size, p.isLate)
		if p.source.NextSeq() < p.size { // as in PeekLive
			return nil, ledger.ErrRebuilding
		}
		if err != nil {
			return nil, err
		}
	}
	e, p.ahead = p.ahead[0], p.ahead[1:]
	if e == nil {
		return nil, nil
	}
	return ledger.WithLeaf(e), nil
}

// Rest returns a separate walk over the live versions of up to n next keys.
func (p *Peeker) Rest(n int) *Walk {
	rest := *p
	rest.keys, rest.ahead = p.keys[:min(n, len(p.keys))], p.ahead[:min(n, len(p.ahead))]
	return &Walk{ledger: p.source, order: &byPeeker{byLookup{source: p.source}, rest}}
}

// byPeeker is a byLookup whose versions come from a Peeker.
type byPeeker struct {
	byLookup
	peeker Peeker
}

func (o *byPeeker) open(Source, *ledger.Entry) (ledger.Iterator, error) { return o, nil }
func (o *byPeeker) isDone(*ledger.Entry) bool                           { return !o.peeker.HasNext() }
func (o *byPeeker) clone() order                                        { return new(*o) }

func (o *byPeeker) Next() bool {
	for o.err == nil && o.peeker.HasNext() {
		var e *ledger.Entry
		e, o.err = o.peeker.Next()
		if e != nil {
			o.entry = *e
			return true
		}
	}
	return false
}
