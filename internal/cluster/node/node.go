package node

import (
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/catchup"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/forward"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/regions"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/wal"
)

// Node is one member of the cluster. Its methods are safe for concurrent use.
//
// What one goroutine alone touches is a type of its own: loop, writer and applier have the state of the three that share the
// work of a write, trimmer that of the keeper, copier, tier and scrubber that of the daemons.
type Node struct {
	opts      Options
	draw      *rand.Rand       // the source of everything random, for Open
	identity  *identity.Record // as the node was opened with it; what changes since is in the file alone (amend)
	marks     marks
	standing  standing                           // what is in the file of the identity
	recovered atomic.Pointer[identity.Recovered] // of that; nil when the directory was never recovered
	lock      io.Closer
	log       *wal.Log
	ledger    *ledger.Ledger
	metrics   *metrics
	network   atomic.Pointer[Network]

	intake
	loop
	writer  writer
	applier applier
	trimmer trimmer
	upkeep  chan struct{} // capacity 1, into the keeper

	copier   *catchup.Copier // fetches and serves snapshots and segments
	early    earlyDamage
	host     *tier.Host   // this node, as the next two see it
	tier     *tier.Daemon // nil without Options.Tier
	scrubber *tier.Scrubber
	signer   *signer.Daemon
	failover *failover.Agent
	signed   signed

	view
	answers answers
	waiters waiters
	// undecided are the writes that the log had when the node was opened, and that are not known to be committed.
	undecided  undecided
	keyring    keyring
	time       timekeeper
	sealing    chan struct{} // capacity 1: one explicit seal at a time
	sealedAt   time.Time     // the last one for the sake of proofs; guarded by sealing
	compacting chan struct{} // capacity 1: one explicit compaction at a time
	space      space
	shortages  shortages
	detector   membership.Detector
	regions    *regions.Monitor
	pulses     pulses

	life
}

// intake is what waits for the raft loop. Any goroutine puts in.
type intake struct {
	inbox        inbox
	queued       atomic.Int64 // proposals in the inbox or parked
	queuedBytes  atomic.Int64 // their bytes
	waitingReads atomic.Int64 // reads that are not answered yet
	progress     progress
	wake         chan struct{} // capacity 1: mail, progress, or a want of the ledger
	spareDone    sync.Pool     // channels of proposals that were answered; nobody sends to them any more
}

// loop is the state of the raft loop, which nobody else touches once the node is open. The exceptions are roots.due, which is
// atomic, and forwards.life, which does not change.
type loop struct {
	core      *raft.Core
	mail      mail                   // taken from the inbox in this turn
	ticks     uint64                 // since Open
	soft      raft.SoftState         // as last handed out by the core
	leaderAt  uint64                 // the last tick in which a leader was known
	parked    []*proposal            // taken from the inbox, waiting to be proposed
	underWay  map[ledger.WantKey]any // the ledger's wants that are in the log and not applied
	forwards  forwards
	windows   forward.Windows
	reads     reads
	peers     []raft.Member // as last given to the network
	changes   changes
	intro     introductions
	roots     roots
	hold      mergeHold
	firstRead *barrier // the node's own, by which it gets ready
	yieldAt   uint64   // the tick before which a leader without space does not try again to hand over
	newLedger bool     // this process has begun the ledger, and no older program has a part in it
	withdrawn bool     // the core gets nothing from other members (halt)
	promoteAt uint64   // the tick in which a leader looks next for members that have caught up
}

// view is what the goroutines tell each other, and the clients, of how the node is. Any of them reads it.
type view struct {
	status  atomic.Pointer[raft.Status]
	outlook atomic.Pointer[outlook] // of the leader, as it told last; nil before
	removed atomic.Bool             // this node is no member any more
	refused atomic.Pointer[string]  // why the leader refuses this node; nil when it does not

	restoring   atomic.Bool   // there is no state and no core yet: they come from the other members
	rebuildFrom atomic.Uint64 // the least index that another member's state must be as of to be of use, once this one's is not

	descriptors   descriptors
	diskFull      atomic.Bool   // the log could not get space when it last tried
	unpersist     atomic.Int64  // bytes of commands that the log writer has not made durable yet
	proposedBytes atomic.Int64  // bytes of commands that the core has not handed out yet
	compacted     atomic.Uint64 // the core does without the entries up to here; the keeper may drop them

	linearMu sync.Mutex  // held while linear is computed
	linear   atomic.Bool // reads of the applied state are linearizable without asking anybody
}

// life is how far the node is between Open and Close.
type life struct {
	ready      chan struct{} // closed when the node is ready for the first time
	caughtUp   atomic.Bool   // ready is closed
	stop       chan struct{}
	failed     chan struct{}
	ended      chan struct{} // closed when the node is stopped or has failed
	endOnce    sync.Once
	failure    atomic.Pointer[error]
	failOnce   sync.Once
	closeOnce  sync.Once
	closeErr   error
	goroutines sync.WaitGroup
}
