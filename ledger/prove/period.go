package prove

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// Entry times never decrease, so one entry from before a period and one from after it prove which
// seqs the period can contain. These bounds are always segment records, which reveal no key.

// A Bound is a segment record that proves the ledger's time at its seq.
type Bound struct {
	Seq       uint64
	Time      int64
	Record    []byte // canonical record
	Inclusion []merkle.Hash
}

// An UnboundedError indicates that the end of a period cannot be proven, because all provable
// segment records precede it.
type UnboundedError struct {
	Latest int64 // the latest end that can be proven, or math.MinInt64 if there is none
}

func (*UnboundedError) Error() string { return "no segment record follows the period" }

// A period is a range of times, located in a chain.
type period struct {
	first, end    uint64 // the entries of the period have the seqs [first, end)
	before, after *Bound // before is nil if the links start at seq 0
	links         chain  // the links that have entries between the bounds
	asOf          uint64 // the seq at which the links end
}

// locatePeriod finds the times [from, to) in a chain of the view. The ledger has at least size
// entries, including the chain's records. It returns an *UnboundedError if the end of the period
// cannot be proven.
func locatePeriod(v ledger.View, c chain, from, to int64, size uint64) (p period, err error) {
	if p.end, err = v.CountUntil(to-1, size); err != nil {
		return p, err
	}
	if p.after, err = c.firstRecordFrom(p.end); err == nil && p.after == nil {
		p.after, err = lastBound(v, c, size)
	}
	switch {
	case err != nil:
		return p, err
	case p.after == nil:
		return p, &UnboundedError{math.MinInt64}
	case p.after.Time < to:
		return p, &UnboundedError{p.after.Time}
	}
	if from != math.MinInt64 {
		if p.first, err = v.CountUntil(from-1, size); err != nil {
			return p, err
		}
		if p.before, err = c.lastRecordBefore(p.first); err != nil {
			return p, err
		}
	}
	p.links = slices.DeleteFunc(c, func(t link) bool {
		return t.FirstSeq >= p.after.Seq || (p.before != nil && t.LastSeq <= p.before.Seq)
	})
	p.asOf = max(p.links.size(), p.after.Seq)
	if len(p.links) > 0 && p.links[0].FirstSeq == 0 {
		p.before = nil
	}
	return p, nil
}

// lastBound returns the last segment record that is in the chain or directly follows it, or nil.
func lastBound(v ledger.View, c chain, size uint64) (*Bound, error) {
	if seq := c.size(); seq < size {
		e, err := v.EntryAt(seq)
		if i, isSealed := v.FindSegment(seq); isSealed {
			err = v.Segment(i).WrapError(err)
		}
		if err != nil {
			return nil, err
		}
		if e != nil && e.Op == tlog.OpSegment {
			return boundOf(*e)
		}
	}
	return c.lastRecordBefore(c.size())
}

// firstRecordFrom returns the chain's first segment record at or after seq, or nil.
func (c chain) firstRecordFrom(seq uint64) (*Bound, error) {
	for _, t := range c {
		if t.LastSeq < seq {
			continue
		}
		below, all, err := t.countRecords(seq)
		if err != nil {
			return nil, err
		}
		if below < all {
			return t.boundAt(below)
		}
	}
	return nil, nil
}

// lastRecordBefore returns the chain's last segment record before seq, or nil.
func (c chain) lastRecordBefore(seq uint64) (*Bound, error) {
	for _, t := range slices.Backward(c) {
		if t.FirstSeq >= seq {
			continue
		}
		below, _, err := t.countRecords(seq)
		if err != nil {
			return nil, err
		}
		if below > 0 {
			return t.boundAt(below - 1)
		}
	}
	return nil, nil
}

// countRecords returns how many of the link's segment records are before seq, and how many it has
// in total. The segment records are the link's first leaves, in seq order.
func (t *link) countRecords(seq uint64) (below, all uint64, err error) {
	if _, all, _, err = t.Find(nil, math.MaxUint64); err != nil {
		return 0, 0, t.WrapError(err)
	}
	n := sort.Search(int(all), func(i int) bool {
		e, failed := t.At(uint64(i), true)
		err = cmp.Or(err, failed)
		return err != nil || e.Seq >= seq
	})
	return uint64(n), all, t.WrapError(err)
}

func (t *link) boundAt(ordinal uint64) (*Bound, error) {
	e, err := t.At(ordinal, false)
	if err != nil {
		return nil, t.WrapError(err)
	}
	return boundOf(e)
}

func boundOf(e ledger.Entry) (*Bound, error) {
	e.Sum()
	record, err := tlog.AppendRecord(nil, &e.Record)
	return &Bound{Seq: e.Seq, Time: e.Time, Record: record}, err
}
