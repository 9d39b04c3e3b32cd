package ledger

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// Ledger is the state machine. It has what readers need; each kind of work on the state is a type of its own, with the data that
// it alone changes. The package comment has the order of their locks.
type Ledger struct {
	opts    Options
	metrics *metrics
	cache   *sstable.BlockCache

	views                                  // what readers see
	tree      atomic.Pointer[tlog.Tree]    // replaced by Install only
	partition atomic.Pointer[partition]    // what the log says of segments; the applier replaces it
	access    atomic.Pointer[access.Table] // the keys of clients; the applier replaces it
	signing   atomic.Pointer[sign.State]   // what is known of the ledger's signatures; the applier replaces it
	applied   atomic.Uint64                // raft index of the last applied command
	published atomic.Uint64                // size of the ledger, as readers see it
	lastTime  atomic.Int64                 // of the newest entry, microseconds
	stuck     atomic.Pointer[stuckApply]
	mayWait   atomic.Bool // see ApplyMayWait

	applier   applier
	flusher   flusher
	compactor compactor
	mover     mover
	progress  progress
	checks    checks
	plans     plans
	pace      compactionPace

	dir      *directory
	files    *fileRefs
	damage   *damageReports
	segments *segments
	// manifestMu is held while the manifest, and with it the files of segments, are replaced.
	manifestMu sync.Mutex

	stop      chan struct{}   // closed by Close
	closing   context.Context // ends with Interrupt, at the latest when stop is closed
	interrupt context.CancelFunc
	closeOnce sync.Once
}

// Open opens the ledger in a directory, which it makes if need be: the manifest, its segments, the ledger tree. The entries since
// the last recorded seal are still missing: the caller applies the committed log from AppliedIndex()+1.
//
// Damage is a *vfs.CorruptError that names the file. So is a segment that the manifest lists and that is missing.
func Open(opts Options) (*Ledger, error) {
	l := newLedger(opts.withDefaults())
	if err := l.open(); err != nil {
		return nil, fmt.Errorf("ledger: %w", err)
	}
	l.metrics = newMetrics(l, opts.Registerer)
	if opts.Manual {
		close(l.flusher.done)
		close(l.compactor.done)
	} else {
		go l.flusher.run(l.metrics.flushFailures)
		// Not vfs.Background: a merge runs whenever there is writing, and a thread of low priority that holds a processor
		// of the Go runtime keeps the writers from it until the system lets it run. Merges step aside by mergeYield.
		go l.compactor.run(l.metrics.compactFailures)
	}
	return l, nil
}

func newLedger(opts Options) *Ledger {
	l := &Ledger{opts: opts, cache: cacheFor(opts), stop: make(chan struct{})}
	l.closing, l.interrupt = context.WithCancel(context.Background())
	l.progress.changed = make(chan struct{})
	l.applier.l, l.mover.l = l, l
	l.flusher = flusher{l: l, worker: l.newFlusher()}
	l.compactor.l, l.compactor.worker = l, l.newCompactor()
	l.dir = &directory{fs: opts.FS, path: opts.Dir, cluster: opts.ClusterID, logger: opts.Logger}
	l.files = newFileRefs(l.compactor.poke)
	l.damage = &damageReports{dir: l.dir, file: opts.Damaged, object: opts.ObjectDamaged}
	l.segments = &segments{opts: &l.opts, dir: l.dir, files: l.files, damage: l.damage, cache: l.cache, closing: l.closing,
		partition: &l.partition}
	return l
}

// open brings the directory into order after a crash, and restores the state.
func (l *Ledger) open() error {
	if err := l.opts.FS.MkdirAll(l.dir.segmentDir()); err != nil {
		return err
	}
	if err := l.dir.removeTemporary(); err != nil {
		return err
	}
	// An earlier process may have replaced the manifest and ended before it synced the directory. The log will be trimmed on the
	// strength of this manifest, so a power cut must not bring back the one before.
	if err := l.opts.FS.SyncDir(l.opts.Dir); err != nil {
		return err
	}
	if err := l.dir.finishInstall(l.opts.Rebuild); err != nil {
		return err
	}
	return l.restore()
}

// Close stops the flusher and the compactor, and closes each segment after its last reader. What is not flushed stays in the log.
// Iterators that are open go on; other reads, Apply and FlushStep give ErrClosed.
func (l *Ledger) Close() error {
	l.closeOnce.Do(func() {
		close(l.stop)
		l.interrupt()
		<-l.flusher.done
		<-l.compactor.done
		l.metrics.Unregister()
		l.swapMu.Lock()
		defer l.swapMu.Unlock()
		l.closed.Store(true)
		last := l.current.Load()
		l.releaseBuilt(last)
		l.compactor.releaseMerges()
		last.release()
	})
	return nil
}

// AppliedIndex is the raft index of the last command the state holds: after Open, that of the last recorded seal.
func (l *Ledger) AppliedIndex() uint64 { return l.applied.Load() }

// SealPoint is the raft position, and the membership, that the manifest on disk holds: the snapshot of this state machine.
func (l *Ledger) SealPoint() (index, term uint64, members []byte) {
	v := l.peek()
	return v.state.AppliedIndex, v.state.AppliedTerm, v.state.Members
}

// Interrupt ends every wait for the object store, now and from now on: that of Apply, which gives ErrClosed, of Evict, of
// Fetch, of a Staging. An owner calls it to join the goroutines that wait, before it calls Close.
func (l *Ledger) Interrupt() { l.interrupt() }
