package failover

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// Options are the settings of an Agent.
type Options struct {
	// FenceAfter is how long a leader takes writes without an answer from the other regions; at most MaxLease. Default: for ever.
	FenceAfter time.Duration
}

// Host is the member that an Agent works for. Its functions are called from any goroutine.
type Host struct {
	Identity   identity.Record // as the node was opened with it
	Now        func() time.Time
	TimeOfDay  func() time.Time
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	NewCluster func() raft.ClusterID

	Ledger  *ledger.Ledger
	Status  func() *raft.Status
	Signing func() nodeapi.SigningStatus
	Ready   func() bool
	// LogTerm returns the term of an entry, or an error while the log does not have it on disk. Only Tick calls it.
	LogTerm func(index uint64) (uint64, error)
	// Amend changes IDENTITY durably.
	Amend func(edit func(*identity.Record)) error
	// Fail ends the node.
	Fail func(error)
	// Call sends a payload to a node of any cluster, without blocking. It calls done once, within CallTimeout: with nil for no reply.
	Call func(to uint64, addr string, payload []byte, done func(reply []byte))
}

// CallTimeout is how long a reply is waited for.
const CallTimeout = 3 * time.Second

// ErrReopen ends a node whose directory belongs to the new cluster now. It is to be opened again at once.
var ErrReopen = errors.New("this node goes on in the cluster of a fail-over")

// Agent is a member's part in fail-overs.
type Agent struct {
	host    Host
	opts    Options
	metrics *metrics

	// id has what IDENTITY says of fail-overs. It is replaced under mu. A fence is here before it is in the file.
	id       atomic.Pointer[identity.Record]
	regional atomic.Bool // the members stand in several regions
	gate     gate

	// Of the raft loop.
	heardCommit uint64
	heard       bool // a leader, since the last tick

	mu       sync.Mutex
	outbox   []func() // calls, which are made when mu is released
	members  roll
	own      report             // as of the last tick
	fit      bool               // the member has a state, and its log lists it
	unsaved  bool               // the fence is not in the file yet
	granted  time.Time          // when the last lease that this member has granted ends
	leading  *identity.Decision // that this member carries out as the head
	leaving  bool               // IDENTITY names the new cluster
	contacts map[contactKey]*contact
	attempts []*Attempt
	round    uint64 // of the last ballot that an attempt here has used
}

// New makes the agent of a node that is being opened.
func New(host Host, opts Options) *Agent {
	a := &Agent{host: host, opts: opts, contacts: map[contactKey]*contact{}}
	a.id.Store(&host.Identity)
	a.gate.opened = host.Now()
	a.granted = a.gate.opened.Add(opts.FenceAfter) // the life before may have granted one
	a.metrics = newMetrics(a)
	if fault := a.Fault().Message; fault != "" {
		host.Logger.Error(fault)
	}
	return a
}

// Close ends the attempts and unregisters the metrics. Nothing is written afterwards. The agent may be nil.
func (a *Agent) Close() {
	if a != nil {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.leaving = true
		a.advanceAttempts()
		a.metrics.set.Unregister()
	}
}

func (a *Agent) unlock() {
	calls := a.outbox
	a.outbox = nil
	a.mu.Unlock()
	for _, call := range calls {
		call()
	}
}

// Halted says that the member takes no part in its cluster: it is promised to a fail-over, or fenced.
func (a *Agent) Halted() bool {
	id := a.id.Load()
	return id.Promise.Halted || id.Fenced != nil
}

// Failover is the fail-over that the cluster came of; nil for none.
func (a *Agent) Failover() *identity.Failover { return a.id.Load().Failover }

// Fenced is the fail-over by which the ledger went on without this member; nil for none.
func (a *Agent) Fenced() *identity.Failover { return a.id.Load().Fenced }

// TailsOutstanding says that objects which this cluster does not need may be the only copy of a lost region's writes.
func (a *Agent) TailsOutstanding() bool {
	return a.Failover() != nil && tailsOutstanding(a.id.Load(), rollOf(a.host.Status().Members), a.host.TimeOfDay())
}

