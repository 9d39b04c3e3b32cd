package memtable

import "sync/atomic"

// slabChunk is the number of elements by which a slab grows.
const slabChunk = 256

// A slab is a list with one appending goroutine and lock-free readers. Elements never move.
//
// A reader may access an element whose number it loaded from an atomic variable. The writer stores
// the number after initializing the element, and that store publishes the element and its chunk.
type slab[T any] struct {
	chunks atomic.Pointer[[]*[slabChunk]T]
	n      uint32 // element count; writer only
}

// add appends an element, which must be initialized before its number is published.
func (s *slab[T]) add() (number uint32, element *T) {
	number = s.n
	if number%slabChunk == 0 {
		s.addChunk()
	}
	s.n++
	return number, s.at(number)
}

// addChunk adds a chunk. Older slice headers held by readers remain valid.
func (s *slab[T]) addChunk() {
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
