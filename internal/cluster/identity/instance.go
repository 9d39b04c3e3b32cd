package identity

import (
	crand "crypto/rand"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"

	"github.com/scribe-ledger/scribe/raft"
)

// An Instance distinguishes a data directory from any other with the same node ID. A member whose
// directory was emptied or replaced has forgotten its votes, and must not be mistaken for the one
// that cast them. The value is chosen at random when the directory is created, and is never 0.
type Instance uint64

// MarshalText encodes i in hex, because not every JSON parser preserves 64-bit numbers.
func (i Instance) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%016x", uint64(i)), nil }

// UnmarshalText decodes the output of MarshalText.
func (i *Instance) UnmarshalText(b []byte) error {
	v, err := strconv.ParseUint(string(b), 16, 64)
	if err != nil || v == 0 {
		return fmt.Errorf("instance %q is not a non-zero hex number", b)
	}
	*i = Instance(v)
	return nil
}

// NewInstance returns a random instance ID for a new directory.
func NewInstance(draw *rand.Rand) Instance {
	for {
		if i := Instance(draw.Uint64()); i != 0 {
			return i
		}
	}
}

// NewClusterID returns a random ID for a new cluster.
func NewClusterID(draw *rand.Rand) (id raft.ClusterID) {
	binary.BigEndian.PutUint64(id[:8], draw.Uint64())
	binary.BigEndian.PutUint64(id[8:], draw.Uint64())
	return id
}

// SystemRand returns a generator backed by the operating system, for IDs that must be unique. Tests
// and simulations use a seeded generator instead.
func SystemRand() *rand.Rand { return rand.New(systemSource{}) }

type systemSource struct{}

func (systemSource) Uint64() uint64 {
	var b [8]byte
	crand.Read(b[:]) // never fails (crypto/rand)
	return binary.BigEndian.Uint64(b[:])
}
