package signer

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
)

// levelSigned is the level that the cluster speaks once all members understand signatures (docs/reference/format/levels.md).
const levelSigned = 3

// Daemon has the ledger's checkpoints signed. See the package comment.
type Daemon struct {
	host    *Host
	opts    Options
	metrics *metrics
	wake    chan struct{}   // capacity 1
	ctx     context.Context // of Options.Cosign; ends with the node
	cancel  context.CancelFunc

	// keys are the private keys that this node has. Who holds keysMu replaces the slice, whose elements never change.
	keys   atomic.Pointer[[]*sign.Key]
	keysMu sync.Mutex
	// showed is the last signature of the newest key that another member has shown.
	showed atomic.Pointer[showing]
	// trouble says why nothing is signed now; nil while all is well.
	trouble atomic.Pointer[trouble]
	// applied is the state that Applied has told of last, and hungry says that Step wants to hear of whatever is applied.
	applied atomic.Pointer[sign.State]
	hungry  atomic.Bool
	// signedAt is when this node learned of the newest signed checkpoint; nil before.
	signedAt atomic.Pointer[time.Time]

	inbox   inbox
	waiting waiting
	past    past
	times   times

	// What follows belongs to whoever calls Step.
	asked     mail // the newest question of a leader, until it is answered; kind 0 for none
	round     *round
	lastRound time.Time // when the last one began
	members   roll
	beginning beginning
	cosigning cosigning
	watch     watch
	pause     time.Duration
}

// New returns the daemon of a node. Nothing happens before the first Step.
func New(host *Host, opts Options) *Daemon {
	d := &Daemon{host: host, opts: opts.withDefaults(), wake: make(chan struct{}, 1)}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	keys := append([]*sign.Key(nil), opts.Keys...)
	d.keys.Store(&keys)
	d.members.known = make(map[uint64]answer)
	d.members.given = make(map[uint64]time.Time)
	d.metrics = newMetrics(d)
	return d
}

// Register registers the metrics. Their values come from the ledger, which must be open.
func (d *Daemon) Register() { d.metrics.set.MustRegister(d.host.Registerer) }

// Cancel cancels what goes on outside. The daemon may be nil.
func (d *Daemon) Cancel() {
	if d != nil {
		d.cancel()
	}
}

// Close unregisters the metrics. No step may run any more. The daemon may be nil.
func (d *Daemon) Close() {
	if d != nil {
		d.metrics.set.Unregister()
	}
}

// Wake has Step called soon. Any goroutine may call it.
func (d *Daemon) Wake() {
	select {
	case d.wake <- struct{}{}:
	default:
	}
}

// Woken returns the channel that gets a value when there may be something to do.
func (d *Daemon) Woken() <-chan struct{} { return d.wake }

// Wait returns how long to sleep before the next Step, unless woken; 0 is for ever. For whoever calls Step.
func (d *Daemon) Wait() time.Duration { return d.pause }

// Applied learns that the ledger has applied something. For the apply loop.
func (d *Daemon) Applied() {
	now := d.host.Ledger().Signing()
	if d.applied.Load() != now {
		d.applied.Store(now)
		d.waiting.tell()
		d.Wake()
	} else if d.hungry.Load() {
		d.Wake()
	}
}

// Step does what there is to do now, and says whether there was anything.
func (d *Daemon) Step() (worked bool) {
	now := d.host.Now()
	d.hungry.Store(true) // from before the ledger is looked at, so that nothing slips through
	for _, m := range d.inbox.takeAll() {
		d.handle(&m, now)
		worked = true
	}
	l, st := d.host.Ledger(), d.host.Status()
	state, size := l.Signing(), l.NextSeq()
	d.look(state, size, now)
	worked = d.answer(now) || worked
	d.pause = 0
	switch {
	case st.Members.Level < levelSigned:
		d.fail(reasonNoKey, "the ledger gets its key once all members run a version that understands signatures", now)
		d.pause = d.host.Heartbeat
	case state == nil || state.Inherited(d.host.ClusterID):
		worked = d.begin(state, st, now) || worked
		d.pause = d.host.Heartbeat
	case d.leads(st):
		worked = d.lead(state, st, now) || worked
		worked = d.cosign(state, now) || worked // beside the rounds, which never pause while callers wait
	default:
		d.round = nil
		worked = d.demand(state, st, now) || worked
	}
	unsigned := state != nil && size > state.Newest.Size
	if unsigned && d.pause == 0 {
		d.pause = d.opts.Interval
	}
	if SignsTimes(st.Members) {
		d.stepTimes(st, now)
	}
	d.hungry.Store(!unsigned || d.asked.kind != 0 || d.times.tracker.Waits())
	return worked
}

// leads says whether this node leads and has applied an entry of its own term, and with it all that was committed before.
func (d *Daemon) leads(st *raft.Status) bool {
	return st.Role == raft.Leader && d.host.AppliedTerm() == st.Term
}
