package hashindex

import "math/bits"

// An Index maps hashes to record numbers, with linear probing. The hashes must be uniform and, if
// clients choose the keys, seeded. The zero value is empty.
type Index struct {
	slots []slot // a power of two, and at most half full
	count int
}

type slot struct {
	tag    uint32 // see tagOf; 0 if the slot is empty
	number uint32
}

func tagOf(hash uint64) uint32 { return uint32(hash) | 1<<31 }

func (x *Index) mask() uint32 { return uint32(len(x.slots) - 1) }

// Find returns the first number that was added with hash and that isMatch accepts. It may also call
// isMatch with the numbers of other hashes.
func (x *Index) Find(hash uint64, isMatch func(number uint32) bool) (number uint32, ok bool) {
	if x.count == 0 {
		return 0, false
	}
	tag := tagOf(hash)
	for i := tag & x.mask(); x.slots[i].tag != 0; i = (i + 1) & x.mask() {
		if s := x.slots[i]; s.tag == tag && isMatch(s.number) {
			return s.number, true
		}
	}
	return 0, false
}

// Add adds a number.
func (x *Index) Add(hash uint64, number uint32) {
	x.Reserve(x.count + 1)
	x.place(slot{tagOf(hash), number})
	x.count++
}

// Reserve ensures capacity for n numbers in total.
func (x *Index) Reserve(n int) {
	if 2*n <= len(x.slots) {
		return
	}
	old := x.slots
	x.slots = make([]slot, 1<<bits.Len(uint(2*n-1)))
	for _, s := range old {
		if s.tag != 0 {
			x.place(s)
		}
	}
}

func (x *Index) place(s slot) {
	i := s.tag & x.mask()
	for x.slots[i].tag != 0 {
		i = (i + 1) & x.mask()
	}
	x.slots[i] = s
}

// Remove removes a number, which must have been added with hash.
func (x *Index) Remove(hash uint64, number uint32) {
	hole := tagOf(hash) & x.mask()
	for x.slots[hole] != (slot{tagOf(hash), number}) {
		hole = (hole + 1) & x.mask()
	}
	// Move each later slot of the run back into the hole if its probe sequence passes through the
	// hole.
	for i := (hole + 1) & x.mask(); x.slots[i].tag != 0; i = (i + 1) & x.mask() {
		if (i-x.slots[i].tag)&x.mask() >= (i-hole)&x.mask() {
			x.slots[hole], hole = x.slots[i], i
		}
	}
	x.slots[hole] = slot{}
	x.count--
}
