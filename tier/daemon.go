package tier

import (
	"context"
	"math/rand/v2"
	"time"

	"golang.org/x/time/rate"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Daemon moves sealed segments to the object store. The leader uploads them, records their objects
// in the log, publishes the archive and sweeps the store. Every member evicts and fetches its own
// files according to its own policy.
//
// Step schedules the next task. The raft loop calls Wants and PublishedMessage, which are
// lock-free.
type Daemon struct {
	env

	// unguarded is the store without the guard of opts.Store, which hides its optional methods.
	unguarded objstore.Store
	cold      *Cold
	ctx       context.Context // parent of all tasks; canceled when the node stops
	cancel    context.CancelFunc
	nextRound time.Time // start of the next round; guarded by mu

	// The jobs. Each may use only those that are declared before it. The few events that travel the
	// other way are the callbacks in newJobs.
	owner       *ownerChecker
	disk        *diskGauge
	digests     *digestLists
	uploads     *uploader
	refills     *refiller
	placement   *placer
	archive     *publisher
	sweep       *sweeper
	requests    *requestQueue
	lag         *lagLimiter
	revocations *revocationTracker
	stranded    *strandedUploader
	backup      *backupFetcher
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
	t := &Daemon{
		env:       env{host: host, opts: opts.withDefaults(), wake: make(chan struct{}, 1), rand: rand.New(rand.NewPCG(seed1, seed2))},
		unguarded: opts.Store,
		cold:      NewCold(opts.Store, opts.Ranges),
	}
	t.opts.Store = guardedStore{opts.Store, host}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.retry = objstore.Retry{Tries: 6, Budget: objstore.NewBudget(retryBudget, retryRefund), Random: t.randomFloat}
	if host.Manual { // the clock does not advance during a step
		t.retry.Sleep = func(ctx context.Context, _ time.Duration) error { return ctx.Err() }
	}
	t.fenced.Store(opts.Backup)
	t.newJobs()
	t.metrics = newMetrics(t)
	return t
}

// newJobs creates the jobs and connects them.
func (t *Daemon) newJobs() {
	e := &t.env
	t.owner = &ownerChecker{env: e, fence: t.fence}
	t.disk = &diskGauge{env: e, isStoreOnDisk: t.opts.Private, sharesDisk: t.opts.Private}
	t.digests = &digestLists{env: e, owner: t.owner}
	t.uploads = &uploader{env: e, digests: t.digests, byName: make(map[string]*upload)}
	t.uploads.objects = t.newObjectUploader()
	t.refills = &refiller{env: e, objects: t.uploads.objects}
	t.placement = &placer{env: e, owner: t.owner, disk: t.disk, refills: t.refills, heat: newHeat(),
		evictionFailures: make(map[string]*failure)}
	t.archive = &publisher{env: e, owner: t.owner, refills: t.refills}
	t.sweep = &sweeper{env: e, owner: t.owner, disk: t.disk, uploads: t.uploads, refills: t.refills, archive: t.archive}
	t.requests = &requestQueue{env: e, digests: t.digests, uploads: t.uploads, refills: t.refills, archive: t.archive}
	t.lag = &lagLimiter{env: e, refills: t.refills, archive: t.archive}
	t.revocations = &revocationTracker{env: e, archive: t.archive, requests: t.requests}
	t.stranded = &strandedUploader{env: e, disk: t.disk, uploads: t.uploads}
	t.backup = &backupFetcher{env: e, disk: t.disk}

	t.refills.onFirstGap = t.archive.scheduleCheck // The store may have lost other objects too.
	t.refills.onLastGapClosed = t.archive.schedule
	t.refills.onUpload = t.requests.countAsUploaded
	t.archive.revokedThrough = t.revocations.through.Load
	t.requests.currentProblem = t.currentProblem
}

// newObjectUploader returns the writer of segments' objects. Uploads and refills share it, so that one
// rate limit covers both.
func (t *Daemon) newObjectUploader() *objstore.Uploader {
	opts := objstore.UploaderOptions{Retry: t.retry, CheckOther: t.uploads.checkOther, AllowOtherNames: true}
	if limit := t.opts.UploadBytesPerSecond; limit > 0 && !t.host.Manual {
		burst := max(objstore.LimiterBytes, int(min(limit/8, 8<<20)))
		opts.Sent = rate.NewLimiter(rate.Limit(limit), burst)
		opts.Received = rate.NewLimiter(rate.Limit(limit), burst)
	}
	return objstore.NewUploader(t.opts.Store, opts)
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
func (t *Daemon) IsLeader() bool { return t.isLeader() }
