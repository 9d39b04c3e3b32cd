package ledger

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// Compaction merges adjacent segments into one. It drops nothing, because every entry is history.
// Its purpose is to reduce the number of segments that a read must search.
//
//	leader: plan → compaction command → all: build → agree on root → record command → install → remove inputs
//
// The log decides and records compactions (see partition), and each replica builds and installs
// them asynchronously. Either side may be ahead. A replica that was down builds compactions late,
// possibly several as one, and a replica that replays its log has already installed compactions
// that the log decides later.

// A compactor combines adjacent segments and removes obsolete files. Built compactions wait in
// progress.compactions until they are recorded.
type compactor struct {
	l *Ledger
	*worker

	stepMu  sync.Mutex                     // held for the duration of step
	failed  manifest.Range                 // the last compaction that failed; guarded by stepMu
	running atomic.Pointer[manifest.Range] // the compaction whose output is being written, or nil
	stalls  compactionStalls

	// remover calls removeObsolete too, so that a long or failing compaction does not keep the files
	// of evicted segments on the disk.
	remover  *worker
	removeMu sync.Mutex // held for the duration of removeObsolete
	renamed  []string   // renamed obsolete files awaiting removal; guarded by removeMu
}

// CompactStep performs one unit of compaction work and reports whether there was any. It removes an
// obsolete file, installs a recorded compaction or builds a compaction. Call it only with
// Options.Manual. The next call retries a failed step, and a failed compaction is retried after all
// others. A *DivergedError is permanent. It returns ErrClosed if the ledger is closed.
func (l *Ledger) CompactStep() (worked bool, err error) {
	worked, err = l.compactor.step()
	if errors.Is(err, errAwaitingEviction) {
		return false, nil
	}
	return worked, err
}

func (c *compactor) step() (worked bool, err error) {
	c.stepMu.Lock()
	defer c.stepMu.Unlock()
	if c.l.rebuilding.Load() {
		return false, nil
	}
	defer func() { c.l.corruption.report(err) }()
	worked, failed := c.removeObsolete()
	if worked || errors.Is(failed, ErrClosed) {
		return worked, failed
	}
	if worked, err = c.installNextCompaction(); !worked && err == nil {
		worked, err = c.buildNext()
	}
	if !worked && err == nil {
		err = failed // a failed removal does not block compactions
	}
	return worked, err
}

// A builtCompaction is a compacted segment waiting to be recorded.
type builtCompaction struct {
	span  manifest.Range
	table *table
	info  sstable.Info
}

// notifyPartition wakes the compactor, waiters and the node after the applier changes the
// partition.
func (l *Ledger) notifyPartition() {
	l.progress.mu.Lock()
	l.progress.broadcast()
	l.progress.mu.Unlock()
	l.compactor.wake()
	l.notify()
}

// compareCompaction checks the root of a compaction's output against the recorded root. If this
// member has not built the output yet, installNextCompaction compares them later.
func (c *compactor) compareCompaction(d tlog.Descriptor) error {
	c.l.progress.mu.Lock()
	defer c.l.progress.mu.Unlock()
	for _, m := range c.l.progress.compactions {
		if m.span == (manifest.Range{FirstSeq: d.FirstSeq, LastSeq: d.LastSeq}) {
			return sameDescriptor(d, descriptorOf(m.info))
		}
	}
	return nil
}

// installNextCompaction installs the oldest compaction that is built and recorded.
func (c *compactor) installNextCompaction() (worked bool, err error) {
	c.l.manifestMu.Lock()
	defer c.l.manifestMu.Unlock()
	p := c.l.partition.Load()
	for _, m := range c.builtCompactions() {
		recorded, ok := p.findExact(m.span)
		switch {
		case ok && recorded.Root != m.info.Root:
			return true, sameDescriptor(recordedDescriptor(recorded), descriptorOf(m.info))
		case ok:
			return true, c.installCompaction(m)
		case !p.isCompactionPending(m.span): // abandoned, or superseded by a larger compaction
			c.removeCompaction(m)
			m.table.markObsolete()
			m.table.release()
			return true, nil
		}
	}
	return false, nil
}

