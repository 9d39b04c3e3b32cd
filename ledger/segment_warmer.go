package ledger

import (
	"errors"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/sstable"
)

const (
	// warmBatchTiles is the number of tiles in one step, which takes about a millisecond.
	warmBatchTiles = 8
	// After a step, the warmer pauses warmIdleFactor times as long as it has worked, but at most
	// maxWarmPause.
	warmIdleFactor = 2
	maxWarmPause   = 100 * time.Millisecond
)

// A warmer caches the inner nodes of the leaf tiles of local segments, so that the first proof in a
// tile need not compute them. A flush or a compaction keeps the nodes that it computes anyway, and
// the worker reads the remaining tiles. Both use only the cache's free capacity, so the worker first
// removes the cached data of replaced segments. Only the worker calls step.
type warmer struct {
	l *Ledger
	*worker
	// isEnabled is false with Options.Manual. No result depends on warming, so the owner has no step
	// to call.
	isEnabled bool

	retiredMu sync.Mutex
	retired   []*sstable.Table // their cached data awaits removal; guarded by retiredMu
}

// newWrittenTiles returns the holder for the inner nodes of a new segment, or nil.
func (w *warmer) newWrittenTiles() *sstable.WrittenTiles {
	if !w.isEnabled {
		return nil
	}
	return w.l.cache.NewWrittenTiles()
}

// retire schedules the removal of t's cached data. It is safe for concurrent use.
func (w *warmer) retire(t *sstable.Table) {
	if !w.isEnabled {
		return
	}
	w.retiredMu.Lock()
	w.retired = append(w.retired, t)
	w.retiredMu.Unlock()
	w.wake()
}

// step performs one unit of work, and then pauses without holding a segment. Its only error is
// ErrClosed.
func (w *warmer) step() (worked bool, err error) {
	began := w.l.opts.Now()
	wasDropped := w.dropRetired()
	wasWarmed, err := w.warmBatch()
	if err != nil {
		return false, err
	}
	if !wasDropped && !wasWarmed {
		return false, nil
	}
	took := w.l.opts.Now().Sub(began)
	return true, w.l.pause(min(warmIdleFactor*took, maxWarmPause))
}

// dropRetired removes the cached data of the retired tables, and reports whether there were any.
func (w *warmer) dropRetired() bool {
	w.retiredMu.Lock()
	retired := w.retired
	w.retired = nil
	w.retiredMu.Unlock()
	if len(retired) == 0 {
		return false
	}
	w.l.cache.Drop(retired...)
	return true
}

// warmBatch warms some tiles of the newest local segment that has any left.
func (w *warmer) warmBatch() (worked bool, err error) {
	v, err := w.l.acquire()
	if errors.Is(err, ErrRebuilding) {
		return false, nil // Install wakes the worker
	}
	if err != nil {
		return false, err
	}
	defer v.release()
	for i := len(v.tables) - 1; i >= 0; i-- {
		t := v.tables[i]
		if t.isCold() || t.obsolete.Load() {
			continue
		}
		warmed, err := t.WarmTiles(warmBatchTiles)
		if err != nil {
			w.reportFailure(t, err)
			return true, nil
		}
		if warmed > 0 {
			return true, nil
		}
	}
	return false, nil
}

// reportFailure reports an error that has ended the warming of t, as a read would report it.
func (w *warmer) reportFailure(t *table, err error) {
	if w.l.closing.Err() != nil {
		return // Closing may have interrupted the rebuild of a tile that can be repaired.
	}
	w.l.opts.Logger.Warn("cannot warm the tiles of a segment; proofs read them on demand", "segment", t.Info().ID, "error", err)
	w.l.corruption.report(err)
}
