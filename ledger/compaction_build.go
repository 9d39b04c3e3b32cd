package ledger

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"runtime"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// compactionYield is like flushYield, for compactions. It is larger because a compaction mostly
	// copies entries.
	compactionYield = 256
	// checkEvery is the number of entries between a compaction's checks for shutdown and flush
	// backlog.
	checkEvery = 1024
)

// buildNext builds the next compaction, or adopts an existing result. It passes over the compactions
// that lack space, and returns the error of the first one if no other is left.
func (c *compactor) buildNext() (worked bool, err error) {
	spans, err := c.nextCompactions()
	if err != nil {
		return false, err
	}
	c.stalls.forget(func(span manifest.Range) bool { return !slices.Contains(spans, span) })
	var shortage error
	for _, span := range spans {
		inputs := c.acquireInputs(span)
		if inputs == nil {
			continue
		}
		err := c.attemptCompaction(span, inputs)
		releaseAll(inputs)
		if !isShortOfSpace(err) {
			return !errors.Is(err, ErrClosed), err
		}
		shortage = cmp.Or(shortage, err)
	}
	return shortage != nil, shortage
}

// attemptCompaction builds a compaction, and records a failure.
func (c *compactor) attemptCompaction(span manifest.Range, inputs []*table) error {
	id := tlog.SegmentID(span.FirstSeq, span.LastSeq)
	err := c.buildCompaction(span, id, inputs)
	if err == nil || errors.Is(err, errUnwanted) {
		return nil
	}
	if errors.Is(err, ErrClosed) {
		return err
	}
	c.failed = span
	c.stalls.recordFailure(span, err, c.l.opts.Now())
	return fmt.Errorf("compact %d segments into %s: %w", len(inputs), id, err)
}

func (c *compactor) buildCompaction(span manifest.Range, id string, inputs []*table) error {
	recorded, _ := c.l.partition.Load().findExact(span)
	hasObject := recorded.Object.Exists()
	if hasObject && slices.ContainsFunc(inputs, (*table).isCold) {
		// Building the output would also read from the store, where the inputs may no longer exist.
		return c.adoptObject(recorded, inputs)
	}
	if done, err := c.adoptFinished(span, id, inputs); done || err != nil {
		return err
	}
	if err := c.checkSpace(inputs); err != nil {
		if hasObject && c.canEvictAll(inputs) {
			return c.adoptObject(recorded, inputs)
		}
		return err
	}
	c.running.Store(&span)
	defer c.running.Store(nil)
	began := c.l.opts.Now()
	temporary := c.l.dir.segmentFile(id) + temporarySuffix
	tiles := c.l.warmer.newWrittenTiles()
	defer tiles.Discard()
	info, err := c.writeCompaction(temporary, span, inputs, tiles)
	if err == nil {
		err = c.placeCompaction(temporary, span, info, inputs, tiles)
	}
	if err != nil {
		// If the partial file cannot be removed now, the next attempt or the next Open removes it.
		_ = c.l.opts.FS.Remove(temporary)
		return err
	}
	took := c.l.opts.Now().Sub(began)
	c.l.metrics.compactSeconds.Observe(took.Seconds())
	c.l.opts.Logger.Info("compacted segment built", "segment", id, "of", len(inputs), "entries", info.Entries, "bytes",
		info.Bytes, "root", info.Root.String(), "took", took)
	return nil
}

// adoptFinished adopts a compacted file that was built but not installed, either by an earlier
// process or before a snapshot was installed. The file was synced before it was renamed.
func (c *compactor) adoptFinished(span manifest.Range, id string, inputs []*table) (done bool, err error) {
	if _, err := c.l.opts.FS.Stat(c.l.dir.segmentFile(id)); errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	c.l.manifestMu.Lock()
	defer c.l.manifestMu.Unlock()
	if !c.isStillNeeded(span, inputs) {
		return true, nil
	}
	t, err := c.l.segments.openUnknown(c.l.dir.segmentFile(id), span)
	if err == nil {
		if recorded, ok := c.l.partition.Load().findExact(span); ok && t.Info().Root != recorded.Root {
			t.release()
			err = &vfs.CorruptError{File: c.l.dir.segmentFile(id), Reason: "root differs from the recorded root"}
		}
	}
	if corrupt := (*vfs.CorruptError)(nil); errors.As(err, &corrupt) {
		c.l.opts.Logger.Warn("existing compacted segment is invalid; rebuilding it", "error", err)
		return false, nil
	}
	if err != nil {
		return false, err
	}
	// An earlier process may have exited before syncing the directory.
	if err := c.l.opts.FS.SyncDir(c.l.dir.segmentDir()); err != nil {
		t.release()
		return false, err
	}
	c.addCompaction(&builtCompaction{span: span, table: t, info: t.Info()})
	c.l.opts.Logger.Info("reusing existing compacted segment", "segment", id)
	return true, nil
}

