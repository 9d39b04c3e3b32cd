package readonly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Options configures an Archive. Zero values select the defaults.
type Options struct {
	// Interval is the time between polls for a newer publication. Default 30 s. If negative, only
	// Refresh polls.
	Interval time.Duration
	// Ranges reads the segments, through an archive.LiveStore. The caller must close it after the
	// Archive. By default the Archive creates its own.
	Ranges *objstore.Ranges
	// ReadTimeout limits the read of a tile and, if Ranges is nil, of a range. Default 10 s.
	ReadTimeout time.Duration
	// BlockCacheBytes limits the decoded blocks in memory. Default 64 MiB; negative disables the
	// cache.
	BlockCacheBytes int64
	// TotalResidentBytes limits the indexes and filters of all segments in memory. Default 256 MiB.
	TotalResidentBytes int64
	// Open ignores the archive's access keys, for callers that can read the bucket anyway.
	Open bool
	// OfflineGrace is how long the access keys stay in use after a poll was due and did not
	// succeed. Default 30 s.
	OfflineGrace time.Duration
	// KeyStore holds the keys of subjects. If it is nil, their values cannot be read.
	KeyStore *subject.Store
	// After is the polling goroutine's timer. Default time.After.
	After      func(time.Duration) <-chan time.Time
	Now        func() time.Time      // default time.Now
	Logger     *slog.Logger          // default discards
	Registerer prometheus.Registerer // default none
}

const defaultInterval = 30 * time.Second

// An Archive serves a ledger's latest publication. It implements httpapi.Archive and is safe for
// concurrent use.
type Archive struct {
	*archiveState

	// set only by WithGate
	gate  quota.Gate
	gated atomic.Pointer[publication] // cached by withGate
}

// An archiveState is the state that an Archive shares with the results of its WithGate.
type archiveState struct {
	store    *archive.LiveStore
	opts     Options
	ranges   *objstore.Ranges
	metrics  *metrics
	subjects *subject.Keys // nil without Options.KeyStore

	current   atomic.Pointer[publication]    // never nil
	failure   atomic.Pointer[refreshFailure] // the last refresh's failure, or nil
	confirmed atomic.Pointer[time.Time]      // when current was last known to be the latest

	time atomic.Pointer[signedTime] // nil until one has been read
	jobs condition.Jobs

	refreshMu sync.Mutex     // held during Refresh
	latest    archive.Latest // identifies the current publication; guarded by refreshMu

	ctx    context.Context // canceled by Close
	cancel context.CancelFunc
	poller sync.WaitGroup
	once   sync.Once
}

// refreshFailure describes a failed refresh.
type refreshFailure struct {
	since time.Time // time of the first consecutive failure
	err   error
}

// ErrContradiction indicates that the latest publication does not extend the previous one.
var ErrContradiction = errors.New("readonly: the archive's new publication contradicts an earlier one")

// Open reads, opens and verifies the latest publication. It returns errors from package archive and
// the store, and *vfs.CorruptError for corruption.
func Open(ctx context.Context, store objstore.Store, opts Options) (*Archive, error) {
	opts.Interval = cmp.Or(opts.Interval, defaultInterval)
	opts.OfflineGrace = cmp.Or(opts.OfflineGrace, 30*time.Second)
	if opts.After == nil {
		opts.After = time.After
	}
	if opts.Now == nil {
		opts.Now = time.Now
	}
	opts.Logger = cmp.Or(opts.Logger, slog.New(slog.DiscardHandler))
	opts.ReadTimeout = cmp.Or(opts.ReadTimeout, 10*time.Second)
	live := archive.NewLiveStore(store)
	a := &Archive{archiveState: &archiveState{store: live, opts: opts, ranges: opts.Ranges}}
	if a.ranges == nil {
		a.ranges = objstore.NewRanges(live, objstore.RangesOptions{Deadline: opts.ReadTimeout, Registerer: opts.Registerer})
	}
	a.ctx, a.cancel = context.WithCancel(context.Background())
	if _, err := a.loadLatest(ctx); err != nil {
		a.cancel()
		return nil, errors.Join(err, a.closeRanges())
	}
	if opts.KeyStore != nil {
		a.subjects = subject.New(subject.Options{Ledger: subjectLedger{a}, Store: *opts.KeyStore, IsArchive: true,
			CheckStore: subjectLedger{a}.Barrier, Retry: objstore.Retry{MaxDelay: maxKeyStoreDelay}})
	}
	a.refreshTime(ctx)
	a.confirmed.Store(new(opts.Now()))
	a.metrics = newMetrics(a, opts.Registerer)
	if opts.Interval > 0 {
		a.poller.Go(a.run)
	}
	return a, nil
}

