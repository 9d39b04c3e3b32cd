package node

import (
	"slices"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
)

// recoveredEnd finds the point at which a recovery has ended the former cluster's history. The
// recovery cannot record that point, because applying the log may need the object store. It is safe
// for concurrent use.
type recoveredEnd struct {
	endorsement *identity.Endorsement // nil unless a recovery that endorses has created this cluster
	ledger      func() *ledger.Ledger
	dir         *datadir.Dir

	end atomic.Pointer[identity.TreeHead]
}

func newRecoveredEnd(dir *datadir.Dir, ledger func() *ledger.Ledger) *recoveredEnd {
	r := &recoveredEnd{endorsement: dir.Record.Endorsement(), ledger: ledger, dir: dir}
	if r.endorsement != nil {
		r.end.Store(r.endorsement.End)
	}
	return r
}

// observeMembers is called when the membership entry at index is applied. It records the end durably,
// because the node may seal that entry and restart while it waits for the key service.
func (r *recoveredEnd) observeMembers(index uint64) error {
	if r.endorsement == nil || r.endorsement.Index != index || r.end.Load() != nil {
		return nil
	}
	end := new(identity.TreeHead)
	end.Size, end.Root = r.ledger().Root()
	r.end.Store(end)
	if r.dir.Level() < identity.LevelDisasters {
		return nil // the directory's former release would reject the field
	}
	return r.dir.Update(func(id *identity.Record) {
		// Other copies of the record share these two.
		recovered, endorsement := *id.Recovered, *r.endorsement
		endorsement.End, recovered.Endorsement = end, &endorsement
		id.Recovered = &recovered
	})
}

// find implements signer.Host.RecoveredEnd. The node must have applied an entry of the current term.
// The end is unknown if the directory was below level 8 at the recovery's entry, and the node has since
// sealed that entry and restarted.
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
