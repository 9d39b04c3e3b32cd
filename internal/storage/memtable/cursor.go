package memtable

import "bytes"

// Bounds of a walk over keys.
type Bounds struct {
	Start, End []byte // [Start, End); nil End is no bound
	AsOf       uint64 // each key is shown by its newest version with a seq at or below this one
	Reverse    bool   // from the last key to the first
}

// Cursor walks a table's keys, each by its newest version at or before Bounds.AsOf, tombstones included. It holds no lock, and
// need not be closed.
type Cursor struct {
	t *Table
	Bounds

	bound head // the bound that the walk runs towards
	begun bool
	ended bool
	at    position
	ref   Ref
}

// Cursor returns a cursor before the first key.
func (t *Table) Cursor(b Bounds) *Cursor {
	c := &Cursor{t: t, Bounds: b, bound: headOf(b.End)}
	if b.Reverse {
		c.bound = headOf(b.Start)
	}
	return c
}

// Ref is the version that the cursor stands on.
func (c *Cursor) Ref() Ref { return c.ref }

// Next moves one key on in the walk's direction.
func (c *Cursor) Next() bool {
	switch {
	case c.ended:
		return false
	case c.begun:
		return c.settle()
	case c.Reverse && c.End == nil:
		c.at = c.t.order.end()
		return c.settle()
	case c.Reverse:
		return c.Seek(c.End)
	default:
		return c.Seek(c.Start)
	}
}

// Seek moves to the first key at or after key or, in reverse, to the last one before it, within the bounds.
func (c *Cursor) Seek(key []byte) bool {
	switch {
	case c.Reverse && c.End != nil && bytes.Compare(key, c.End) > 0:
		key = c.End
	case !c.Reverse && bytes.Compare(key, c.Start) < 0:
		key = c.Start
	}
	c.at = c.t.order.seek(key, &c.t.data)
	return c.settle()
}

// settle moves on to the next key that has a version to show.
func (c *Cursor) settle() bool {
	c.begun = true
	for slot, ok := c.step(); ok && c.within(slot); slot, ok = c.step() {
		newest := Ref(c.t.order.keys.at(c.at.leaf.key[slot]).newest.Load())
		if c.ref = c.t.asOf(newest, c.AsOf); c.ref != 0 {
			c.ended = false
			return true
		}
	}
	c.ended = true
	return false
}

func (c *Cursor) step() (slot int, ok bool) {
	if c.Reverse {
		return c.at.prev()
	}
	return c.at.next()
}

// within says whether the walk has not reached the bound that it runs towards.
func (c *Cursor) within(slot int) bool {
	if c.Reverse {
		return len(c.Start) == 0 || c.t.order.compare(c.at.leaf, slot, &c.bound, &c.t.data) >= 0
	}
	return c.End == nil || c.t.order.compare(c.at.leaf, slot, &c.bound, &c.t.data) < 0
}