// Fault says why the member has halted; empty when it has not.
func (a *Agent) Fault() condition.Report {
	id := a.id.Load()
	if f := id.Fenced; f != nil {
		at := ""
		if voters := roll(f.Members).voters(); len(voters) > 0 {
			at = " at " + voters[0].HTTPAddr
		}
		message := fmt.Sprintf("this node is fenced: after %d entries the ledger went on without it, as cluster %s in region %s%s; "+
			"scribe region failback brings it back", f.Size, f.Cluster, f.Region, at)
		return condition.Report{Code: condition.Fenced, Message: message}
	}
	if id.Promise.Halted {
		return condition.Report{Code: condition.FailoverPending, Message: "this node is promised to a fail-over " +
			"and follows no leader; run scribe region failover to finish it, or add --abort"}
	}
	return condition.Report{}
}

// Passive says that the raft core must not stand for election. A survivor's log has the former voters until the head's has reached it.
func (a *Agent) Passive() bool {
	f := a.host.Identity.Failover
	return a.Halted() || f != nil && a.host.Identity.Recovered != nil && a.host.Status().MembersIndex <= f.Index
}

// Hear notes a raft message. For the raft loop.
func (a *Agent) Hear(m *raft.Message) {
	if m.Kind == raft.MsgAppend || m.Kind == raft.MsgRelay || m.Kind == raft.MsgHeartbeat {
		a.heard, a.heardCommit = true, max(a.heardCommit, m.Commit)
	}
}

// NextMembers is the membership that a leader is to propose for the sake of a fail-over; the present one for none.
func (a *Agent) NextMembers(st *raft.Status) raft.Membership {
	return withoutInterim(st, a.id.Load().Interim)
}

// Tick does what is due. withdrawn says that the raft loop has seen Halted and stopped its core. The result says that the whole log is to
// count as committed: any entry of it may have been acknowledged, and no leader will tell.
func (a *Agent) Tick(withdrawn bool) (commitAll bool) {
	st := a.host.Status()
	a.regional.Store(spansRegions(st.Members))
	if !a.regional.Load() && !a.Halted() && len(known(a.id.Load())) == 0 {
		return false
	}
	a.mu.Lock()
	defer a.unlock()
	if a.leaving {
		return false
	}
	a.observe(st, withdrawn)
	a.saveFence()
	a.lead(st)
	a.forgetInterim(st)
	a.spread(st)
	a.advanceAttempts()
	return withdrawn && (a.leading != nil || a.Fenced() != nil && !a.unsaved)
}

func spansRegions(m raft.Membership) bool {
	for i := range m.Members {
		if m.Members[i].Region != m.Members[0].Region {
			return true
		}
	}
	return false
}

// observe notes how the member is.
func (a *Agent) observe(st *raft.Status, withdrawn bool) {
	id, own := a.id.Load(), &a.own
	a.members = rollOf(st.Members)
	a.fit = a.members.has(id.NodeID) && st.Members.Means(id.NodeID, uint64(id.Instance))
	lastTerm, err := a.host.LogTerm(st.Last)
	if err != nil {
		lastTerm = st.Term // for a plan; a decision waits for Final
	}
	own.Position = Position{Term: st.Term, Last: st.Last, LastTerm: lastTerm, Commit: st.Commit}
	own.Leader, own.HeardCommit, own.Members, own.MembersIndex = st.Leader, a.heardCommit, a.members, st.MembersIndex
	own.Final = withdrawn && a.Halted() && err == nil && st.Durable == st.Last
	if a.heard || st.Role == raft.Leader {
		a.heard, own.HeardAt = false, a.host.TimeOfDay().UTC()
	}
}

// amend changes IDENTITY, and then what the agent goes by.
func (a *Agent) amend(edit func(*identity.Record)) error {
	err := a.host.Amend(func(id *identity.Record) {
		id.Format = max(id.Format, identity.FormatOf(identity.LevelRegions))
		edit(id)
	})
	if err == nil {
		next := *a.id.Load()
		edit(&next)
		a.id.Store(&next)
	}
	return err
}