// installCompaction durably replaces a compaction's inputs with its output in the manifest, and
// then marks the input files obsolete. The caller must hold manifestMu.
func (c *compactor) installCompaction(m *builtCompaction) error {
	v, err := c.l.acquire()
	if err != nil {
		return err
	}
	defer v.release()
	inputs := v.tablesCovering(m.span)
	if len(inputs) < 2 { // a snapshot has replaced its inputs
		c.removeCompaction(m)
		m.table.release()
		return nil
	}
	state, err := v.state.WithMerged(manifestSegment(m.table, m.info))
	if err != nil {
		return fmt.Errorf("install compacted segment %s: %w", m.info.ID, err)
	}
	if err := c.l.dir.writeManifest(state); err != nil {
		return fmt.Errorf("install compacted segment %s: write the manifest: %w", m.info.ID, err)
	}
	for _, t := range inputs {
		t.markObsolete()
	}
	c.markSuperseded(m.span)
	c.l.updateView(func(v *view) {
		v.state = state
		i := slices.Index(v.tables, inputs[0])
		v.tables = slices.Concat(v.tables[:i], []*table{m.table}, v.tables[i+len(inputs):])
	})
	c.removeCompaction(m)
	m.table.release() // the builder's reference; each view has its own
	c.l.metrics.compactions.Inc()
	c.l.progress.mu.Lock()
	c.l.progress.broadcast()
	c.l.progress.mu.Unlock()
	c.l.opts.Logger.Info("compacted segment installed", "segment", m.info.ID, "of", len(inputs), "manifest_version",
		state.Version)
	c.l.notify()
	return nil
}

// tablesCovering returns the tables that together store exactly the range r, or nil if there are
// none.
func (v *view) tablesCovering(r manifest.Range) []*table {
	first, last := v.tableOf(r.FirstSeq), v.tableOf(r.LastSeq)
	if first == nil || last == nil || first.first != r.FirstSeq || last.last != r.LastSeq {
		return nil
	}
	return v.tables[slices.Index(v.tables, first) : slices.Index(v.tables, last)+1]
}

func (c *compactor) removeCompaction(m *builtCompaction) {
	c.l.progress.mu.Lock()
	c.l.progress.compactions = slices.DeleteFunc(slices.Clone(c.l.progress.compactions), func(x *builtCompaction) bool { return x == m })
	c.l.progress.mu.Unlock()
}

// releaseCompactions drops all built compactions when the state is replaced. The caller must hold
// manifestMu or have stopped the compactor.
func (c *compactor) releaseCompactions() {
	c.l.progress.mu.Lock()
	dropped := c.l.progress.compactions
	c.l.progress.compactions = nil
	c.l.progress.mu.Unlock()
	for _, m := range dropped {
		m.table.release()
	}
}

// unbuiltCompactions returns the compactions that v lacks and that are not built. It lists those that
// can be adopted from the store, then pending compactions that other members are waiting for, then
// recorded compactions.
func (c *compactor) unbuiltCompactions(v *view) (unbuilt []manifest.Range) {
	p := c.l.partition.Load()
	spans := append(v.adoptableCompactions(p), p.compactions...)
	// A recorded segment that spans several local tables is a compaction that this replica lacks.
	// Build it even if a pending compaction covers it, because that compaction may stall and the
	// segment must still be uploaded.
	for _, r := range p.recorded {
		if t := v.tableOf(r.FirstSeq); t != nil && t.last < r.LastSeq {
			spans = append(spans, manifest.Range{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq})
		}
	}
	for _, span := range spans {
		if len(v.tablesCovering(span)) >= 2 && !c.isBuilt(span) && !slices.Contains(unbuilt, span) {
			unbuilt = append(unbuilt, span)
		}
	}
	return unbuilt
}

// nextCompactions returns the compactions to build, in the order in which to try them. The last
// compaction that failed comes after all others.
func (c *compactor) nextCompactions() ([]manifest.Range, error) {
	v, err := c.l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
	spans := c.unbuiltCompactions(v)
	if i := slices.Index(spans, c.failed); i >= 0 {
		spans = slices.Concat(spans[i+1:], spans[:i+1])
	}
	return spans, nil
}

// acquireInputs returns a reference to each input of a compaction. It returns nil if the inputs have
// been replaced, or if a staging is using the output's file.
func (c *compactor) acquireInputs(span manifest.Range) []*table {
	v, err := c.l.acquire()
	if err != nil {
		return nil
	}
	defer v.release()
	inputs := v.tablesCovering(span)
	if len(inputs) < 2 || c.l.files.isPinned(tlog.SegmentID(span.FirstSeq, span.LastSeq)) {
		return nil
	}
	for _, t := range inputs {
		t.refs.Add(1)
	}
	return inputs
}

// builtCompactions returns the compactions that wait for their records or their installation.
func (c *compactor) builtCompactions() []*builtCompaction {
	c.l.progress.mu.Lock()
	defer c.l.progress.mu.Unlock()
	return slices.Clone(c.l.progress.compactions)
}

func (c *compactor) isBuilt(r manifest.Range) bool {
	return slices.ContainsFunc(c.builtCompactions(), func(m *builtCompaction) bool { return m.span == r })
}

func recordedDescriptor(r manifest.Recorded) tlog.Descriptor {
	return tlog.Descriptor{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq, Entries: r.LastSeq - r.FirstSeq + 1, Root: r.Root}
}
