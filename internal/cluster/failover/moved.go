package failover

import (
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// announceAddress sends a fenced member's HTTP address to the survivors of f, unless f records that
// address. A failback could not find the member otherwise.
func (a *Agent) announceAddress(f *identity.Failover) {
	self := identity.Member{NodeID: a.host.Identity.NodeID, HTTPAddr: a.host.HTTPAddr}
	if f.IsReversal() || slices.ContainsFunc(f.Lost, func(m identity.RegionMember) bool {
		return m.NodeID == self.NodeID && m.HTTPAddr == self.HTTPAddr
	}) {
		return
	}
	for _, m := range f.Members {
		if a.contactIfDue(contactKey{m.Member, string(stepAddress)}, usualPause) != nil {
			a.queueCall(m.Member, message{Step: stepAddress}, func(*message) {})
		}
	}
}

// noteAddress remembers the address that a fenced member has announced. from may be nil.
func (a *Agent) noteAddress(from *identity.Member) {
	known := a.Moved()
	if from == nil || len(from.HTTPAddr) > raft.MaxAddrBytes || (known[from.NodeID] == "" && len(known) == raft.MaxMembers) {
		return
	}
	next := map[uint64]string{}
	maps.Copy(next, known)
	next[from.NodeID] = from.HTTPAddr
	a.moved.Store(&next)
}

// Moved returns the HTTP addresses that fenced members have announced since this node was opened,
// by node ID. The caller must not modify the result.
func (a *Agent) Moved() map[uint64]string {
	if moved := a.moved.Load(); moved != nil {
		return *moved
	}
	return nil
}
