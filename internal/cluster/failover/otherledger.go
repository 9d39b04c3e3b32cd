package failover

import (
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
)

// Voters that all restart with empty directories while the surviving members cannot reach them
// bootstrap a second ledger. They learn of the first one when a survivor calls: the call names
// their node ID at their address, but another ledger. A node stops serving if that ledger has more
// entries than its own. Otherwise it only reports the caller, so that the empty ledger cannot stop
// the real one. A copy or a restore has the ID of its ledger, and therefore affects neither.

// otherLedgerTTL is how long a node that keeps serving reports the last call of another ledger.
const otherLedgerTTL = 10 * time.Second

// An otherLedger is a ledger that lists this node as a member.
type otherLedger struct {
	message  string
	isLonger bool // never reset while the node runs
	calledAt time.Time
}

// noteOtherLedger records a call from a member of another ledger. The caller must hold mu.
func (a *Agent) noteOtherLedger(m *message) {
	was := a.other.Load()
	if was != nil && was.isLonger {
		return
	}
	caller := "a member"
	if m.From != nil {
		caller = fmt.Sprintf("node %d at %.255s", m.From.NodeID, m.From.HTTPAddr)
	}
	next := &otherLedger{isLonger: m.Entries > a.host.Ledger.NextSeq(), calledAt: a.host.Now(),
		message: fmt.Sprintf("%s belongs to another ledger, %.32s, which lists this node as a member: this node may have "+
			"lost its data and started an empty ledger", caller, m.Ledger)}
	if next.isLonger {
		next.message += fmt.Sprintf("; it has stopped serving, because that ledger is longer (%d entries)", m.Entries)
	}
	a.other.Store(next)
	if was == nil || next.isLonger {
		a.host.Logger.Error(next.message)
	}
}

// OtherLedger returns the report of another ledger that lists this node as a member, or the zero
// Report. If mustStop is set, the node must not serve. It takes no lock.
func (a *Agent) OtherLedger() (_ condition.Report, mustStop bool) {
	o := a.other.Load()
	if o == nil || (!o.isLonger && a.host.Now().Sub(o.calledAt) > otherLedgerTTL) {
		return condition.Report{}, false
	}
	return condition.Report{Code: condition.OtherLedger, Message: o.message}, o.isLonger
}

// NoteRejection makes a call to a member that has rejected this node's connection, in case that
// member has started another ledger. The members of a cluster with regions call each other anyway.
func (a *Agent) NoteRejection(peer uint64) {
	m, ok := a.host.Status().Members.Get(peer)
	if !ok || a.regional.Load() {
		return
	}
	a.mu.Lock()
	defer a.unlock()
	to := identity.Member{NodeID: m.ID, RaftAddr: m.RaftAddr}
	if !a.leaving && a.contactIfDue(contactKey{to, "rejection"}, usualPause) != nil {
		a.queueCall(to, message{Step: stepNews}, func(*message) {})
	}
}
