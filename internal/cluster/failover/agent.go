package failover

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// Options configures an Agent.
type Options struct {
	// FenceAfter is how long a leader accepts writes without a response from the other regions, at
	// most MaxLease. Zero means no limit.
	FenceAfter time.Duration
}

// Host is the Agent's interface to its node. Its functions must be safe for concurrent use.
type Host struct {
	Identity   identity.Record // as of when the node was opened
	HTTPAddr   string
	Now        func() time.Time
	TimeOfDay  func() time.Time
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	NewCluster func() raft.ClusterID

	Ledger  *ledger.Ledger
	Status  func() *raft.Status
	Signing func() nodeapi.SigningStatus
	Ready   func() bool
	// Access returns the access keys, or an error if they may be outdated.
	Access func() (*access.Table, error)
	// AppliedTerm returns the term of the last applied entry.
	AppliedTerm func() uint64
	// LogTerm returns the term of an entry, or an error if the entry is not on disk yet. Only Tick
	// calls it.
	LogTerm func(index uint64) (uint64, error)
	Pulses  *PulseTracker
	// HasReadNotices reports whether this process has looked for recoveries in the archive, or
	// cannot do so.
	HasReadNotices func() bool
	// HasSharedArchive indicates that the node calls HandleOwnerRecord.
	HasSharedArchive bool
	// Amend durably modifies IDENTITY.
	Amend func(edit func(*identity.Record)) error
	// Fail stops the node.
	Fail func(error)
	// Call sends a payload to a node of any cluster without blocking. It calls done once, within
	// CallTimeout, with nil if there was no reply.
	Call func(to uint64, addr string, payload []byte, done func(reply []byte))
}

// CallTimeout is how long a call waits for a reply.
const CallTimeout = 3 * time.Second

// ErrReopen stops a node whose directory now belongs to the new cluster. The caller should reopen
// it immediately.
var ErrReopen = errors.New("this node is switching to the new cluster of a fail-over")

// An Agent runs the failover protocol on one member.
type Agent struct {
	host    Host
	opts    Options
	metrics *metrics

	// id mirrors the failover state in IDENTITY and is replaced under mu. A fence appears here
	// before it is written.
	id       atomic.Pointer[identity.Record]
	regional atomic.Bool                       // the members span several regions
	moved    atomic.Pointer[map[uint64]string] // replaced under mu
	gate     gate

	other      atomic.Pointer[otherLedger] // replaced under mu
	fencedKeys atomic.Pointer[fencedKeys]  // replaced under mu

	// Both are written under mu, and delay writes.
	mayBeRecovered atomic.Bool // heardRecoveries is not empty
	isStarting     atomic.Bool // startCheck has not ended

	isOwnerUnread atomic.Bool // see isAwaitingOwnerRecord

	// Owned by the raft loop.
	heardCommit uint64
	heard       bool // a leader's message arrived since the last tick

	mu       sync.Mutex
	outbox   []func() // calls to make after releasing mu
	members  memberList
	own      report             // as of the last tick
	eligible bool               // the member has state and is in its log's membership
	unsaved  bool               // the fence or a void recovery is not yet persisted
	granted  time.Time          // expiry of the last lease that this member granted
	leading  *identity.Decision // the decision that this member is executing as head
	leaving  bool               // IDENTITY names the new cluster
	contacts map[contactKey]*contact
	attempts []*Attempt
	round    uint64 // round of the last ballot proposed here
	declared declaration
	void     []string // clusters that descend from a void failover

	heardRecoveries []*heardRecovery // includes the one that has fenced this member
	startCheck      startCheck
}

// New returns the agent for a node that is being opened.
func New(host Host, opts Options) *Agent {
	a := &Agent{host: host, opts: opts, contacts: map[contactKey]*contact{}, void: host.Identity.VoidClusters}
	a.id.Store(&host.Identity)
	a.gate.opened = host.Now()
	a.granted = a.gate.opened.Add(opts.FenceAfter) // the previous incarnation may have granted a lease
	a.gate.leased.Store(-1)                        // there is no lease before the first tick
	a.isStarting.Store(true)
	a.isOwnerUnread.Store(host.HasSharedArchive)
	if f := host.Identity.Fenced; f != nil && f.IsRecovery {
		a.heardRecoveries = []*heardRecovery{{Failover: f}}
	}
	a.metrics = newMetrics(a)
	if fault := a.Fault().Message; fault != "" {
		host.Logger.Error(fault)
	}
	return a
}

// Close ends all attempts and unregisters the metrics. Nothing is written afterwards. a may be nil.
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

// Halted reports whether the member has stopped participating in its cluster. It stops when it is
// fenced, or when it agrees to take part in a failover (see identity.Promise).
func (a *Agent) Halted() bool {
	id := a.id.Load()
	return id.Promise.Halted || id.Fenced != nil
}

// Failover returns the failover that created the cluster, or nil.
func (a *Agent) Failover() *identity.Failover { return a.id.Load().Failover }

// EarlierFailovers returns the failovers before Failover, newest first.
func (a *Agent) EarlierFailovers() []*identity.Failover { return a.id.Load().EarlierFailovers }

// Fenced returns the failover or the recovery that excluded this member, or nil.
func (a *Agent) Fenced() *identity.Failover { return a.id.Load().Fenced }

// AwaitedMembers returns the members that a failover left behind and that have not returned. The
// object store may hold the only copy of their writes, in objects that this cluster does not need.
func (a *Agent) AwaitedMembers() []uint64 {
	return awaitedMembers(a.id.Load(), memberListOf(a.host.Status().Members))
}

