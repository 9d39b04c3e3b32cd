package memtable

import (
	"bytes"
	"encoding/binary"
	"sync/atomic"
)

// keyOrder is a B+ tree of keys with one writer and lock-free readers.
//
// Each slot of a node is written once, and a single word lists the valid slots in key order (Mao,
// Kohler, Morris: Masstree, 2012). An insert fills a slot and then stores that word, so a reader
// that loads the word has a consistent snapshot of the node. A full node is never modified. Two new
// nodes replace it in its parent and in the sibling list. A reader still in the old node finds
// every key within its bound there, and continues to nodes that were in the tree at that time or
// later.
type keyOrder struct {
	keys slab[tableKey]
	root atomic.Pointer[node]
	path []pathStep // path to the leaf for the next insert; writer only
}

// tableKey is a key of a table.
type tableKey struct {
	newest atomic.Uint32 // Ref of its newest version
	at     location
	size   uint16
}

const (
	nodeSlots  = 15
	firstChild = nodeSlots // the child before the first separator
)

// A node is a leaf or an inner node, in which child i holds the keys from key i on. It stores the
// first 16 bytes of each key inline, which decides most comparisons.
type node struct {
	children *[nodeSlots + 1]atomic.Pointer[node] // nil in a leaf; shares a cache line with order
	order    nodeOrder
	hi, lo   [nodeSlots]uint64 // big-endian, zero-padded
	key      [nodeSlots]uint32

	next, prev atomic.Pointer[node] // sibling leaves
}

// A nodeOrder holds the number of used slots in its low nibble, followed by the slot numbers in key
// order.
type nodeOrder struct{ atomic.Uint64 }

func countOf(order uint64) int { return int(order & 15) }

func slotOf(order uint64, i int) int { return int(order >> (4 * (i + 1)) & 15) }

// orderWith returns order with slot inserted at index i.
func orderWith(order uint64, i, slot int) uint64 {
	at := uint(4 * (i + 1))
	below := order & (1<<at - 1)
	return below + 1 | uint64(slot)<<at | order&^(1<<at-1)<<4
}

// A head is a key together with its first 16 bytes as integers. Unequal heads are ordered like
// their keys.
//
// The keys of index entries start with many 0xFF bytes, which would leave few distinguishing bytes
// in the head. The head of a key that starts with 0xFF therefore consists of 0xFF, the number of
// leading 0xFF bytes, and the next 14 bytes.
type head struct {
	hi, lo uint64
	key    []byte
}

func headOf(key []byte) head {
	if len(key) >= 16 && key[0] != 0xff {
		return head{binary.BigEndian.Uint64(key), binary.BigEndian.Uint64(key[8:]), key}
	}
	var b [16]byte
	run := 0
	for run < min(len(key), 0xff) && key[run] == 0xff {
		run++
	}
	if run == 0 {
		copy(b[:], key)
	} else {
		b[0], b[1] = 0xff, byte(run)
		copy(b[2:], key[run:])
	}
	return head{binary.BigEndian.Uint64(b[:]), binary.BigEndian.Uint64(b[8:]), key}
}

func (o *keyOrder) init() {
	o.root.Store(new(node))
	o.keys.add() // reserve number 0
}

// newKey stores a key without inserting it into the tree.
func (o *keyOrder) newKey(key []byte, d *arena) (number uint32) {
	number, k := o.keys.add()
	k.size = uint16(len(key))
	k.at = d.copyIn(key)
	return number
}

func (o *keyOrder) keyBytesOf(number uint32, d *arena) []byte {
	k := o.keys.at(number)
	return d.get(k.at, uint32(k.size))
}

// compareSlot compares the key in a slot with h.
func (o *keyOrder) compareSlot(n *node, slot int, h *head, d *arena) int {
	if hi := n.hi[slot]; hi != h.hi {
		if hi < h.hi {
			return -1
		}
		return 1
	}
	if lo := n.lo[slot]; lo != h.lo {
		if lo < h.lo {
			return -1
		}
		return 1
	}
	k := o.keys.at(n.key[slot])
	if k.size <= 16 && len(h.key) <= 16 && h.hi>>56 != 0xff {
		return int(k.size) - len(h.key) // equal apart from trailing zeros
	}
	return bytes.Compare(d.get(k.at, uint32(k.size)), h.key)
}

// searchNode returns the index of the first key in n that is >= h, or > h if past is set.
func (o *keyOrder) searchNode(n *node, order uint64, h *head, past bool, d *arena) int {
	lo, end := 0, countOf(order)
	for lo < end {
		mid := (lo + end) / 2
		if c := o.compareSlot(n, slotOf(order, mid), h, d); c < 0 || (past && c == 0) {
			lo = mid + 1
		} else {
			end = mid
		}
	}
	return lo
}

// A position is the point before key i of a leaf, as of when order was loaded. Later inserts do not
// invalidate it.
type position struct {
	leaf  *node
	order uint64
	i     int
}

func positionAt(leaf *node, i int) position { return position{leaf, leaf.order.Load(), i} }

// seek returns the position before the first key at or after key.
func (o *keyOrder) seek(key []byte, d *arena) position {
	h := headOf(key)
	n := o.root.Load()
	for n.children != nil {
		order, slot := n.order.Load(), firstChild
		if i := o.searchNode(n, order, &h, true, d); i > 0 {
			slot = slotOf(order, i-1)
		}
		n = n.children[slot].Load()
	}
	s := positionAt(n, 0)
	s.i = o.searchNode(n, s.order, &h, false, d)
	return s
}

func (o *keyOrder) firstLeaf() *node {
	n := o.root.Load()
	for n.children != nil {
		n = n.children[firstChild].Load()
	}
	return n
}

// end returns the position after the last key.
func (o *keyOrder) end() position {
	n := o.root.Load()
	for n.children != nil {
		order, slot := n.order.Load(), firstChild
		if count := countOf(order); count > 0 {
			slot = slotOf(order, count-1)
		}
		n = n.children[slot].Load()
	}
	s := positionAt(n, 0)
	s.i = countOf(s.order)
	return s
}

// next moves past the next key and returns its slot in the leaf, or false at the end.
func (s *position) next() (slot int, ok bool) {
	for s.i == countOf(s.order) {
		leaf := s.leaf.next.Load()
		if leaf == nil {
			return 0, false
		}
		*s = positionAt(leaf, 0)
	}
	s.i++
	return slotOf(s.order, s.i-1), true
}

// prev moves past the previous key and returns its slot in the leaf, or false at the start.
func (s *position) prev() (slot int, ok bool) {
	for s.i == 0 {
		leaf := s.leaf.prev.Load()
		if leaf == nil {
			return 0, false
		}
		*s = positionAt(leaf, 0)
		s.i = countOf(s.order)
	}
	s.i--
	return slotOf(s.order, s.i), true
}
