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

// MaxFounders bounds a list of founders: an agreement fits into what a node says of itself. More members can join.
const MaxFounders = 40

// Founder is one founding member of a cluster.
type Founder struct {
	NodeID   uint64
	RaftAddr string
}

// Plan is what every founder was told, the same on each of them.
type Plan struct {
	Founders []Founder // ascending by id, each id once
	// Restored is the SHA-256 of the published state that the ledger begins with; zero for an empty ledger.
	Restored [32]byte
}

// NewPlan orders the founders.
func NewPlan(founders []Founder, restored [32]byte) Plan {
	byID := func(a, b Founder) int { return cmp.Compare(a.NodeID, b.NodeID) }
	return Plan{Founders: slices.SortedFunc(slices.Values(founders), byID), Restored: restored}
}

// ID names the plan. It stands in place of a cluster's id while there is no cluster.
func (p Plan) ID() raft.ClusterID { return p.hash("scribe founding", nil) }

// Cluster is the id of the cluster that an agreement makes.
func (p Plan) Cluster(agreed []uint64) raft.ClusterID {
	return p.hash("scribe founded cluster", agreed)
}

func (p Plan) hash(what string, instances []uint64) raft.ClusterID {
	text := fmt.Appendf(nil, "%s\n%s\n%x\n", what, List(p.Founders), p.Restored)
	for _, i := range instances {
		text = binary.BigEndian.AppendUint64(text, i)
	}
	sum := sha256.Sum256(text)
	return raft.ClusterID(sum[:16])
}

// at is the place of a founder in the list; -1 for none.
func (p Plan) at(id uint64) int {
	return slices.IndexFunc(p.Founders, func(f Founder) bool { return f.NodeID == id })
}

// List writes founders as a configuration does: 1=host:port,2=…
func List(founders []Founder) string {
	parts := make([]string, len(founders))
	for i, f := range founders {
		parts[i] = fmt.Sprintf("%d=%s", f.NodeID, f.RaftAddr)
	}
	return strings.Join(parts, ",")
}
