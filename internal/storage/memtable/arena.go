package memtable

const (
	arenaChunkMin = 4 << 10
	arenaChunkMax = 1 << 20
)

// place says where bytes lie in an arena.
type place struct{ chunk, offset uint32 }

// arena keeps byte strings, for one writer and many readers as slab does. Strings never move and never change, so readers get
// them without a copy. Whoever keeps one keeps its chunk in memory.
type arena struct {
	chunks slab[[]byte]
	open   uint32 // the chunk with room
	free   []byte // what is left of it
}

// put copies b.
func (a *arena) put(b []byte) place {
	if len(b) > len(a.free) || a.chunks.n == 0 {
		a.grow(len(b))
	}
	chunk := *a.chunks.at(a.open)
	at := place{a.open, uint32(len(chunk) - len(a.free))}
	copy(a.free, b)
	a.free = a.free[len(b):]
	return at
}

// grow opens a chunk: twice as large as the one before, within limits, and with room for size bytes.
func (a *arena) grow(size int) {
	next := arenaChunkMin
	if a.chunks.n > 0 {
		next = min(2*len(*a.chunks.at(a.open)), arenaChunkMax)
	}
	a.free = make([]byte, max(next, size))
	a.open = a.alias(a.free).chunk
}

// alias takes b itself, which must not change any more.
func (a *arena) alias(b []byte) place {
	number, chunk := a.chunks.add()
	*chunk = b
	return place{chunk: number}
}

func (a *arena) get(at place, size uint32) []byte {
	chunk := *a.chunks.at(at.chunk)
	end := at.offset + size
	return chunk[at.offset:end:end]
}
