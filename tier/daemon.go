package tier

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Daemon moves sealed segments to the object store. The leader uploads them, records their objects
// in the log, publishes the archive and sweeps the store. Every member evicts and fetches its own
// files according to its own policy.
//
// Step schedules the next task. The raft loop calls Wants and PublishedMessage, which are
// lock-free.
type Daemon struct {
	host     *Host
	scrubber *Scrubber // the same node's scrubber
	opts     Options
	// unguarded is the store without the guard of opts.Store, which hides its optional methods.
	unguarded objstore.Store
	cold      *Cold
	uploader  *objstore.Uploader
	retry     objstore.Retry // for store requests
	metrics   *metrics
	wake      chan struct{}   // capacity 1
	ctx       context.Context // parent of all tasks; canceled when the node stops
	cancel    context.CancelFunc

	// verified holds the uploads waiting to be recorded in the log. announced is the state that
	// this node published as leader. The values that these two fields and checkedLatest point to
	// are immutable.
	verified  atomic.Pointer[[]*upload]
	announced atomic.Pointer[published]
	// fenced is set if the archive must not be modified, because it belongs to another cluster or
	// is a backup. Reading it does not require mu.
	fenced atomic.Bool
	// checkedLatest is the newest publication verified to be a prefix of this ledger.
	checkedLatest atomic.Pointer[archive.Latest]
	// strandedUpload is the segment that uploadWithoutLog is uploading, or nil.
	strandedUpload atomic.Pointer[manifest.Segment]
	// needsUploads is the result of NeedsUploads.
	needsUploads atomic.Bool
	// fetchProblem is the last problem that checkBackup has logged. Only checkBackup uses it.
	fetchProblem string
	jobs         condition.Jobs // see jobs.go

	mu          sync.Mutex // guards the fields below; never held during store or disk I/O
	rand        *rand.Rand
	running     [numJobs]int // tasks in progress, by job
	nextRound   time.Time    // start of the next round
	access      storeAccess
	fencedOwner string // the archive's owner if that is another cluster, or empty
	// last error per job; empty after a success; excludes per-segment errors
	problems [numJobs]condition.Report
	streaks  [numJobs]failureStreak

	uploads         map[string]*upload   // by object name
	uploadsDue      bool                 // an upload may be needed
	compactingSince map[string]time.Time // by segment ID, when its upload first waited for a compaction
	uploadBackoff   backoff              // applies to all uploads while the store is failing
	uploadFailures  uint64               // total count

	disk              ledger.DiskUsage // zero without Options.Watermark
	isStoreOnDisk     bool             // the last result of Options.SharesDisk
	sharesDisk        bool             // an upload takes the space that an eviction frees
	commitAtLastRound uint64           // see isQuorumStranded
	nextEarlyRound    time.Time        // the earliest start of a round for the watermark

	heat             heat
	evictions        []placement         // eviction candidates, in order
	excessBytes      uint64              // local bytes in excess of Options.MaxLocalBytes
	evictionFailures map[string]*failure // by segment ID, if the last eviction failed
	fetches          []placement         // objects to fetch, in order
	thinnings        []string            // IDs of the segments whose metadata tails to thin, in order
	// verdicts holds the decisions of Options.Region so far. classifySegments replaces the map,
	// which is otherwise immutable.
	verdicts map[manifest.Range]verdict

	archive     archiveState
	gaps        gapState
	lag         lagState
	revocations revocations
	sweep       sweepState
	digests     digestState

	requests    []*request // local and forwarded requests
	lastRequest uint64     // number of the most recent local request
}

// retryBudget is the maximum burst of retries, and retryRefund is the fraction of a retry that each
// success earns.
const (
	retryBudget = 20
	retryRefund = 0.2
)

// New returns a node's daemon without accessing the store. The seeds initialize its random number
// generator.
func New(host *Host, opts Options, seed1, seed2 uint64) *Daemon {
	t := &Daemon{host: host, opts: opts.withDefaults(), cold: NewCold(opts.Store, opts.Ranges), wake: make(chan struct{}, 1),
		rand: rand.New(rand.NewPCG(seed1, seed2)), uploads: make(map[string]*upload),
		evictionFailures: make(map[string]*failure)}
	t.unguarded, t.opts.Store = opts.Store, guardedStore{opts.Store, host}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.retry = objstore.Retry{Tries: 6, Budget: objstore.NewBudget(retryBudget, retryRefund), Random: t.randomFloat}
	if host.Manual { // the clock does not advance during a step
		t.retry.Sleep = func(ctx context.Context, _ time.Duration) error { return ctx.Err() }
	}
	up := objstore.UploaderOptions{Retry: t.retry, CheckOther: t.checkOther, OtherNames: host.NumberedNames}
	if opts.UploadBytesPerSecond > 0 && !host.Manual {
		burst := max(objstore.LimiterBytes, int(min(opts.UploadBytesPerSecond/8, 8<<20)))
		up.Sent = rate.NewLimiter(rate.Limit(opts.UploadBytesPerSecond), burst)
		up.Received = rate.NewLimiter(rate.Limit(opts.UploadBytesPerSecond), burst)
	}
	t.uploader = objstore.NewUploader(t.opts.Store, up)
	t.heat = newHeat()
	t.isStoreOnDisk, t.sharesDisk = opts.Private, opts.Private
	t.fenced.Store(opts.Backup)
	t.metrics = newMetrics(t)
	return t
}

// randomFloat returns a random number in [0, 1).
func (t *Daemon) randomFloat() float64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.rand.Float64()
}

// Cold returns the ledger's view of the store.
func (t *Daemon) Cold() *Cold { return t.cold }

// Register registers the metrics. The ledger, which supplies their values, must be open. t may be
// nil.
func (t *Daemon) Register() {
	if t != nil {
		t.metrics.set.MustRegister(t.host.Registerer)
	}
}

// Cancel cancels all tasks in progress. t may be nil.
func (t *Daemon) Cancel() {
	if t != nil {
		t.cancel()
	}
}

// Close unregisters the metrics. Step must not run during or after it. t may be nil.
func (t *Daemon) Close() {
	if t != nil {
		t.metrics.set.Unregister()
	}
}

// IsLeader reports whether this node is the leader and has applied an entry from its own term. Only
// such a leader knows all recorded segments and objects.
func (t *Daemon) IsLeader() bool {
	st := t.host.Status()
	return st.Role == raft.Leader && t.host.AppliedTerm() == st.Term
}
