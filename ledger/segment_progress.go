package ledger

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// progress tracks the work that the flusher and the compactor have completed, and wakes waiters.
type progress struct {
	// guards the fields below, the workers' errors, and sealed.built, info and recorded
	mu          sync.Mutex
	installed   uint64             // entries below this seq are in the manifest on disk
	compactions []*builtCompaction // built but not installed, oldest first
	changed     chan struct{}      // closed and replaced when these fields or the partition change
}

func (p *progress) setInstalled(through uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.installed = through
	p.broadcast()
}

// broadcast wakes all waiters. The caller must hold mu.
func (p *progress) broadcast() {
	close(p.changed)
	p.changed = make(chan struct{})
}

// maxFailingWait is how long a worker can keep failing before callers stop waiting for it.
const maxFailingWait = 20 * time.Second

// waitFor waits until done returns true, calling it again after every change. It returns early if
// the ledger closes (ErrClosed) or if the given worker has a permanent error or keeps failing. If ctx ends, it
// returns the worker's last error, or the context's error if the worker has not failed.
func (l *Ledger) waitFor(ctx context.Context, by *worker, done func() bool) error {
	for {
		// Load the channel before calling done, so that no change is missed.
		l.progress.mu.Lock()
		err, changed := by.err, l.progress.changed
		isStuck := by.isStuck
		l.progress.mu.Unlock()
		switch {
		case done():
			return nil
		case isPermanent(err), isStuck:
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			if err != nil {
				return err
			}
			return ctx.Err()
		case <-l.stop:
			return ErrClosed
		}
	}
}

// isPermanent reports whether waiting will not resolve a worker's error.
func isPermanent(err error) bool {
	return vfs.IsShortage(err) || errors.As(err, new(*vfs.CorruptError)) || errors.As(err, new(*DivergedError))
}

// sealed is a memtable waiting to be flushed, with the state at its seal. It is immutable except
// for the fields guarded by progress.mu.
type sealed struct {
	mem         *memtable.Table
	last        uint64 // seq of its last entry
	index, term uint64 // the Raft entry that sealed it
	frontier    *tlog.Frontier
	time        int64
	partition   *partition
	window      []*manifest.KeyedWrite
	retained    *retainedSet
	members     []byte
	access      *access.Table
	signing     *sign.State
	checklist   *checklist.List
	books       *accounts.Table
	indexes     *index.Table
	erasure     *erasure.State

	built    *table           // its segment, once durable; guarded by progress.mu
	info     sstable.Info     // describes built; guarded by progress.mu
	recorded *tlog.Descriptor // its record in the log, once applied; guarded by progress.mu
}
