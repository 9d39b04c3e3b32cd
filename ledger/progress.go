package ledger

import (
	"context"
	"errors"
	"sync"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// progress is what the flusher and the compactor have done, for those who wait for it.
type progress struct {
	mu        sync.Mutex    // guards the fields built, info and recorded of each sealed memtable, the errors of the workers, and:
	installed uint64        // entries below are in segments that the manifest on disk lists
	merges    []*builtMerge // built, and not installed; oldest first
	changed   chan struct{} // closed and replaced when one of these, or the partition, changes
}

func (p *progress) setInstalled(through uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.installed = through
	p.broadcast()
}

// broadcast wakes whoever waits on changed. The caller holds mu.
func (p *progress) broadcast() {
	close(p.changed)
	p.changed = make(chan struct{})
}

// waitFor waits until done, which is looked at anew whenever something changes. It gives up with the error of the worker
// that brings it about when that is lasting; with that error, else the context's, when the context ends; with ErrClosed.
func (l *Ledger) waitFor(ctx context.Context, by *worker, done func() bool) error {
	for {
		// The channel is taken before done is called, so that a change after that call closes it.
		l.progress.mu.Lock()
		err, changed := by.err, l.progress.changed
		l.progress.mu.Unlock()
		switch {
		case done():
			return nil
		case isPermanent(err):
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

// isPermanent says whether a worker's error is of a kind that waiting does not cure.
func isPermanent(err error) bool {
	var corrupt *vfs.CorruptError
	var diverged *DivergedError
	return vfs.IsShortage(err) || errors.As(err, &corrupt) || errors.As(err, &diverged)
}

// sealed is a memtable on its way into a segment, with the state as of its seal. All of it is set when it is made and never
// changes, but the fields that progress.mu guards.
type sealed struct {
	mem         *memtable.Table
	last        uint64 // seq of its last entry
	index, term uint64 // of the raft entry that sealed it
	frontier    *tlog.Frontier
	time        int64
	partition   *partition
	window      []*manifest.KeyedWrite
	members     []byte
	access      *access.Table
	signing     *sign.State

	built    *table           // its segment, once durable; guarded by progress.mu
	info     sstable.Info     // of built; guarded by progress.mu
	recorded *tlog.Descriptor // as the log has it, once applied; guarded by progress.mu
}
