package signer

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
)

// A Daemon is a node's part in signing checkpoints. See the package comment.
type Daemon struct {
	host    *Host
	opts    Options
	metrics *metrics
	wake    chan struct{}   // capacity 1
	ctx     context.Context // passed to Options.Cosign; canceled when the node stops
	cancel  context.CancelFunc

	// keys holds this node's private keys. The slice is immutable; writers replace it while holding
	// keysMu.
	keys   atomic.Pointer[[]*sign.Key]
	keysMu sync.Mutex
	// lastHolder records the last member that proved it holds the newest key.
	lastHolder atomic.Pointer[keyHolder]
	// fault is the reason that signing is stalled, or nil.
	fault atomic.Pointer[fault]
	// rewriteFailure is the reason that the key file is not in its configured form, or nil.
	rewriteFailure atomic.Pointer[error]
	// applied is the signing state that Applied last saw. wakeOnApply makes Applied wake the daemon
	// even if that state is unchanged.
	applied     atomic.Pointer[sign.State]
	wakeOnApply atomic.Bool
	// signedAt is when this node learned of the newest signed checkpoint, or nil if there is none.
	signedAt atomic.Pointer[time.Time]

	inbox   inbox
	waiters waiters
	past    prefixRequests
	times   times

	// The remaining fields are owned by the goroutine that calls Step.
	rootRequest envelope // the leader's latest unanswered request; kind 0 if none
	round       *round
	lastRound   time.Time // when the last round started
	pacer       pacer
	members     peerState
	initialKey  initialKeyState
	fetching    fetchState
	wrapping    wrappingState
	cosigning   cosignState
	progress    progress
	pause       time.Duration
}

// New returns a daemon for the node. It is idle until the first Step.
func New(host *Host, opts Options) *Daemon {
	d := &Daemon{host: host, opts: opts.withDefaults(), wake: make(chan struct{}, 1)}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	keys := append([]*sign.Key(nil), opts.Keys...)
	d.keys.Store(&keys)
	d.members.known = make(map[uint64]keyReport)
	d.members.keysSentAt = make(map[uint64]time.Time)
	d.fetching.received = make(map[requestedKey]time.Time)
	d.metrics = newMetrics(d)
	return d
}

// Register registers the metrics. They read from the ledger, which must be open.
func (d *Daemon) Register() { d.metrics.set.MustRegister(d.host.Registerer) }

// Cancel aborts requests to witnesses and the archive. d may be nil.
func (d *Daemon) Cancel() {
	if d != nil {
		d.cancel()
	}
}

// Close unregisters the metrics. Step must not be running or be called afterwards. d may be nil.
func (d *Daemon) Close() {
	if d != nil {
		d.metrics.set.Unregister()
	}
}

// Wake requests a call to Step. It is safe for concurrent use.
func (d *Daemon) Wake() {
	select {
	case d.wake <- struct{}{}:
	default:
	}
}

// Woken returns a channel that receives a value when Step may have work to do.
func (d *Daemon) Woken() <-chan struct{} { return d.wake }

// Wait returns how long to sleep before the next Step unless woken; 0 means indefinitely. Only the
// caller of Step may use it.
func (d *Daemon) Wait() time.Duration { return d.pause }

// Applied notifies the daemon that entries were applied. The apply loop calls it.
func (d *Daemon) Applied() {
	now := d.host.Ledger().Signing()
	if d.applied.Load() != now {
		d.applied.Store(now)
		d.waiters.notify()
		d.Wake()
	} else if d.wakeOnApply.Load() {
		d.Wake()
	}
}

// Step performs pending work and reports whether there was any.
func (d *Daemon) Step() (worked bool) {
	now := d.host.Now()
	d.wakeOnApply.Store(true) // set before reading the ledger so that no wakeup is lost
	for _, m := range d.inbox.drain() {
		d.handleMessage(&m, now)
		worked = true
	}

	l, st := d.host.Ledger(), d.host.Status()
	state, size := l.Signing(), l.NextSeq()
	d.observeProgress(state, size, now)
	worked = d.replyWithRoot(now) || worked

	// Once the ledger has a key of this cluster, the leader runs rounds and the others forward demand.
	d.pause = 0
	switch {
	case state == nil || state.Inherited(d.host.ClusterID):
		// Inherited keys must not sign checkpoints yet. A restored or recovered ledger may lack
		// entries that they have signed, so a new checkpoint could contradict an earlier one.
		worked = d.establishKey(state, st, now) || worked
		d.pause = d.host.Heartbeat
	case d.isReadyLeader(st):
		worked = d.advanceRound(state, st, now) || worked
		worked = d.advanceCosigning(state, now) || worked // independent of rounds, which run back to back under demand
	default:
		d.round = nil
		worked = d.forwardDemand(state, st, now) || worked
	}

	if state != nil && !state.Inherited(d.host.ClusterID) {
		d.recordLastCheckpointUse(state)
	}

	unsigned := state != nil && size > state.Newest.Size
	if unsigned && d.pause == 0 {
		d.pause = d.opts.Interval
	}
	d.maintainKeyFile(now)
	worked = d.requestKeys(state, st, now) || worked
	if SignsTimes(st.Members) {
		d.stepTimes(st, now)
	}

	// While entries are unsigned, the timer is already set, and a wakeup for each write would add
	// nothing. A pending root request or time does depend on the next apply.
	d.wakeOnApply.Store(!unsigned || d.rootRequest.kind != 0 || d.times.tracker.HasPending())
	return worked
}

// isReadyLeader reports whether this node is the leader and has applied an entry of its own term,
// and therefore every entry committed earlier.
func (d *Daemon) isReadyLeader(st *raft.Status) bool {
	return st.Role == raft.Leader && d.host.AppliedTerm() == st.Term
}
