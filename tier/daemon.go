package tier

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Daemon moves sealed segments into the object store. The leader uploads them, has the log record their objects, publishes the
// archive and sweeps the store. Every member evicts and fetches its own files by its own policy.
//
// Step chooses the next piece of work. The raft loop reads Wants and PublishedMessage, which take no lock.
type Daemon struct {
	host     *Host
	scrubber *Scrubber // of the same node
	opts     Options
	cold     *Cold
	uploader *objstore.Uploader
	retry    objstore.Retry // of requests to the store
	metrics  *metrics
	wake     chan struct{}   // capacity 1
	ctx      context.Context // of all work; ends with the node
	cancel   context.CancelFunc

	// verified are the uploads that the log is to record, and announced the state that this node has published as a leader. What
	// these pointers point to never changes, nor does that of checkedLatest.
	verified  atomic.Pointer[[]*upload]
	announced atomic.Pointer[published]
	// fenced says that the archive is not to be changed, because it is another cluster's or a backup. Readers need not hold mu.
	fenced atomic.Bool
	// checkedLatest is the newest publication that this ledger was found to begin with.
	checkedLatest atomic.Pointer[archive.Latest]
	// backupChanged says that the backup was found to have a newer publication, which is logged once. Only checkBackup uses it.
	backupChanged bool

	mu          sync.Mutex // guards everything below; never held while the store or the disk is asked
	rand        *rand.Rand
	running     [jobs]int // pieces of work under way
	nextRound   time.Time // when the next round begins
	access      storeAccess
	fencedOwner string                 // of the archive, while that is another cluster's; else empty
	problems    [jobs]condition.Report // the last error of each kind of work; empty after success, and for errors of one segment
	streaks     [jobs]failureStreak

	uploads        map[string]*upload   // by object name
	uploadsDue     bool                 // there may be something to upload
	mergingSince   map[string]time.Time // when a segment without an object was first seen waiting for its merge, by id
	uploadBackoff  backoff              // of all uploads, while the store fails
	uploadFailures uint64               // in all

	heat             heat
	evictions        []placement         // candidates for eviction, the first to go first
	excessBytes      uint64              // bytes of files beyond Options.MaxLocalBytes
	evictionFailures map[string]*failure // files whose last eviction failed, by segment id
	fetches          []placement         // objects to fetch, the first to come first
	// verdicts are those of Options.Region, as far as they are decided. A survey replaces the map, and nothing changes it.
	verdicts map[manifest.Range]verdict

	archive archiveState
	sweep   sweepState

	requests    []*request // from callers here and from other nodes
	lastRequest uint64     // the number of the newest request made here
}

// retryBudget is how many retries may be spent at once after a quiet time, and retryRefund how much of one each success
// earns.
const (
	retryBudget = 20
	retryRefund = 0.2
)

// New returns the daemon of a node, which has not asked anything of the store yet. The seeds are those of its random numbers.
func New(host *Host, opts Options, seed1, seed2 uint64) *Daemon {
	t := &Daemon{host: host, opts: opts.withDefaults(), cold: NewCold(opts.Store, opts.Ranges), wake: make(chan struct{}, 1),
		rand: rand.New(rand.NewPCG(seed1, seed2)), uploads: make(map[string]*upload),
		evictionFailures: make(map[string]*failure)}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.retry = objstore.Retry{Tries: 6, Budget: objstore.NewBudget(retryBudget, retryRefund), Random: t.random}
	if host.Manual { // the owner's clock stands still
		t.retry.Sleep = func(ctx context.Context, _ time.Duration) error { return ctx.Err() }
	}
	up := objstore.UploaderOptions{Retry: t.retry, CheckOther: t.checkOther, OtherNames: host.NumberedNames}
	if opts.UploadBytesPerSecond > 0 && !host.Manual {
		burst := max(objstore.LimiterBytes, int(min(opts.UploadBytesPerSecond/8, 8<<20)))
		up.Sent = rate.NewLimiter(rate.Limit(opts.UploadBytesPerSecond), burst)
		up.Received = rate.NewLimiter(rate.Limit(opts.UploadBytesPerSecond), burst)
	}
	t.uploader = objstore.NewUploader(opts.Store, up)
	t.heat = newHeat()
	t.fenced.Store(opts.Backup)
	t.metrics = newMetrics(t)
	return t
}

// random returns a number from [0, 1).
func (t *Daemon) random() float64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.rand.Float64()
}

// Cold returns the store as the ledger reads it.
func (t *Daemon) Cold() *Cold { return t.cold }

// Register registers the metrics. Their values come from the ledger, which must be open. The daemon may be nil.
func (t *Daemon) Register() {
	if t != nil {
		t.metrics.set.MustRegister(t.host.Registerer)
	}
}

// Cancel cancels all work under way. The daemon may be nil.
func (t *Daemon) Cancel() {
	if t != nil {
		t.cancel()
	}
}

// Close unregisters the metrics. No step may run any more. The daemon may be nil.
func (t *Daemon) Close() {
	if t != nil {
		t.metrics.set.Unregister()
	}
}

// Leads says whether this node leads and has applied an entry of its own term. Only then does it know every segment and every
// object that is recorded.
func (t *Daemon) Leads() bool {
	st := t.host.Status()
	return st.Role == raft.Leader && t.host.AppliedTerm() == st.Term
}
