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

// Compaction makes one segment of neighbouring ones. It drops nothing, since all entries are history; it reduces the number of
// places where a read must look.
//
//	leader: plan → merge command → all: build → roots agreed on → record command → install → remove the inputs
//
// The log decides and records merges (package partition), and each replica builds and installs them in its own time. Either may be
// ahead: a replica that was away builds a merge later, perhaps several at once, and a replica that replays its log has merges
// installed that the log decides only then.

// compactor merges neighbouring segments, and removes files that became obsolete. Merges that it has built wait for their
// records in progress.
type compactor struct {
	l *Ledger
	*worker

	stepMu  sync.Mutex     // held through step
	failed  manifest.Range // the last merge that failed; guarded by stepMu
	renamed []string       // obsolete files that only have to be removed; guarded by stepMu
}

// CompactStep does the next piece of compaction and says whether there was one: it removes an obsolete file, installs a merge
// that is recorded, or builds one. With Options.Manual the owner calls it, otherwise nobody does. The next call tries again
// what gave an error, a merge after all others. A *DivergedError is final. ErrClosed when the ledger is closed meanwhile.
func (l *Ledger) CompactStep() (worked bool, err error) { return l.compactor.step() }

func (c *compactor) step() (worked bool, err error) {
	c.stepMu.Lock()
	defer c.stepMu.Unlock()
	if c.l.absent.Load() {
		return false, nil
	}
	defer func() { c.l.damage.report(err) }()
	worked, failed := c.removeObsolete()
	if worked || errors.Is(failed, ErrClosed) {
		return worked, failed
	}
	if worked, err = c.installMerged(); !worked && err == nil {
		worked, err = c.buildNext()
	}
	if !worked && err == nil {
		err = failed // a file that cannot be removed now holds up no merge
	}
	return worked, err
}

// builtMerge is a merged segment that waits for its record.
type builtMerge struct {
	span  manifest.Range
	table *table
	info  sstable.Info
}

// notifyPartition tells the compactor, waiters and the node that the partition has changed. For the applier.
func (l *Ledger) notifyPartition() {
	l.progress.mu.Lock()
	l.progress.broadcast()
	l.progress.mu.Unlock()
	l.compactor.poke()
	l.notify()
}

// compareMerge compares the recorded root of a merge with this replica's own, if the merge is built. Otherwise installMerged
// compares it later.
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
		recorded, ok := p.Exact(m.span)
		switch {
		case ok && recorded.Root != m.info.Root:
			return true, sameDescriptor(describe(recorded), descriptorOf(m.info))
		case ok:
			return true, c.installMerge(m)
		case !p.MergePending(m.span): // part of a larger one by now
			c.removeMerge(m)
			m.table.markObsolete()
			m.table.release()
			return true, nil
		}
	}
	return false, nil
}

// installMerge replaces the inputs of a merge in the manifest, durably, and then marks their files obsolete. The caller holds
// manifestMu.
func (c *compactor) installMerge(m *builtMerge) error {
	v, err := c.l.acquire()
	if err != nil {
		return err
	}
	defer v.release()
	inputs := v.covering(m.span)
	if len(inputs) < 2 { // it was built from segments that another state has replaced
		c.removeMerge(m)
		m.table.release()
		return nil
	}
	state, err := v.state.WithMerged(segmentIn(m.table, m.info))
	if err != nil {
		return fmt.Errorf("install merged segment %s: %w", m.info.ID, err)
	}
	if err := c.l.dir.writeManifest(state); err != nil {
		return fmt.Errorf("install merged segment %s: write the manifest: %w", m.info.ID, err)
	}
	for _, t := range inputs {
		t.markObsolete()
	}
	c.markOvertaken(m.span)
	c.l.swap(func(v *view) {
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

// covering returns the tables that together hold exactly the seqs of a range; nil when there are none.
func (v *view) covering(r manifest.Range) []*table {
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

// releaseMerges drops all merges that wait, when another state replaces the one that they are of. The caller holds
// manifestMu, or has stopped the compactor.
func (c *compactor) releaseMerges() {
	c.l.progress.mu.Lock()
	dropped := c.l.progress.merges
	c.l.progress.merges = nil
	c.l.progress.mu.Unlock()
	for _, m := range dropped {
		m.table.release()
	}
}

// nextMerge returns the merge to build next, with a reference to each of its inputs: first one that only has to be taken from
// the store, then one that was decided and that the other members wait for, then one that they have recorded and this replica
// lacks. A merge that has failed comes after all others.
func (c *compactor) nextMerge() (span manifest.Range, inputs []*table, err error) {
	v, err := c.l.acquire()
	if err != nil {
		return span, nil, err
	}
	defer v.release()
	p := c.l.partition.Load()
	spans := append(v.adoptable(p), p.Merges...)
	// A recorded segment that consists of several tables here is a merge that this replica lacks.
	for _, r := range p.Recorded {
		if r := (manifest.Range{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq}); !p.Merging(r) {
			spans = append(spans, r)
		}
	}
	if i := slices.Index(spans, c.failed); i >= 0 {
		spans = slices.Concat(spans[i+1:], spans[:i+1])
	}
	for _, span := range spans {
		inputs := v.covering(span)
		if len(inputs) < 2 || c.isBuilt(span) || c.l.files.Pinned(tlog.SegmentID(span.FirstSeq, span.LastSeq)) {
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

func describe(r manifest.Recorded) tlog.Descriptor {
	return tlog.Descriptor{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq, Entries: r.LastSeq - r.FirstSeq + 1, Root: r.Root}
}
