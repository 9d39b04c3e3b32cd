package identity

import (
	crand "crypto/rand"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"

	"github.com/scribe-ledger/scribe/raft"
)

// Instance tells the data of a directory from any other data under the same node id, before or since: a member whose
// directory was emptied or replaced has forgotten its votes, and must not pass for the one that gave them. It is drawn when the
// directory is made, and is never 0.
type Instance uint64

// MarshalText writes hex: JSON numbers are not exact to 64 bits everywhere.
func (i Instance) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%016x", uint64(i)), nil }

// UnmarshalText reads what MarshalText writes.
func (i *Instance) UnmarshalText(b []byte) error {
	v, err := strconv.ParseUint(string(b), 16, 64)
	if err != nil || v == 0 {
		return fmt.Errorf("instance %q is not a hex number other than 0", b)
	}
	*i = Instance(v)
	return nil
}

// DrawInstance draws the instance of a new directory.
func DrawInstance(draw *rand.Rand) Instance {
	for {
		if i := Instance(draw.Uint64()); i != 0 {
			return i
		}
	}
}

// DrawCluster draws the id of a new cluster.
func DrawCluster(draw *rand.Rand) (id raft.ClusterID) {
	binary.BigEndian.PutUint64(id[:8], draw.Uint64())
	binary.BigEndian.PutUint64(id[8:], draw.Uint64())
	return id
}

// SystemRand draws from the operating system's source. Ids that must differ from all others come from it; tests and
// simulations have a source with a seed in its place.
func SystemRand() *rand.Rand { return rand.New(system{}) }

type system struct{}

func (system) Uint64() uint64 {
	var b [8]byte
	crand.Read(b[:]) // never fails (crypto/rand)
	return binary.BigEndian.Uint64(b[:])
}