// Fault returns the reason that the member has halted, or the zero Report.
func (a *Agent) Fault() condition.Report {
	id := a.id.Load()
	if f := id.Fenced; f != nil {
		if f.IsRecovery {
			return recoveryFault(f)
		}
		at := ""
		if voters := memberList(f.Members).voters(); len(voters) > 0 {
			at = " at " + voters[0].HTTPAddr
		}
		if f.IsReversal() {
			return condition.Report{Code: condition.FailoverVoid, Message: fmt.Sprintf("this node is fenced: its failover after %d "+
				"entries is void, because cluster %s%s has removed the members that made it; save this node's writes with "+
				"scribe region tail, then join again with an empty directory", f.Size, f.Cluster, at)}
		}
		message := fmt.Sprintf("this node is fenced: after %d entries the ledger continued without it, as cluster %s in "+
			"region %s%s; run scribe region failback to rejoin", f.Size, f.Cluster, f.Region, at)
		return condition.Report{Code: condition.Fenced, Message: message}
	}
	if id.Promise.Halted {
		return condition.Report{Code: condition.FailoverPending, Message: "this node is promised to a fail-over " +
			"and follows no leader; run scribe region failover to finish it, or add --abort"}
	}
	return condition.Report{}
}

// Passive reports whether the raft core must not campaign. A survivor's log lists the former voters
// until it has received the head's log.
func (a *Agent) Passive() bool {
	f := a.host.Identity.Failover
	return a.Halted() || (f != nil && a.host.Identity.Recovered != nil && a.host.Status().MembersIndex <= f.Index)
}

// ObserveMessage records a received raft message. Only the raft loop may call it.
func (a *Agent) ObserveMessage(m *raft.Message) {
	if m.Kind == raft.MsgAppend || m.Kind == raft.MsgRelay || m.Kind == raft.MsgHeartbeat {
		a.heard, a.heardCommit = true, max(a.heardCommit, m.Commit)
	}
}

// NextMembers returns the membership that the leader should propose to complete a failover, or the
// current one.
func (a *Agent) NextMembers(st *raft.Status) raft.Membership {
	return withoutInterim(st, a.id.Load().Interim)
}

// Tick performs periodic work. withdrawn indicates that the raft loop has seen Halted and stopped
// its core. Tick reports whether the whole log must be treated as committed. That is necessary when
// any entry may have been acknowledged and no leader will confirm it.
func (a *Agent) Tick(withdrawn bool) (commitAll bool) {
	st := a.host.Status()
	a.regional.Store(spansRegions(st.Members))
	a.mu.Lock()
	defer a.unlock()
	if a.leaving {
		return false
	}
	a.saveFence()
	a.forgetIdleContacts()
	a.checkAtStart(st)
	a.settleRecoveries()
	a.announceRecoveries(st)
	if !a.regional.Load() && !a.Halted() && len(knownFailovers(a.id.Load())) == 0 {
		return false
	}
	a.updateOwnReport(st, withdrawn)
	a.maybeStartCluster(st)
	a.clearInterim(st)
	a.gossipFailovers(st)
	a.advanceAttempts()
	isDurablyFenced := fencingFailover(a.id.Load()) != nil && !a.unsaved
	return withdrawn && (a.leading != nil || isDurablyFenced)
}

func spansRegions(m raft.Membership) bool {
	for i := range m.Members {
		if m.Members[i].Region != m.Members[0].Region {
			return true
		}
	}
	return false
}

// updateOwnReport records the member's current state.
func (a *Agent) updateOwnReport(st *raft.Status, withdrawn bool) {
	id, own := a.id.Load(), &a.own
	a.members = memberListOf(st.Members)
	a.eligible = a.members.has(id.NodeID) && st.Members.HasInstance(id.NodeID, uint64(id.Instance))
	lastTerm, err := a.host.LogTerm(st.Last)
	if err != nil {
		lastTerm = st.Term // good enough for a plan; a decision waits for Final
	}
	own.Position = Position{Term: st.Term, Last: st.Last, LastTerm: lastTerm, Commit: st.Commit}
	own.Leader, own.HeardCommit, own.Members, own.MembersIndex = st.Leader, a.heardCommit, a.members, st.MembersIndex
	own.Final = withdrawn && a.Halted() && err == nil && st.Durable == st.Last
	if a.heard || st.Role == raft.Leader {
		a.heard, own.HeardAt = false, a.host.TimeOfDay().UTC()
	}
}

// amendIdentity modifies IDENTITY and then the agent's copy.
func (a *Agent) amendIdentity(edit func(*identity.Record)) error {
	err := a.host.Amend(func(id *identity.Record) {
		id.Format = max(id.Format, identity.FormatOf(identity.LevelRegions))
		edit(id)
		if id.Electorates != nil || id.Returned != nil || id.VoidClusters != nil ||
			slices.ContainsFunc(knownFailovers(id), func(f *identity.Failover) bool { return f.Instances != nil }) {
			id.Format = max(id.Format, identity.FormatOf(identity.LevelElectorates))
		}
		if id.Recoveries != nil || id.VoidRecoveries != nil || (id.Fenced != nil && id.Fenced.IsRecovery) {
			id.Format = max(id.Format, identity.FormatOf(identity.LevelDisasters))
		}
		if id.Fenced != nil && id.Fenced.IsRestore() {
			id.Format = max(id.Format, identity.FormatOf(identity.LevelRestoreFence))
		}
	})
	if err != nil {
		return err
	}
	next := *a.id.Load()
	edit(&next)
	a.id.Store(&next)
	return nil
}
