package ledger

import (
	"context"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// A Ledger is the replicated state machine. It holds the state that readers need, and delegates
// each activity to a component that owns its own fields. See the package comment for the lock
// order.
type Ledger struct {
	*core
	gate   quota.Gate // nil unless the ledger came from WithGate
	handle ReadHandle
}

// A core is the state that a Ledger shares with the results of its WithGate.
type core struct {
	jobs condition.Jobs // see FailingJobs

	opts    Options
	metrics *metrics
	cache   *sstable.BlockCache
	visits  *atomic.Uint64 // entries that reads have visited in memtables and segments

	keyCache sign.KeyCache // speeds up the check of each signed checkpoint

	views                                    // the state visible to readers
	tree      atomic.Pointer[tlog.Tree]      // replaced only by Install
	partition atomic.Pointer[partition]      // segment layout according to the log; set by the applier
	access    atomic.Pointer[access.Table]   // access key table; set by the applier
	signing   atomic.Pointer[sign.State]     // signing state; set by the applier
	books     atomic.Pointer[accounts.Table] // set by the applier
	checklist atomic.Pointer[checklist.List] // steps after a restore or a recovery; set by the applier
	indexes   atomic.Pointer[index.Table]    // index table; set by the applier
	erasure   atomic.Pointer[erasure.State]  // erasure state; set by the applier
	erasing   atomic.Pointer[chan struct{}]  // set while an erasure change is published, and then closed
	applied   atomic.Uint64                  // Raft index of the last applied command
	published atomic.Uint64                  // number of entries visible to readers
	resized   atomic.Pointer[chan struct{}]  // closed when published changes; nil if unobserved
	lastTime  atomic.Int64                   // newest entry's timestamp, in microseconds
	stuck     atomic.Pointer[stuckApply]
	mayWait   atomic.Bool   // see ApplyMayWait
	applying  atomic.Uint64 // see ApplyingIndex
	// snapshotWaitsUntil is set when a staging gives way, and cleared when one is complete.
	snapshotWaitsUntil atomic.Pointer[time.Time]

	applier   applier
	flusher   flusher
	compactor compactor
	warmer    warmer
	mover     mover
	progress  progress
	checks    rootChecks
	planner   compactionPlanner
	missing   missingCache
	captures  captures
	holds     holds
	replay    replayLookups
	filters   *keyFilters

	dir        *directory
	files      *fileRefs
	corruption *corruptionReporter
	segments   *segments
	// manifestMu is held while the manifest and the segment files are being replaced.
	manifestMu sync.Mutex

	stop      chan struct{}   // closed by Close
	closing   context.Context // canceled by Interrupt or Close
	interrupt context.CancelFunc
	closeOnce sync.Once
}

// Open opens the ledger in opts.Dir, creating the directory if necessary, and loads the manifest,
// the segments and the ledger tree. To recover the entries after the last recorded seal, the caller
// must apply the committed log from AppliedIndex()+1.
//
// A corrupt file, or a missing segment that the manifest lists, results in a *vfs.CorruptError that
// names the file.
func Open(opts Options) (*Ledger, error) {
	l := newLedger(opts.withDefaults())
	if err := l.open(); err != nil {
		return nil, fmt.Errorf("ledger: %w", err)
	}
	l.metrics = newMetrics(l, opts.Registerer)
	if opts.Manual {
		close(l.flusher.done)
		close(l.compactor.done)
		close(l.compactor.remover.done)
		close(l.warmer.done)
	} else {
		go l.flusher.run(l.metrics.flushFailures)
		// Do not use vfs.Background. Compaction runs whenever there are writes, and a low-priority
		// thread that holds a Go processor blocks writers until the OS schedules it. Compaction
		// yields instead (see compactionYield).
		go l.compactor.run(l.metrics.compactFailures)
		go l.compactor.remover.run(l.metrics.compactFailures)
		l.warmer.wake()
		go l.warmer.run(nil) // its steps leave no failures to count
	}
	if opts.buildsFilters() && !opts.OwnerBuildsFilters {
		go l.filters.run()
	} else {
		close(l.filters.done)
	}
	return l, nil
}

func newLedger(opts Options) *Ledger {
	l := &Ledger{core: &core{opts: opts, cache: cacheFor(opts), visits: new(atomic.Uint64), stop: make(chan struct{})}}
	l.closing, l.interrupt = context.WithCancel(context.Background())
	l.erasure.Store(new(erasure.State))
	l.progress.changed = make(chan struct{})
	l.applier.l, l.mover.l, l.replay.l = l, l, l
	l.planner.opts = &l.opts
	l.planner.space.Store(math.MaxInt64)
	l.flusher = flusher{l: l, worker: newFlusher(l)}
	l.compactor.l, l.compactor.worker = l, newCompactor(l)
	l.warmer = warmer{l: l, worker: newWorker(l, l.warmer.step), isEnabled: !opts.Manual}
	l.dir = &directory{fs: opts.FS, path: opts.Dir, cluster: opts.ClusterID, logger: opts.Logger}
	l.compactor.remover = newRemover(l)
	l.files = newFileRefs(func() {
		l.compactor.remover.wake()
		l.compactor.wake() // a compaction may have waited for a pinned file
	})
	l.corruption = &corruptionReporter{dir: l.dir, file: opts.OnCorruptFile, object: opts.OnCorruptObject}
	l.filters = newKeyFilters(l)
	l.views.onReplace = func() {
		l.filters.wake()
		l.warmer.wake()
	}
	l.segments = &segments{opts: &l.opts, dir: l.dir, files: l.files, corruption: l.corruption, cache: l.cache, closing: l.closing,
		visits: l.visits, partition: &l.partition, copies: copiesFor(opts, l.dir), views: &l.views, rebuilder: derivedRebuilder{tree: &l.tree},
		budget: budgetFor(opts), filters: l.filters, warmer: &l.warmer,
		workers: &workerPool{size: maxColdWorkers}, lookups: &workerPool{size: maxColdWorkers}}
	l.handle = ReadHandle{l, l}
	return l
}

// open cleans up the directory after a crash and loads the state.
func (l *Ledger) open() error {
	if err := l.opts.FS.MkdirAll(l.dir.segmentDir()); err != nil {
		return err
	}
	if err := l.dir.removeTemporary(); err != nil {
		return err
	}
	// An earlier process may have replaced the manifest and exited before syncing the directory.
	// The log will be trimmed based on this manifest, so a power loss must not restore the old one.
	if err := l.opts.FS.SyncDir(l.opts.Dir); err != nil {
		return err
	}
	if err := l.dir.finishInstall(l.opts.Rebuild); err != nil {
		return err
	}
	return l.loadState()
}

// Close stops the background goroutines, and closes each segment after its last reader
// finishes. Unflushed entries remain in the log. Open iterators keep working, but other reads and
// FlushStep return ErrClosed. Apply returns ErrClosed only for a command that needs to read the
// ledger.
func (l *Ledger) Close() error {
	l.closeOnce.Do(func() {
		close(l.stop)
		l.interrupt()
		<-l.flusher.done
		<-l.compactor.done
		<-l.compactor.remover.done
		<-l.warmer.done
		<-l.filters.done
		l.filters.close()
		l.metrics.Unregister()
		l.segments.copies.close()
		l.swapMu.Lock()
		defer l.swapMu.Unlock()
		l.closed.Store(true)
		last := l.current.Load()
		l.progress.releaseBuilt(last)
		l.compactor.releaseCompactions()
		last.release()
	})
	return nil
}

// AppliedIndex returns the Raft index of the last applied command. After Open, this is the index of
// the last recorded seal.
func (l *Ledger) AppliedIndex() uint64 { return l.applied.Load() }

// SealPoint returns the Raft position and membership in the manifest on disk, which is this state
// machine's snapshot.
func (l *Ledger) SealPoint() (index, term uint64, members []byte) {
	v := l.peekView()
	return v.state.AppliedIndex, v.state.AppliedTerm, v.state.Members
}

// Interrupt cancels all current and future waits for the object store. This affects Apply, Evict,
// Fetch and stagings; Apply returns ErrClosed. The owner calls Interrupt before Close, so that it
// can join the waiting goroutines.
func (l *Ledger) Interrupt() { l.interrupt() }