// placeCompaction renames the output of a finished compaction to its final name. It skips the
// rename if the inputs have been replaced, because the name may then belong to a file of the new
// state.
func (c *compactor) placeCompaction(temporary string, span manifest.Range, info sstable.Info, inputs []*table,
	tiles *sstable.WrittenTiles) error {
	c.l.manifestMu.Lock()
	defer c.l.manifestMu.Unlock()
	if !c.isStillNeeded(span, inputs) {
		return c.l.opts.FS.Remove(temporary)
	}
	if err := c.l.opts.FS.Rename(temporary, c.l.dir.segmentFile(info.ID)); err != nil {
		return err
	}
	if err := c.l.opts.FS.SyncDir(c.l.dir.segmentDir()); err != nil {
		return err
	}
	t, err := c.l.segments.openTable(c.l.dir.segmentFile(info.ID), info)
	if err != nil {
		return err
	}
	if recorded, ok := c.l.partition.Load().findExact(span); ok && recorded.Root != info.Root {
		t.release()
		return sameDescriptor(recordedDescriptor(recorded), descriptorOf(info))
	}
	t.AdoptTiles(tiles)
	c.addCompaction(&builtCompaction{span: span, table: t, info: info})
	return nil
}

// addCompaction makes the durable output of a compaction available for reporting and installation.
func (c *compactor) addCompaction(m *builtCompaction) {
	c.l.progress.mu.Lock()
	c.l.progress.compactions = append(c.l.progress.compactions[:len(c.l.progress.compactions):len(c.l.progress.compactions)], m)
	c.l.progress.mu.Unlock()
	c.l.notify()
}

// isStillNeeded reports whether exactly these tables should still be compacted and no staging is
// using the output file. The caller must hold manifestMu.
func (c *compactor) isStillNeeded(span manifest.Range, inputs []*table) bool {
	v, err := c.l.acquire()
	if err != nil {
		return false
	}
	defer v.release()
	now := v.tablesCovering(span)
	if len(now) != len(inputs) || c.l.files.isPinned(tlog.SegmentID(span.FirstSeq, span.LastSeq)) {
		return false
	}
	for i, t := range now {
		// An eviction or a fetch changes only where the same entries are read from. Any other
		// replacement may be the repair of a corrupt input.
		wasMoved := t.isCold() != inputs[i].isCold() && descriptorOf(t.Info()) == descriptorOf(inputs[i].Info())
		if t != inputs[i] && !wasMoved {
			return false
		}
	}
	return c.l.partition.Load().wantsSegment(span)
}

