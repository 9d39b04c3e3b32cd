package memtable

import (
	"bytes"
	"math/bits"
	"sync/atomic"
)

// A keyIndex is a hash table of keys that uses open addressing with linear probing and a load
// factor of at most 3/4. It has one writer and lock-free readers. A reader with an outdated slot
// array still finds every key that existed when it loaded the array.
type keyIndex struct {
	// low 32 bits: key number, 0 if empty; high 32 bits: low half of the hash
	slots atomic.Pointer[[]atomic.Uint64]
	keys  int // writer only
}

const minIndexSlots = 64

func (x *keyIndex) init(expected int) {
	size := max(minIndexSlots, 1<<bits.Len(uint(expected+expected/2)))
	slots := make([]atomic.Uint64, size)
	x.slots.Store(&slots)
}

// findKey returns a key's number. A slot is stored only after its key has been initialized.
func (x *keyIndex) findKey(o *keyOrder, d *arena, hash uint64, key []byte) (number uint32, known bool) {
	slots := *x.slots.Load()
	mask := uint32(len(slots) - 1)
	for i := uint32(hash) & mask; ; i = (i + 1) & mask {
		s := slots[i].Load()
		if s == 0 {
			return 0, false
		}
		if uint32(s>>32) == uint32(hash) && bytes.Equal(o.keyBytesOf(uint32(s), d), key) {
			return uint32(s), true
		}
	}
}

// addKey adds a key that is not already present.
func (x *keyIndex) addKey(hash uint64, number uint32) {
	slots := *x.slots.Load()
	x.keys++
	if x.keys > len(slots)/4*3 {
		slots = x.doubleSlots(slots)
	}
	insertSlot(slots, hash<<32|uint64(number))
}

// doubleSlots doubles the slot array. Readers may continue with the old one, which is no longer
// modified.
func (x *keyIndex) doubleSlots(old []atomic.Uint64) []atomic.Uint64 {
	slots := make([]atomic.Uint64, 2*len(old))
	for i := range old {
		if s := old[i].Load(); s != 0 {
			insertSlot(slots, s)
		}
	}
	x.slots.Store(&slots)
	return slots
}

func insertSlot(slots []atomic.Uint64, s uint64) {
	mask := uint32(len(slots) - 1)
	i := uint32(s>>32) & mask
	for slots[i].Load() != 0 {
		i = (i + 1) & mask
	}
	slots[i].Store(s)
}
