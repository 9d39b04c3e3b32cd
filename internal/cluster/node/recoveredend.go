package node

import (
	"slices"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// recoveredEnd finds the point at which a recovery has ended the former cluster's history. The
// recovery cannot record that point, because applying the log may need the object store. It is safe
// for concurrent use.
type recoveredEnd struct {
	endorsement *identity.Endorsement // nil unless a recovery that endorses has created this cluster
	ledger      func() *ledger.Ledger

	end atomic.Pointer[tlog.Checkpoint] // without an origin
}

// observeMembers is called when the membership entry at index is applied.
func (r *recoveredEnd) observeMembers(index uint64) {
	if r.endorsement != nil && r.endorsement.Index == index {
		size, root := r.ledger().Root()
		r.end.Store(&tlog.Checkpoint{Size: size, Root: root})
	}
}

// find implements signer.Host.RecoveredEnd. The node must have applied an entry of the current term.
// The end is unknown if the node has sealed the recovery's entry and restarted without a new key.
func (r *recoveredEnd) find(former string) (size uint64, root merkle.Hash, ok bool) {
	if r.endorsement == nil || !slices.Contains(r.endorsement.Clusters, former) {
		return size, root, false
	}
	if r.endorsement.Index == 0 { // the ledger extends everything that the former cluster has signed
		size, root = r.ledger().Root()
		return size, root, true
	}
	if end := r.end.Load(); end != nil {
		return end.Size, end.Root, true
	}
	return size, root, false
}
