package client

import (
	"bytes"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// TxRangeOptions configures [Tx.Range].
type TxRangeOptions struct {
	Prefix, Start, End string // all that are set apply; End is exclusive
	Limit              uint64 // total entries; 0 means no limit
	Reverse            bool   // descending key order
	KeysOnly           bool   // omit values
}

// A listedRange is the keys in [start, end) that a transaction has seen. An empty end is unbounded.
type listedRange struct{ start, end string }

// rangeOf returns the keys in [start, end) that have the prefix.
func rangeOf(prefix, start, end string) (r listedRange) {
	r.start, r.end = verify.KeyRange(prefix, start, end)
	return r
}

func (r listedRange) contains(key string) bool { return key >= r.start && (r.end == "" || key < r.end) }

// upTo returns the part of r that an iteration has passed when it reaches key, including key.
func (r listedRange) upTo(key string, reverse bool) listedRange {
	switch {
	case reverse:
		r.start = key
	case len(key) < tlog.MaxKeyBytes:
		r.end = key + "\x00"
	default: // No longer key exists, and a bound cannot be longer than a key.
		r.end = string(access.After(key))
	}
	return r
}

// Range iterates over the live keys of a range in order, including the writes that are buffered
// when the iteration starts. The commit checks that no key was added, changed or deleted in the
// part that was read: up to the last key returned if the iteration stops early or reaches Limit,
// and otherwise the whole range.
func (tx *Tx) Range(o TxRangeOptions) iter.Seq2[*Entry, error] {
	return listOf(func(yield func(*Entry) bool) error {
		whole := rangeOf(o.Prefix, o.Start, o.End)
		if tx.err != nil || !whole.contains(whole.start) {
			return tx.err
		}
		tx.err = tx.snapshot.open(tx.ctx)
		if tx.err != nil {
			return tx.err
		}
		own, err := tx.writesIn(whole, o.Reverse)
		if err != nil {
			return err
		}
		seen, count := new(whole), uint64(0)
		tx.ranges = append(tx.ranges, seen)
		var pageSize uint64
		if o.Limit > 0 { // Each buffered write can hide one key.
			pageSize = min(o.Limit, defaultPageSize) + uint64(len(own))
		}
		for e, err := range mergeWrites(tx.snapshot.readRange(tx.ctx, o, min(pageSize, defaultPageSize)), own, o) {
			if err != nil && tx.err == nil {
				tx.err = err
			}
			if tx.err != nil {
				return tx.err
			}
			*seen = whole.upTo(e.Key, o.Reverse)
			count++
			if !yield(e) || count == o.Limit {
				return nil
			}
		}
		*seen = whole
		return nil
	})
}

// writesIn returns the buffered writes of a range in the order of iteration. It returns the adds
// of a key as a put of their result.
func (tx *Tx) writesIn(r listedRange, reverse bool) (ops []BatchOp, _ error) {
	added := slices.DeleteFunc(slices.Sorted(maps.Keys(tx.addsByKey)), func(key string) bool { return !r.contains(key) })
	sums, err := tx.GetMany(added...)
	if err != nil {
		return nil, err
	}
	for i, v := range sums {
		ops = append(ops, BatchOp{Op: OpPut, Key: added[i], Value: v.Data, ContentType: v.ContentType})
	}
	for key, op := range tx.writes {
		if r.contains(key) && tx.addsByKey[key] == nil {
			ops = append(ops, op)
		}
	}
	slices.SortFunc(ops, func(a, b BatchOp) int { return compareKeys(a.Key, b.Key, reverse) })
	return ops, nil
}

func compareKeys(a, b string, reverse bool) int {
	if reverse {
		a, b = b, a
	}
	return strings.Compare(a, b)
}

// mergeWrites applies the writes in own to the stored entries. Both are in the order of iteration.
func mergeWrites(stored iter.Seq2[*Entry, error], own []BatchOp, o TxRangeOptions) iter.Seq2[*Entry, error] {
	return listOf(func(yield func(*Entry) bool) error {
		yieldOwn := func() bool {
			op := own[0]
			own = own[1:]
			e := &Entry{Op: OpPut, Key: op.Key, Size: uint64(len(op.Value)), ContentType: op.ContentType}
			if !o.KeysOnly {
				e.Value, e.HasValue, e.Subject = bytes.Clone(op.Value), true, op.Subject
			}
			return op.Op == OpDelete || yield(e)
		}
		for e, err := range stored {
			if err != nil {
				return err
			}
			isReplaced := false
			for len(own) > 0 && compareKeys(own[0].Key, e.Key, o.Reverse) <= 0 {
				isReplaced = own[0].Key == e.Key
				if !yieldOwn() {
					return nil
				}
			}
			if !isReplaced && !yield(e) {
				return nil
			}
		}
		for len(own) > 0 && yieldOwn() {
		}
		return nil
	})
}
