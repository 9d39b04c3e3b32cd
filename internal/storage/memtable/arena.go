package memtable

const (
	arenaChunkMin = 4 << 10
	arenaChunkMax = 1 << 20
)

// A location is the position of a byte string in an arena.
type location struct{ chunk, offset uint32 }

// An arena stores byte strings for one writer and many readers, like a slab. Strings never move or
// change, so readers need not copy them. A reference to a string keeps its chunk alive.
type arena struct {
	chunks slab[[]byte]
	open   uint32 // the chunk being filled
	free   []byte // its unused part
}

// copyIn copies b into the arena.
func (a *arena) copyIn(b []byte) location {
	if len(b) > len(a.free) || a.chunks.n == 0 {
		a.addChunk(len(b))
	}
	chunk := *a.chunks.at(a.open)
	at := location{a.open, uint32(len(chunk) - len(a.free))}
	copy(a.free, b)
	a.free = a.free[len(b):]
	return at
}

// addChunk starts a new chunk that is twice the size of the last, within limits, and holds at least
// size bytes.
func (a *arena) addChunk(size int) {
	next := arenaChunkMin
	if a.chunks.n > 0 {
		next = min(2*len(*a.chunks.at(a.open)), arenaChunkMax)
	}
	a.free = make([]byte, max(next, size))
	a.open = a.addAlias(a.free).chunk
}

// addAlias adds b without copying it. b must not change afterwards.
func (a *arena) addAlias(b []byte) location {
	number, chunk := a.chunks.add()
	*chunk = b
	return location{chunk: number}
}

func (a *arena) get(at location, size uint32) []byte {
	chunk := *a.chunks.at(at.chunk)
	end := at.offset + size
	return chunk[at.offset:end:end]
}
