package failover

import (
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// Serve handles a call from another node and returns the reply, or nil for none. It may block on
// disk I/O.
func (a *Agent) Serve(payload []byte) []byte {
	m, err := parseMessage(payload)
	a.mu.Lock()
	defer a.unlock()

	// Another ledger that lists this node as a member suggests that this node has lost its data and
	// started an empty ledger. The call is noted for the operator, and then rejected.
	if err == nil && m.Ledger != a.host.Identity.LedgerID() && m.Step == stepNews {
		a.noteOtherLedger(m)
	}
	if err != nil || m.Ledger != a.host.Identity.LedgerID() {
		// Another ledger's failover must not halt or fence this node.
		a.metrics.calls.WithLabelValues("refused").Inc()
		return nil
	}

	// Any call can bring news, which may fence this node before it handles the step.
	a.handleFailover(m.Failover, m.Cluster)
	a.handleRecoveryNews(m)
	if a.leaving {
		// The node is switching clusters or stopping. IDENTITY may already name the new cluster,
		// while a.id still describes the former one.
		return nil
	}

	id := a.id.Load()

	// A fence is reported only once it is durable. The caller then announces the failover less
	// often, and a restart would lose a fence that is not saved.
	reply := message{Ledger: m.Ledger, Cluster: id.ClusterID, Failover: failoverFor(id, m.Cluster), Fenced: id.Fenced != nil && !a.unsaved,
		Recovery: recoveryFor(id, m.Cluster), VoidRecoveries: id.VoidRecoveries}
	switch {
	case m.Step == stepRecovery:
		// This step and the next two are also served across clusters, and on a fenced member.
		if m.Cluster == id.ClusterID {
			reply.Recoveries = id.Recoveries
		}
	case m.Step == stepAddress:
		a.noteAddress(m.From)
	case m.Step == stepAdmins:
		reply.Admins = a.buildAdminKeys()
	case m.Cluster != id.ClusterID:
		// The remaining steps are for this cluster only. The caller's cluster is fenced in return
		// if removed members have created it.
		if reversal := reversalFor(id, a.host.Status(), m.Failover, m.Cluster); reversal != nil {
			a.noteVoid(m.Failover.Cluster) // differs from m.Cluster after a second failover
			a.noteVoid(m.Cluster)
			reply.Failover = reversal
		}
	case id.Fenced != nil:
		// A fenced member grants no lease, and takes part in no attempt.
	case m.Step == stepNews:
		if len(m.Earlier) > len(id.EarlierFailovers) && id.Failover != nil { // this member joined after them
			_ = a.amendIdentity(func(id *identity.Record) { id.EarlierFailovers = m.Earlier }) // retried on the next call
		}
		a.recordReturns(m.Returned...)
		// A halted member has promised itself to a failover, which a new lease would block.
		reply.Granted = !id.Promise.Halted
		reply.Recorded = reply.Granted && a.recordElectorates(m.Electorates)
		if until := a.host.Now().Add(m.Lease + m.Lease/clockDrift); reply.Granted && until.After(a.granted) {
			a.granted = until
		}
	case a.eligible:
		// Only a data directory that the membership lists may count toward an attempt's majority.
		if err := a.handleStep(m); err != nil {
			reply.Problem = err.Error()
		}
		reply.Report = a.buildReport()
	}
	return reply.encode()
}

// A lease is extended by 1/clockDrift, in case the leader's clock runs slower than the grantor's.
const clockDrift = 20

var errStaleBallot = errors.New("failover attempt rejected: the node has already promised a newer attempt")

// handleStep performs one step of an attempt as an acceptor.
func (a *Agent) handleStep(m *message) error {
	was := a.id.Load().Promise
	next := was
	switch {
	case m.Step == stepSurvey:
		// A survey has no ballot and changes nothing. The caller only needs the report.
		return nil
	case m.Step == stepLead:
		// The new cluster must continue exactly the log that the accepted decision has selected.
		d := m.Decision
		isAccepted := was.Decision != nil && was.Decision.Cluster == d.Cluster
		selectsThisLog := d.Head == a.host.Identity.NodeID && d.Index == a.own.Last
		if !isAccepted || !selectsThisLog {
			return errors.New("cannot lead the new cluster: the failover decision did not select this node's log")
		}
		a.leading = m.Decision
		return nil
	case m.Ballot.Compare(was.Ballot) < 0:
		// A later attempt relies on this member's promise to accept no earlier ballot.
		return errStaleBallot
	case m.Step == stepPromise && m.Ballot == was.Ballot:
		return nil // a duplicate call must not halt a member that the same attempt has released
	case m.Step == stepPromise:
		next.Ballot, next.Halted = m.Ballot, true
	case m.Step != stepAccept:
		// An unknown step must not be taken for an accept.
		return errMessage
	case a.leading != nil && (m.Decision == nil || m.Decision.Cluster != a.leading.Cluster):
		// The head has begun to create its cluster, which no later ballot can undo.
		return errors.New("failover attempt rejected: the node is already executing a different failover decision")
	default:
		// An accept without a decision is an abort, and ends the halt.
		next = identity.Promise{Ballot: m.Ballot, Accepted: m.Ballot, Decision: m.Decision, Halted: m.Decision != nil}
	}

	// The promise must be durable before the reply, or a restart would break it.
	if err := a.amendIdentity(func(id *identity.Record) { id.Promise = next }); err != nil || next.Halted == was.Halted {
		return err
	}

	// a.own describes the last tick. Only a later tick can show that the log is final under the new
	// promise.
	a.own.Final = false
	if next.Halted {
		a.host.Logger.Warn(a.Fault().Message, "asked_by", m.Ballot.Node)
	} else {
		a.host.Logger.Warn("failover aborted; following the leader again", "asked_by", m.Ballot.Node)
	}
	return nil
}

func (a *Agent) buildReport() *report {
	r, signing := a.own, a.host.Signing()
	r.Promise, r.Lease = a.id.Load().Promise, max(0, a.granted.Sub(a.host.Now()))
	r.Final, r.Instance = r.Final && r.Lease == 0, uint64(a.host.Identity.Instance)
	st := a.host.Status()
	if e := a.id.Load().Electorates; e != nil && !isObsolete(e, st, a.host.AppliedTerm()) {
		r.Electorates = e
	}
	for _, m := range st.Members.Removed {
		r.Removed = append(r.Removed, identity.Elector{NodeID: m.ID, Instance: m.Instance})
	}
	r.Size, r.Signed = a.host.Ledger.NextSeq(), signing.Signed
	if r.Size > 0 {
		r.Newest = a.host.Ledger.Time().UTC()
	}
	if !r.HeardAt.IsZero() { // otherwise the time would be that of the node's start
		r.SignedAt = signing.SignedAt.UTC()
	}
	return &r
}

// maybeStartCluster starts the new cluster once the head has applied its whole log.
func (a *Agent) maybeStartCluster(st *raft.Status) {
	if d := a.leading; d != nil && a.Fenced() == nil && a.own.Final && st.Applied == d.Index {
		size, root := a.host.Ledger.Root()
		a.switchCluster(buildFailover(a.host.Identity.ClusterID, d, st.Members, size, root))
	}
}

// switchCluster moves the directory to the failover's cluster and stops the node. The agent stays
// halted. After an error the file may name either cluster, so the node also stops after an error.
func (a *Agent) switchCluster(f *identity.Failover, due *identity.MembersEntry) {
	a.leaving = true
	a.advanceAttempts()
	if err := a.host.Amend(func(id *identity.Record) { *id = *id.FailOver(f, due) }); err != nil {
		a.host.Fail(err)
		return
	}
	a.host.Logger.Warn("failover: the ledger continues in a new cluster", "cluster_id", f.Cluster, "region", f.Region, "tree_size", f.Size,
		"root", f.Root.String(), "lost", memberList(f.Lost).String())
	a.host.Fail(ErrReopen)
}

// handleFailover acts on a failover that a node of cluster sender reported. f may be nil.
func (a *Agent) handleFailover(f *identity.Failover, sender string) {
	id := a.id.Load()
	switch {
	case f == nil || a.leaving || fencingFailover(id) != nil:
		// There is no news, or the node is about to stop, or a failover has fenced it permanently.
		// The fence of a recovery can be lifted, so f must still be handled under such a fence.
	case f.IsReversal() && f.Former == id.ClusterID:
		// Removed members have created this cluster, so its failover is void.
		a.fence(f)
	case f.IsReversal():
		// f fences a cluster that removed members have created. If this cluster has removed them,
		// it remembers that their failover is void.
		if f.Cluster == id.ClusterID {
			a.noteVoid(f.Former)
		}
	case slices.Contains(id.Former(), f.Cluster):
		// This is old news: the directory has since left the cluster that f created.
	case f.Cluster == id.ClusterID:
		// f created this member's own cluster, so it must not fence the member.
		if id.Failover == nil { // this member joined after the failover
			_ = a.amendIdentity(func(id *identity.Record) { id.Failover = f }) // retried on the next call
		}
	case isVoid(id, a.host.Status(), f):
		// Ignore a void failover. If the removal of its members is not committed and is later
		// rolled back, a later call fences this member.
	case sender != id.ClusterID && isNewcomer(id, a.host.Status(), f):
		// Ignore f for now. If f is not void, this member learns of it again after catching up, or
		// from a fenced peer.
	case id.Promise.Halted && memberList(f.Members).has(id.NodeID) && !a.own.Final:
		// This member is a survivor, but its log can still change, so canFollow cannot decide yet.
		// A later call decides.
	case canFollow(id, a.own.Position, f):
		a.switchCluster(f, nil)
	default:
		// If the ledger continues without this member, any further write here would be lost.
		// fenceBy returns nil, and nothing happens, if f does not affect the member.
		a.fence(fenceBy(id, f))
	}
}

// fence stops this member, unless f is nil. Only the fence of a recovery can be lifted.
func (a *Agent) fence(f *identity.Failover) {
	fenced := *a.id.Load()
	fenced.Fenced = f
	if f != nil {
		a.fencedKeys.Store(nil) // they may be those of a recovery that has turned out to be void
		a.id.Store(&fenced)
		a.host.Logger.Error(a.Fault().Message)
		a.unsaved = true
		a.saveFence()
		a.gossipFailovers(a.host.Status())
	}
}

// saveFence persists the fence and the void recoveries. If the disk is full, they hold in memory and
// each tick retries.
func (a *Agent) saveFence() {
	if !a.unsaved {
		return
	}
	current := a.id.Load()
	err := a.amendIdentity(func(id *identity.Record) {
		id.Fenced, id.VoidRecoveries = current.Fenced, current.VoidRecoveries
	})
	a.unsaved = err != nil
}

// clearInterim records that the head is a learner again, after which an operator may promote it.
func (a *Agent) clearInterim(st *raft.Status) {
	head := a.id.Load().Interim
	if m, ok := st.Members.Get(head); head != 0 && !a.leaving && !a.Passive() && !st.MembersPending && (!ok || m.Role == raft.Learner) {
		_ = a.amendIdentity(func(id *identity.Record) { id.Interim = 0 }) // retried on the next tick
	}
}
