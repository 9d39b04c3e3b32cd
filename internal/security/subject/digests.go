package subject

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

// MaxDigests limits a Digests. The objects beyond it are sent again by each backup.
const MaxDigests = 4 << 20

// Digests is a set of object names, each reduced to the first 8 bytes of its SHA-256. It lets a backup
// tell a node which objects it has.
type Digests struct{ sorted []uint64 }

func digestOf(name string) uint64 {
	sum := sha256.Sum256([]byte(name))
	return binary.BigEndian.Uint64(sum[:])
}

// ParseDigests reverses Copy.Digests. It ignores an incomplete last digest.
func ParseDigests(b []byte) Digests {
	d := Digests{make([]uint64, len(b)/8)}
	for i := range d.sorted {
		d.sorted[i] = binary.BigEndian.Uint64(b[8*i:])
	}
	slices.Sort(d.sorted)
	return d
}

// Contains reports whether the set has a name.
func (d Digests) Contains(name string) bool {
	_, ok := slices.BinarySearch(d.sorted, digestOf(name))
	return ok
}

// Digests returns the encoded set of the keys and tombstones in c.
func (c *Copy) Digests() []byte { return c.encodeDigests(MaxDigests) }

// encodeDigests encodes at most limit digests, starting with those of the tombstones.
func (c *Copy) encodeDigests(limit int) (b []byte) {
	add := func(name string) {
		if len(b) < 8*limit {
			b = binary.BigEndian.AppendUint64(b, digestOf(name))
		}
	}
	for id, generation := range c.tombstones {
		add(tombstoneObject(id, generation))
	}
	for id := range c.keys {
		add(keyObject(id))
	}
	return b
}
