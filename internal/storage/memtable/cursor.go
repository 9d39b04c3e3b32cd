package memtable

import (
	"bytes"

	"github.com/scribe-ledger/scribe/internal/base/tally"
)

// Bounds configures a Cursor.
type Bounds struct {
	Start, End []byte // [Start, End); a nil End is unbounded
	AsOf       uint64 // each key yields its newest version at or below this seq
	Since      uint64 // keys whose version is below this seq are skipped
	Reverse    bool   // iterate in descending key order
}

// A Cursor iterates over a table's keys, yielding each key's newest version at or before
// Bounds.AsOf, including tombstones. It holds no lock and need not be closed.
type Cursor struct {
	t *Table
	Bounds

	bound   head // the bound at which iteration stops
	started bool
	ended   bool
	at      position
	ref     Ref
	visits  tally.Tally
}

// Cursor returns a cursor positioned before the first key.
func (t *Table) Cursor(b Bounds) *Cursor {
	c := &Cursor{t: t, Bounds: b, bound: headOf(b.End), visits: t.NewTally()}
	if b.Reverse {
		c.bound = headOf(b.Start)
	}
	return c
}

// Ref returns the current version.
func (c *Cursor) Ref() Ref { return c.ref }

// Next advances to the next key in the cursor's direction.
func (c *Cursor) Next() bool {
	switch {
	case c.ended:
		return false
	case c.started:
		return c.advanceToVisible()
	case c.Reverse && c.End == nil:
		c.at = c.t.order.end()
		return c.advanceToVisible()
	case c.Reverse:
		return c.Seek(c.End)
	default:
		return c.Seek(c.Start)
	}
}

// Seek moves to the first key at or after key, within the bounds. A reverse cursor moves to the
// last key before key.
func (c *Cursor) Seek(key []byte) bool {
	switch {
	case c.Reverse && c.End != nil && bytes.Compare(key, c.End) > 0:
		key = c.End
	case !c.Reverse && bytes.Compare(key, c.Start) < 0:
		key = c.Start
	}
	c.at = c.t.order.seek(key, &c.t.data)
	return c.advanceToVisible()
}

// advanceToVisible advances to the next key that has a version between Since and AsOf.
func (c *Cursor) advanceToVisible() bool {
	c.started, c.ended = true, false
	from := max(c.Since, c.t.first)
	end := c.t.first + uint64(c.t.published.Load())
	if c.AsOf < end {
		end = c.AsOf + 1
	}
	end = max(from, end)
	skipped := uint64(0)
	for slot, ok := c.nextSlot(); ok && c.isInBounds(slot); slot, ok = c.nextSlot() {
		c.visits.Add(1)
		key := c.at.leaf.key[slot]
		c.ref = c.t.asOf(Ref(c.t.order.keys.at(key).newest.Load()), c.AsOf)
		if c.ref != 0 && c.t.Seq(c.ref) >= c.Since {
			return true
		}
		skipped++
		if skipped*writesPerKeyStep > end-from && !c.jumpToWrite(c.t.order.keyBytesOf(key, &c.t.data), from, end) {
			break
		}
	}
	c.ended = true
	return false
}

// writesPerKeyStep is the number of writes that can be examined in seq order for the cost of
// stepping over one key. A cursor calls jumpToWrite once its steps have cost as much as that call
// would.
const writesPerKeyStep = 4

// jumpToWrite positions the cursor before the first key after current, in its direction, that has a
// write with from <= seq < end. It reports whether there is one.
func (c *Cursor) jumpToWrite(current []byte, from, end uint64) bool {
	ahead := 1
	if c.Reverse {
		ahead = -1
	}
	var target []byte
	for _, key := range c.t.Writes(from, end) {
		if bytes.Compare(key, current) == ahead && (target == nil || bytes.Compare(target, key) == ahead) {
			target = key
		}
	}
	if target == nil {
		return false
	}
	if c.Reverse {
		target = append(target[:len(target):len(target)], 0)
	}
	c.at = c.t.order.seek(target, &c.t.data)
	return true
}

func (c *Cursor) nextSlot() (slot int, ok bool) {
	if c.Reverse {
		return c.at.prev()
	}
	return c.at.next()
}

// isInBounds reports whether the key in slot is before the stopping bound.
func (c *Cursor) isInBounds(slot int) bool {
	if c.Reverse {
		return len(c.Start) == 0 || c.t.order.compareSlot(c.at.leaf, slot, &c.bound, &c.t.data) >= 0
	}
	return c.End == nil || c.t.order.compareSlot(c.at.leaf, slot, &c.bound, &c.t.data) < 0
}
