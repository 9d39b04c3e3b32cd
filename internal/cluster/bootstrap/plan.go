package bootstrap

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/raft"
)

// MaxInitialMembers limits a plan so that its agreement fits in a handshake. More members can join
// later.
const MaxInitialMembers = 40

// An InitialMember is a member that takes part in bootstrapping a cluster.
type InitialMember struct {
	NodeID   uint64
	RaftAddr string
}

// A Plan is the bootstrap configuration. It must be identical on every initial member.
type Plan struct {
	Members []InitialMember // sorted by ID, without duplicates
	// Restored is the SHA-256 of the archive publication that the ledger starts from, or zero for
	// an empty ledger.
	Restored [32]byte
}

// NewPlan returns a plan with the members sorted by ID.
func NewPlan(founders []InitialMember, restored [32]byte) Plan {
	byID := func(a, b InitialMember) int { return cmp.Compare(a.NodeID, b.NodeID) }
	return Plan{Members: slices.SortedFunc(slices.Values(founders), byID), Restored: restored}
}

// ID identifies the plan. It serves as the cluster ID until the cluster exists.
func (p Plan) ID() raft.ClusterID { return p.hash("scribe founding", nil) }

// Cluster returns the ID of the cluster that results from an agreement.
func (p Plan) Cluster(agreed []uint64) raft.ClusterID {
	return p.hash("scribe founded cluster", agreed)
}

func (p Plan) hash(what string, instances []uint64) raft.ClusterID {
	text := fmt.Appendf(nil, "%s\n%s\n%x\n", what, List(p.Members), p.Restored)
	for _, i := range instances {
		text = binary.BigEndian.AppendUint64(text, i)
	}
	sum := sha256.Sum256(text)
	return raft.ClusterID(sum[:16])
}

// indexOf returns the position of a member in the plan, or -1.
func (p Plan) indexOf(id uint64) int {
	return slices.IndexFunc(p.Members, func(f InitialMember) bool { return f.NodeID == id })
}

// List formats members in configuration syntax: 1=host:port,2=…
func List(founders []InitialMember) string {
	parts := make([]string, len(founders))
	for i, f := range founders {
		parts[i] = fmt.Sprintf("%d=%s", f.NodeID, f.RaftAddr)
	}
	return strings.Join(parts, ",")
}
