package ledger

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// Compaction merges adjacent segments into one. It drops nothing, because every entry is history.
// Its purpose is to reduce the number of segments that a read must search.
//
//	leader: plan → merge command → all: build → agree on root → record command → install → remove inputs
//
// The log decides and records merges (see partition), and each replica builds and installs them
// asynchronously. Either side may be ahead. A replica that was down builds merges late, possibly
// several as one, and a replica that replays its log has already installed merges that the log
// decides later.

// A compactor merges adjacent segments and removes obsolete files. Built merges wait in
// progress.merges until they are recorded.
type compactor struct {
	l *Ledger
	*worker

	stepMu  sync.Mutex     // held for the duration of step
	failed  manifest.Range // the last merge that failed; guarded by stepMu
	renamed []string       // renamed obsolete files awaiting removal; guarded by stepMu
}

// CompactStep performs one unit of compaction work and reports whether there was any. It removes an
// obsolete file, installs a recorded merge or builds a merge. Call it only with Options.Manual. The
// next call retries a failed step, and a failed merge is retried after all others. A *DivergedError
// is permanent. It returns ErrClosed if the ledger is closed.
func (l *Ledger) CompactStep() (worked bool, err error) { return l.compactor.step() }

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
	if worked, err = c.installMerged(); !worked && err == nil {
		worked, err = c.buildNext()
	}
	if !worked && err == nil {
		err = failed // a failed removal does not block merges
	}
	return worked, err
}

// A builtMerge is a merged segment waiting to be recorded.
type builtMerge struct {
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

// compareMerge compares the recorded root of a merge with the local root, if the merge is built.
// Otherwise installMerged compares them later.
func (c *compactor) compareMerge(d tlog.Descriptor) error {
	c.l.progress.mu.Lock()
	defer c.l.progress.mu.Unlock()
	for _, m := range c.l.progress.merges {
		if m.span == (manifest.Range{FirstSeq: d.FirstSeq, LastSeq: d.LastSeq}) {
			return sameDescriptor(d, descriptorOf(m.info))
		}
	}
	return nil
}

// installMerged installs the oldest merge that is built and recorded.
func (c *compactor) installMerged() (worked bool, err error) {
	c.l.manifestMu.Lock()
	defer c.l.manifestMu.Unlock()
	p := c.l.partition.Load()
	c.l.progress.mu.Lock()
	built := slices.Clone(c.l.progress.merges)
	c.l.progress.mu.Unlock()
	for _, m := range built {
		recorded, ok := p.findExact(m.span)
		switch {
		case ok && recorded.Root != m.info.Root:
			return true, sameDescriptor(recordedDescriptor(recorded), descriptorOf(m.info))
		case ok:
			return true, c.installMerge(m)
		case !p.isMergePending(m.span): // superseded by a larger merge
			c.removeMerge(m)
			m.table.markObsolete()
			m.table.release()
			return true, nil
		}
	}
	return false, nil
}

// installMerge durably replaces a merge's inputs with its output in the manifest, and then marks
// the input files obsolete. The caller must hold manifestMu.
func (c *compactor) installMerge(m *builtMerge) error {
	v, err := c.l.acquire()
	if err != nil {
		return err
	}
	defer v.release()
	inputs := v.tablesCovering(m.span)
	if len(inputs) < 2 { // a snapshot has replaced its inputs
		c.removeMerge(m)
		m.table.release()
		return nil
	}
	state, err := v.state.WithMerged(manifestSegment(m.table, m.info))
	if err != nil {
		return fmt.Errorf("install merged segment %s: %w", m.info.ID, err)
	}
	if err := c.l.dir.writeManifest(state); err != nil {
		return fmt.Errorf("install merged segment %s: write the manifest: %w", m.info.ID, err)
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
	c.removeMerge(m)
	m.table.release() // the builder's reference; each view has its own
	c.l.metrics.compactions.Inc()
	c.l.progress.mu.Lock()
	c.l.progress.broadcast()
	c.l.progress.mu.Unlock()
	c.l.opts.Logger.Info("merged segment installed", "segment", m.info.ID, "of", len(inputs), "manifest_version",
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

func (c *compactor) removeMerge(m *builtMerge) {
	c.l.progress.mu.Lock()
	c.l.progress.merges = slices.DeleteFunc(slices.Clone(c.l.progress.merges), func(x *builtMerge) bool { return x == m })
	c.l.progress.mu.Unlock()
}

// releaseMerges drops all built merges when the state is replaced. The caller must hold manifestMu
// or have stopped the compactor.
func (c *compactor) releaseMerges() {
	c.l.progress.mu.Lock()
	dropped := c.l.progress.merges
	c.l.progress.merges = nil
	c.l.progress.mu.Unlock()
	for _, m := range dropped {
		m.table.release()
	}
}

// nextMerge returns the next merge to build, with a reference to each input. It prefers merges that
// can be adopted from the store, then pending merges that other members are waiting for, then
// recorded merges that this replica lacks. The last merge that failed comes after all others.
func (c *compactor) nextMerge() (span manifest.Range, inputs []*table, err error) {
	v, err := c.l.acquire()
	if err != nil {
		return span, nil, err
	}
	defer v.release()
	p := c.l.partition.Load()
	spans := append(v.adoptableMerges(p), p.merges...)
	// A recorded segment that spans several local tables is a merge that this replica lacks.
	for _, r := range p.recorded {
		if r := (manifest.Range{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq}); !p.overlapsMerge(r) {
			spans = append(spans, r)
		}
	}
	if i := slices.Index(spans, c.failed); i >= 0 {
		spans = slices.Concat(spans[i+1:], spans[:i+1])
	}
	for _, span := range spans {
		inputs := v.tablesCovering(span)
		if len(inputs) < 2 || c.isBuilt(span) || c.l.files.isPinned(tlog.SegmentID(span.FirstSeq, span.LastSeq)) {
			continue
		}
		for _, t := range inputs {
			t.refs.Add(1)
		}
		return span, inputs, nil
	}
	return span, nil, nil
}

func (c *compactor) isBuilt(r manifest.Range) bool {
	c.l.progress.mu.Lock()
	defer c.l.progress.mu.Unlock()
	return slices.ContainsFunc(c.l.progress.merges, func(m *builtMerge) bool { return m.span == r })
}

func recordedDescriptor(r manifest.Recorded) tlog.Descriptor {
	return tlog.Descriptor{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq, Entries: r.LastSeq - r.FirstSeq + 1, Root: r.Root}
}