// Close cancels all reads and releases all resources.
func (a *Archive) Close() error {
	var err error
	a.once.Do(func() {
		a.cancel()
		a.poller.Wait()
		a.refreshMu.Lock()
		defer a.refreshMu.Unlock()
		err = errors.Join(a.current.Load().ledger.Close(), a.closeRanges())
		a.subjects.Close()
		a.metrics.Unregister()
	})
	return err
}

// closeRanges closes the range reader unless the caller owns it.
func (a *Archive) closeRanges() error {
	if a.ranges == a.opts.Ranges {
		return nil
	}
	return a.ranges.Close()
}

// Published returns the identity and checkpoint of the publication being served.
func (a *Archive) Published() *archive.Published { return a.current.Load().Published }

// Store returns the name of the store.
func (a *Archive) Store() string { return a.store.Name() }

// run polls for publications until Close.
func (a *Archive) run() {
	for {
		select {
		case <-a.ctx.Done():
			return
		case <-a.opts.After(a.opts.Interval):
		}
		if _, err := a.Refresh(a.ctx); err != nil && a.ctx.Err() == nil {
			a.opts.Logger.Warn("cannot serve the latest publication; still serving the previous one", "error", err)
		}
	}
}

// Refresh switches to a newer publication and reports whether it switched. On error, the current
// publication is still served.
func (a *Archive) Refresh(ctx context.Context) (bool, error) {
	a.refreshMu.Lock()
	defer a.refreshMu.Unlock()
	if a.ctx.Err() != nil {
		return false, errClosed
	}
	changed, err := a.loadLatest(ctx)
	if err == nil {
		a.confirmed.Store(new(a.opts.Now()))
		a.refreshTime(ctx)
	}
	a.metrics.recordPoll(err)
	switch before := a.failure.Load(); {
	case err == nil:
		a.failure.Store(nil)
	case before != nil:
		a.failure.Store(&refreshFailure{since: before.since, err: err})
	default:
		a.failure.Store(&refreshFailure{since: a.opts.Now(), err: err})
	}
	return changed, err
}

var errClosed = errors.New("readonly: closed")

// loadLatest switches to the newest publication, and reports whether that differs from the current one.
func (a *Archive) loadLatest(ctx context.Context) (isNew bool, err error) {
	err = archive.Follow(ctx, a.store, func() (err error) {
		isNew, err = a.tryLoadLatest(ctx)
		return err
	})
	return isNew, err
}

func (a *Archive) tryLoadLatest(ctx context.Context) (bool, error) {
	latest, err := archive.ReadLatest(ctx, a.store)
	if err != nil {
		return false, err
	}
	before := a.current.Load() // nil during Open
	if before != nil && latest == a.latest {
		return false, nil
	}
	e, err := a.openPublication(ctx, latest, before)
	if errors.Is(err, ErrContradiction) {
		return false, err
	}
	if err != nil {
		return false, archive.ExplainReplaced(ctx, a.store, latest, err)
	}
	a.store.SetPublication(e.Published)
	a.latest = latest
	a.current.Store(e)
	if before == nil {
		return true, nil
	}
	a.opts.Logger.Info("serving a newer publication", "manifest", e.Name, "entries", e.Checkpoint.Size,
		"root", e.Checkpoint.Root)
	return true, before.ledger.Close() // its readers finish or retry
}

// checkExtends returns an error unless e contains the entries of an earlier publication.
func (e *publication) checkExtends(before *publication) error {
	old, now := before.Checkpoint, e.Checkpoint
	contradiction := func(format string, args ...any) error {
		return fmt.Errorf("%w: %s, after %s: %s", ErrContradiction, e.Name, before.Name, fmt.Sprintf(format, args...))
	}
	switch {
	case e.Identity != before.Identity:
		return contradiction("the new publication belongs to ledger %s, but %s was being served", e.Identity.LedgerID, before.Identity.LedgerID)
	case now.Size < old.Size:
		return contradiction("the new publication has %d entries, but %d were being served", now.Size, old.Size)
	}
	if e.ledger.Access().Revision() < before.ledger.Access().Revision() {
		return contradiction("the new publication's access keys are older than those already in use")
	}
	root, _, _, err := e.ledger.Consistency(old.Size, now.Size)
	if err != nil {
		return err
	}
	if root != old.Root {
		return contradiction("the new publication's first %d entries have the root %s, not %s", old.Size, root, old.Root)
	}
	return nil
}

// maxKeyStoreDelay lets a command wait as long as a throttled key store asks. A client's request still
// ends at its deadline.
const maxKeyStoreDelay = 5 * time.Minute
