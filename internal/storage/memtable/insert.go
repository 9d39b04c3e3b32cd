package memtable

import (
	"bytes"
	"cmp"
	"slices"
	"sync/atomic"
)

// A pathStep is an inner node on the path to a leaf, and the slot of the child taken.
type pathStep struct {
	n    *node
	slot int
}

// A slotEntry is the content of a slot: a key and, in an inner node, the child that starts at it.
type slotEntry struct {
	hi, lo uint64
	key    uint32
	child  *node
}

func (n *node) slotEntry(slot int) slotEntry {
	s := slotEntry{hi: n.hi[slot], lo: n.lo[slot], key: n.key[slot]}
	if n.children != nil {
		s.child = n.children[slot].Load()
	}
	return s
}

// insertSlot fills the next free slot and makes it the i-th in key order. The node must not be
// full.
func (n *node) insertSlot(i int, s slotEntry) {
	order := n.order.Load()
	slot := countOf(order)
	n.hi[slot], n.lo[slot], n.key[slot] = s.hi, s.lo, s.key
	if n.children != nil {
		n.children[slot].Store(s.child)
	}
	n.order.Store(orderWith(order, i, slot))
}

// nodeOf returns a node with the given sorted slots. It is an inner node if first is not nil.
func nodeOf(slots []slotEntry, first *node) *node {
	n := new(node)
	if first != nil {
		n.children = new([nodeSlots + 1]atomic.Pointer[node])
		n.children[firstChild].Store(first)
	}
	for i, s := range slots {
		n.insertSlot(i, s)
	}
	return n
}

// slotsWith returns the sorted slots of a full node with s inserted at index i.
func (n *node) slotsWith(i int, s slotEntry) [nodeSlots + 1]slotEntry {
	var out [nodeSlots + 1]slotEntry
	order := n.order.Load()
	for j := range nodeSlots {
		to := j
		if j >= i {
			to++
		}
		out[to] = n.slotEntry(slotOf(order, j))
	}
	out[i] = s
	return out
}

// A freshKey is a key that has a number but is not yet in the tree, with its first 16 bytes.
type freshKey struct {
	hi, lo uint64
	number uint32
}

func freshKeyOf(key []byte, number uint32) freshKey {
	h := headOf(key)
	return freshKey{h.hi, h.lo, number}
}

// linkKeys inserts new keys into the tree, making them visible. It sorts them first, because
// adjacent keys are likely to share a leaf or pass through nodes that are still in the CPU cache.
func (o *keyOrder) linkKeys(fresh []freshKey, d *arena) {
	slices.SortFunc(fresh, func(a, b freshKey) int {
		if a.hi != b.hi {
			return cmp.Compare(a.hi, b.hi)
		}
		if a.lo != b.lo {
			return cmp.Compare(a.lo, b.lo)
		}
		return bytes.Compare(o.keyBytesOf(a.number, d), o.keyBytesOf(b.number, d))
	})
	var leaf *node
	var bound pathStep
	for _, f := range fresh {
		h := head{f.hi, f.lo, o.keyBytesOf(f.number, d)}
		if leaf == nil || (bound.n != nil && o.compareSlot(bound.n, bound.slot, &h, d) <= 0) {
			leaf, bound = o.findLeaf(&h, d)
		}
		if !o.insertKey(leaf, &h, f.number, d) {
			leaf = nil
		}
	}
}

// findLeaf returns the leaf for a key and records the path to it. bound is the first separator
// after the leaf, or zero for the last leaf.
func (o *keyOrder) findLeaf(h *head, d *arena) (leaf *node, bound pathStep) {
	o.path = o.path[:0]
	n := o.root.Load()
	for n.children != nil {
		order, slot := n.order.Load(), firstChild
		i := o.searchNode(n, order, h, true, d)
		if i < countOf(order) {
			bound = pathStep{n, slotOf(order, i)}
		}
		if i > 0 {
			slot = slotOf(order, i-1)
		}
		o.path = append(o.path, pathStep{n, slot})
		n = n.children[slot].Load()
	}
	return n, bound
}

// insertKey adds a key to the leaf at the end of the path. It returns false if that required a new
// leaf.
func (o *keyOrder) insertKey(leaf *node, h *head, number uint32, d *arena) bool {
	s := slotEntry{hi: h.hi, lo: h.lo, key: number}
	order := leaf.order.Load()
	i := o.searchNode(leaf, order, h, false, d)
	switch {
	case countOf(order) < nodeSlots:
		leaf.insertSlot(i, s)
		return true
	case i == nodeSlots:
		// For sequential inserts, leave the full leaf unchanged so that leaves stay full.
		right := nodeOf([]slotEntry{s}, nil)
		right.prev.Store(leaf)
		right.next.Store(leaf.next.Load())
		s.child = right
		o.insertChild(leaf, s, d)
		if next := right.next.Load(); next != nil {
			next.prev.Store(right)
		}
		leaf.next.Store(right)
	default:
		o.splitLeaf(leaf, i, s, d)
	}
	return false
}

// splitLeaf replaces a full leaf with two leaves that also contain s.
func (o *keyOrder) splitLeaf(leaf *node, i int, s slotEntry, d *arena) {
	all := leaf.slotsWith(i, s)
	const half = len(all) / 2
	left, right := nodeOf(all[:half], nil), nodeOf(all[half:], nil)
	before, after := leaf.prev.Load(), leaf.next.Load()
	left.prev.Store(before)
	left.next.Store(right)
	right.prev.Store(left)
	right.next.Store(after)
	split := all[half]
	split.child = right
	o.insertChild(left, split, d)
	if before != nil {
		before.next.Store(left)
	}
	if after != nil {
		after.prev.Store(right)
	}
}

// insertChild adds a separator and its right child to the last node on the path, and replaces the
// child on the path with left. The separator is inserted first. Until left is stored, readers find
// the old child, which contains everything in left.
func (o *keyOrder) insertChild(left *node, s slotEntry, d *arena) {
	if len(o.path) == 0 {
		o.root.Store(nodeOf([]slotEntry{s}, left))
		return
	}
	p := o.path[len(o.path)-1]
	o.path = o.path[:len(o.path)-1]
	order := p.n.order.Load()
	i := 0 // the index after the child on the path
	for p.slot != firstChild && i < nodeSlots {
		i++
		if slotOf(order, i-1) == p.slot {
			break
		}
	}
	if countOf(order) < nodeSlots {
		p.n.insertSlot(i, s)
		p.n.children[p.slot].Store(left)
		return
	}
	if i == nodeSlots && p.n.children[p.slot].Load() == left {
		s.child = nodeOf(nil, s.child)
		o.insertChild(p.n, s, d)
		return
	}
	all, first := p.n.slotsWith(i, s), p.n.children[firstChild].Load()
	if i == 0 {
		first = left
	} else {
		all[i-1].child = left
	}
	const half = len(all) / 2
	split := all[half]
	split.child = nodeOf(all[half+1:], split.child)
	o.insertChild(nodeOf(all[:half], first), split, d)
}
