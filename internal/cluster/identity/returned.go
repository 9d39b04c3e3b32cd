package identity

import (
	"slices"

	"github.com/scribe-ledger/scribe/raft"
)

// MaxReturns limits Record.Returned.
const MaxReturns = (MaxEarlierFailovers + 1) * raft.MaxMembers

// A Return records that a member that was lost in a failover has since responded as a member of the
// surviving cluster. It has therefore saved its unreplicated writes, or a successor has its ID.
type Return struct {
	Cluster string `json:"cluster"` // Failover.Cluster
	NodeID  uint64 `json:"node_id"`
}

// HasReturned reports whether a member that f lists as lost is known to have returned.
func (r *Record) HasReturned(f *Failover, id uint64) bool {
	return slices.Contains(r.Returned, Return{f.Cluster, id})
}
