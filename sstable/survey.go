package sstable

import (
	"errors"

	"github.com/scribe-ledger/scribe/vfs"
)

// A Hole is a run of entries, in segment order, that are unreadable because of the same corruption.
type Hole struct {
	Ordinal uint64 // ordinal of the first entry
	Entries uint64
	Damage  *vfs.CorruptError
	After   []byte // key before the hole; nil at the start of the segment
	Before  []byte // key after the hole; nil at the end of the segment or if another hole follows
}

// Survey iterates over a possibly corrupt segment in segment order, for diagnostic tools. It calls
// visit for each readable entry and hole for each unreadable run; either may be nil. It checks
// checksums and bounds but not hashes, so it is not a substitute for Verify. An error from either
// function or from the source ends the survey and is returned.
func (t *Table) Survey(opts ScanOptions, visit func(ordinal uint64, e *Entry) error, hole func(Hole) error) error {
	opts.NoFill = true
	var last []byte
	for at := opts.From; at < t.props.Entries; {
		opts.From = at
		it := t.ByOrdinal(opts)
		for it.Next() {
			if visit != nil {
				if err := visit(at, it.Entry()); err != nil {
					return err
				}
			}
			last = append(last[:0], it.Entry().Key...)
			at++
		}
		if it.Err() == nil {
			return nil
		}
		h := Hole{Ordinal: at}
		if !errors.As(it.Err(), &h.Damage) {
			return it.Err()
		}
		if at > 0 && len(last) > 0 {
			h.After = append([]byte(nil), last...)
		}
		h.Entries, h.Before = t.measureHole(at, opts.KeysOnly, h.Damage)
		at += h.Entries
		if hole != nil {
			if err := hole(h); err != nil {
				return err
			}
		}
	}
	return nil
}

// measureHole returns the length of the run of entries that starts at ordinal from and fails with
// the same corruption. It also returns the key that follows the run. The run corresponds to one
// block or index partition, so it is contiguous, and its end is found by exponential search.
func (t *Table) measureHole(from uint64, keysOnly bool, as *vfs.CorruptError) (n uint64, before []byte) {
	same := func(at uint64) bool {
		_, err := t.At(at, keysOnly)
		var corrupt *vfs.CorruptError
		return errors.As(err, &corrupt) && corrupt.Offset == as.Offset
	}
	bad, good, step := from, t.props.Entries, uint64(1)
	for bad+step < good && same(bad+step) {
		bad, step = bad+step, 2*step
	}
	good = min(good, bad+step)
	for bad+1 < good {
		if mid := bad + (good-bad)/2; same(mid) {
			bad = mid
		} else {
			good = mid
		}
	}
	if good < t.props.Entries {
		if e, err := t.At(good, true); err == nil {
			before = append([]byte{}, e.Key...)
		}
	}
	return good - from, before
}
