package memtable

import "sync/atomic"

// slabChunk is how many elements a slab grows by.
const slabChunk = 256

// slab is a growing list that one goroutine appends to while others read without a lock. Elements never move.
//
// A reader may ask for an element whose number it has loaded from an atomic variable. The writer stores the number there after
// it has filled the element in; that store makes the element, and its chunk, visible.
type slab[T any] struct {
	chunks atomic.Pointer[[]*[slabChunk]T]
	n      uint32 // elements; the writer's
}

// add appends an element, to be filled in before its number is published.
func (s *slab[T]) add() (number uint32, element *T) {
	number = s.n
	if number%slabChunk == 0 {
		s.grow()
	}
	s.n++
	return number, s.at(number)
}

// grow adds a chunk. Readers hold older slice headers, whose elements stay as they are.
func (s *slab[T]) grow() {
	var chunks []*[slabChunk]T
	if old := s.chunks.Load(); old != nil {
		chunks = *old
	}
	chunks = append(chunks, new([slabChunk]T))
	s.chunks.Store(&chunks)
}

func (s *slab[T]) at(number uint32) *T {
	return &(*s.chunks.Load())[number/slabChunk][number%slabChunk]
}