// writeCompaction writes the segment of a range to a temporary file and syncs it.
func (c *compactor) writeCompaction(temporary string, span manifest.Range, inputs []*table,
	tiles *sstable.WrittenTiles) (info sstable.Info, err error) {
	// An interrupted attempt may have left the file.
	if err := c.l.opts.FS.Remove(temporary); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return info, err
	}
	f, err := c.l.opts.FS.Create(temporary)
	if err != nil {
		return info, err
	}
	defer f.Close()
	scratch, drop, err := c.l.dir.createScratch(temporary, c.l.pause)
	if err != nil {
		return info, err
	}
	defer drop()

	// The writer gives up once the free space falls below the floor, to leave that space to
	// clients' writes. If the disk cannot be measured, the floor is 0, which disables that check.
	usage, _ := c.l.DiskUsage()
	out := &yieldingWriter{l: c.l, span: span, floor: usage.floor, to: &pacedWriter{ledger: c.l, to: vfs.Appender{File: f}}}
	opts := c.l.opts.writerOptions(flushBufferBytes, scratch)
	opts.Tiles = tiles
	w, err := sstable.NewWriter(out, span.FirstSeq, span.LastSeq, opts)
	if err != nil {
		return info, err
	}

	// A compaction drops no entry: each version stays provable, so it only merges the inputs.
	tables := make([]*sstable.Table, len(inputs))
	for i, t := range inputs {
		tables[i] = t.Table
	}
	m := sstable.NewMerger(tables, c.l.dir.segmentFile)
	for n := 0; m.Next(); n++ {
		if n%compactionYield == 0 {
			// Holding the processor would delay the goroutines that commit writes.
			runtime.Gosched()
		}
		if n%checkEvery == 0 {
			// Writes wait for flushes, so a compaction pauses while the flusher is behind. This
			// also ends the compaction when the ledger closes.
			if err := c.yieldToFlusher(); err != nil {
				return info, err
			}
		}
		if err := w.AddFrom(m.Source()); err != nil {
			return info, err
		}
	}
	if err := m.Err(); err != nil {
		return info, err
	}

	// The inputs are adjacent and in seq order, so the output completes the same ledger tiles as
	// they do.
	var read uint64
	var nodes []merkle.Hash
	for _, t := range inputs {
		n, err := t.LedgerNodes()
		if err != nil {
			return info, err
		}
		nodes, read = append(nodes, n...), read+t.Info().Bytes
	}
	w.SetRetainedKeys(sstable.MergeRetainedKeys(tables))
	w.SetLedgerNodes(nodes)

	if info, err = w.Finish(); err != nil {
		return info, err
	}
	c.l.metrics.compactRead.Add(float64(read))
	c.l.metrics.compactWritten.Add(float64(info.Bytes))
	return info, f.Sync()
}

// adoptableCompactions returns the recorded compactions that have an evicted input. This replica
// adopts their objects instead of building them, which costs one metadata tail each. Adoption takes
// priority even over a larger pending compaction, because the inputs' objects may be deleted from
// the store at any time.
func (v *view) adoptableCompactions(p *partition) (spans []manifest.Range) {
	at := 0
	for _, r := range p.recorded {
		if !r.Object.Exists() {
			continue
		}
		for at < len(v.tables) && v.tables[at].last < r.FirstSeq {
			at++
		}
		for i := at; i < len(v.tables) && v.tables[i].last <= r.LastSeq; i++ {
			if t := v.tables[i]; t.isCold() && (t.first != r.FirstSeq || t.last != r.LastSeq) {
				spans = append(spans, manifest.Range{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq})
				break
			}
		}
	}
	return spans
}

// adoptObject opens the output of a recorded compaction from its object instead of building it.
func (c *compactor) adoptObject(r manifest.Recorded, inputs []*table) error {
	id := tlog.SegmentID(r.FirstSeq, r.LastSeq)
	g := manifest.Segment{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq, Entries: r.LastSeq - r.FirstSeq + 1, Root: r.Root,
		Object: r.Object}
	if err := c.l.replay.saveThrough(r.LastSeq); err != nil {
		return err
	}
	t, err := c.l.segments.fetchPlanned(context.Background(), c.l.dir.metaFile(id), g, c.planAdoptedTail(g, inputs))
	if err != nil {
		return err
	}
	span := manifest.Range{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq}
	c.l.manifestMu.Lock()
	defer c.l.manifestMu.Unlock()
	if !c.isStillNeeded(span, inputs) {
		t.release()
		return nil
	}
	c.addCompaction(&builtCompaction{span: span, table: t, info: t.Info()})
	c.l.opts.Logger.Info("compacted segment adopted from the object store", "segment", id, "object", r.Object.Name)
	return nil
}

// planAdoptedTail chooses between a whole and a thin tail for g, the compaction of inputs.
func (c *compactor) planAdoptedTail(g manifest.Segment, inputs []*table) tailPlan {
	state := c.l.peekView().state
	// The disk may have no space for the whole tail of an output whose inputs all had thin ones.
	isThin := !slices.ContainsFunc(inputs, func(t *table) bool { return t.thin == nil })
	usage, _ := c.l.DiskUsage() // A disk that cannot be measured sets no limit.
	if !isThin && g.Object.Bytes-g.Object.MetaOffset > usage.SpareBytes {
		// Writes would be rejected until the inputs are removed.
		g.LastTime = inputs[len(inputs)-1].Info().LastTime
		isThin = c.l.segments.newThinning(state, usage.policy).allows(&g)
	}
	return tailPlan{state: state, isThin: map[uint64]bool{g.FirstSeq: isThin}}
}
