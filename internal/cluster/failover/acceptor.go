package failover

import (
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// Serve answers a call of another node; nil for no reply. It may wait for the disk.
func (a *Agent) Serve(payload []byte) []byte {
	m, err := parseMessage(payload)
	a.mu.Lock()
	defer a.unlock()
	if err != nil || m.Ledger != a.host.Identity.LedgerID() || a.belowLevel() {
		a.metrics.calls.WithLabelValues("refused").Inc()
		return nil
	}
	if a.learn(m.Failover); a.leaving {
		return nil
	}
	id := a.id.Load()
	reply := message{Ledger: m.Ledger, Cluster: id.ClusterID, Failover: newsFor(id, m.Cluster), Fenced: id.Fenced != nil && !a.unsaved}
	switch {
	case m.Cluster != id.ClusterID || id.Fenced != nil:
	case m.Step == stepNews:
		reply.Granted = !id.Promise.Halted
		if until := a.host.Now().Add(m.Lease + m.Lease/clockDrift); reply.Granted && until.After(a.granted) {
			a.granted = until
		}
	case a.fit:
		if err := a.take(m); err != nil {
			reply.Problem = err.Error()
		}
		reply.Report = a.report()
	}
	return reply.encode()
}

// belowLevel says that the cluster may still go back to a program that knows no fail-over.
func (a *Agent) belowLevel() bool {
	m := a.host.Status().Members
	return len(m.Members) > 0 && m.Level < identity.LevelRegions && a.Failover() == nil
}

// clockDrift says by which part the clock of a leader may run slower than that of a member which grants it a lease.
const clockDrift = 20

var errOvertaken = errors.New("it is promised to a later attempt")

// take does a step of an attempt.
func (a *Agent) take(m *message) error {
	was := a.id.Load().Promise
	next := was
	switch {
	case m.Step == stepSurvey:
		return nil
	case m.Step == stepLead:
		if d := m.Decision; was.Decision == nil || was.Decision.Cluster != d.Cluster || d.Head != a.host.Identity.NodeID || d.Index != a.own.Last {
			return errors.New("it is not the head of this decision")
		}
		a.leading = m.Decision
		return nil
	case m.Ballot.Compare(was.Ballot) < 0:
		return errOvertaken
	case m.Step == stepPromise && m.Ballot == was.Ballot:
		return nil // a repeated call must not halt a member that the same attempt has released
	case m.Step == stepPromise:
		next.Ballot, next.Halted = m.Ballot, true
	case m.Step != stepAccept:
		return errMessage
	case a.leading != nil && (m.Decision == nil || m.Decision.Cluster != a.leading.Cluster):
		return errors.New("it carries out another decision")
	default:
		next = identity.Promise{Ballot: m.Ballot, Accepted: m.Ballot, Decision: m.Decision, Halted: m.Decision != nil}
	}
	if err := a.amend(func(id *identity.Record) { id.Promise = next }); err != nil || next.Halted == was.Halted {
		return err
	}
	if a.own.Final = false; next.Halted {
		a.host.Logger.Warn(a.Fault().Message, "asked_by", m.Ballot.Node)
	} else {
		a.host.Logger.Warn("the fail-over was aborted; this node follows its leader again", "asked_by", m.Ballot.Node)
	}
	return nil
}

func (a *Agent) report() *report {
	r, signing := a.own, a.host.Signing()
	r.Promise, r.Lease = a.id.Load().Promise, max(0, a.granted.Sub(a.host.Now()))
	r.Final = r.Final && r.Lease == 0
	if r.Size, r.Signed = a.host.Ledger.NextSeq(), signing.Signed; r.Size > 0 {
		r.Newest = a.host.Ledger.Time().UTC()
	}
	if !r.HeardAt.IsZero() { // else the time is that of the node's start
		r.SignedAt = signing.SignedAt.UTC()
	}
	return &r
}

// lead begins the new cluster, once the head has applied all of its log.
func (a *Agent) lead(st *raft.Status) {
	if d := a.leading; d != nil && a.Fenced() == nil && a.own.Final && st.Applied == d.Index {
		size, root := a.host.Ledger.Root()
		a.enter(succeed(a.host.Identity.ClusterID, d, st.Members, size, root))
	}
}

// enter gives the directory to the cluster of a fail-over, and ends the node. The agent stays halted. After an error the file may name
// either cluster, so the node ends then, too.
func (a *Agent) enter(f *identity.Failover, due *identity.MembersEntry) {
	a.leaving = true
	a.advanceAttempts()
	if err := a.host.Amend(func(id *identity.Record) { *id = *id.FailOver(f, due) }); err != nil {
		a.host.Fail(err)
		return
	}
	a.host.Logger.Warn("fail-over: the ledger goes on in a new cluster", "cluster_id", f.Cluster, "region", f.Region, "tree_size", f.Size,
		"root", f.Root.String(), "lost", roll(f.Lost).String())
	a.host.Fail(ErrReopen)
}

// learn acts on a fail-over that another node has told of; f may be nil.
func (a *Agent) learn(f *identity.Failover) {
	id := a.id.Load()
	switch {
	case f == nil || a.leaving || id.Fenced != nil || slices.Contains(id.Former(), f.Cluster):
	case f.Cluster == id.ClusterID:
		if id.Failover == nil { // this member has joined since
			_ = a.amend(func(id *identity.Record) { id.Failover = f }) // the next call tells it again
		}
	case id.Promise.Halted && roll(f.Members).has(id.NodeID) && !a.own.Final: // it is told again, when it knows where its log ends
	case follows(id, a.own.Position, f):
		a.enter(f, nil)
	default:
		fenced := *id
		if fenced.Fenced = fenceBy(id, f); fenced.Fenced != nil {
			a.id.Store(&fenced)
			a.host.Logger.Error(a.Fault().Message)
			a.unsaved = true
			a.saveFence()
			a.spread(a.host.Status())
		}
	}
}

// saveFence makes the fence durable. On a full disk it holds in memory, and each tick tries again.
func (a *Agent) saveFence() {
	if f := a.Fenced(); a.unsaved {
		a.unsaved = a.amend(func(id *identity.Record) { id.Fenced = f }) != nil
	}
}

// forgetInterim notes that the head is a replica again. An operator may give it a vote from then on.
func (a *Agent) forgetInterim(st *raft.Status) {
	head := a.id.Load().Interim
	if m, ok := st.Members.Get(head); head != 0 && !a.leaving && !a.Passive() && !st.MembersPending && (!ok || m.Role == raft.Learner) {
		_ = a.amend(func(id *identity.Record) { id.Interim = 0 }) // the next tick tries again
	}
}
