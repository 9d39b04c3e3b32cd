package ledger

import (
	"errors"
	"fmt"
	"io/fs"
	"runtime"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// compactSyncBytes is how much of a merge is written between two syncs. The log's syncs wait for whatever the disk has to
	// write before them.
	compactSyncBytes = 4 << 20
	// mergeYield is the flushYield of merges. It is larger because a merge mostly copies its entries.
	mergeYield = 256
	// checkEvery is after how many entries a merge checks whether the ledger is being closed, and whether the flusher is
	// behind.
	checkEvery = 1024
)

// buildNext builds the next merge, or adopts one that is ready.
func (c *compactor) buildNext() (worked bool, err error) {
	span, inputs, err := c.nextMerge()
	if err != nil || inputs == nil {
		return false, err
	}
	defer releaseAll(inputs)
	id := tlog.SegmentID(span.FirstSeq, span.LastSeq)
	if err := c.buildMerge(span, id, inputs); err != nil {
		if errors.Is(err, ErrClosed) {
			return false, err
		}
		c.failed = span
		return true, fmt.Errorf("merge %d segments into %s: %w", len(inputs), id, err)
	}
	return true, nil
}

func (c *compactor) buildMerge(span manifest.Range, id string, inputs []*table) error {
	if recorded, ok := c.l.partition.Load().Exact(span); ok {
		if done, err := c.adoptObject(recorded, inputs); done || err != nil {
			return err
		}
	}
	if done, err := c.adoptFinished(span, id, inputs); done || err != nil {
		return err
	}
	if err := c.checkSpace(inputs); err != nil {
		return err
	}
	began := c.l.opts.Now()
	temporary := c.l.dir.segmentFile(id) + temporarySuffix
	info, err := c.writeMerge(temporary, span, inputs)
	if err == nil {
		err = c.placeMerge(temporary, span, info, inputs)
	}
	if err != nil {
		// The half-written file is of no use. If it cannot be removed now, the next try or the next Open removes it.
		_ = c.l.opts.FS.Remove(temporary)
		return err
	}
	took := c.l.opts.Now().Sub(began)
	c.l.metrics.compactSeconds.Observe(took.Seconds())
	c.l.opts.Logger.Info("merged segment built", "segment", id, "of", len(inputs), "entries", info.Entries, "bytes",
		info.Bytes, "root", info.Root.String(), "took", took)
	return nil
}

// adoptFinished adopts a merged file that an earlier process, or this one with an earlier state, has built and not installed.
// It was synced before it got its name.
func (c *compactor) adoptFinished(span manifest.Range, id string, inputs []*table) (done bool, err error) {
	if _, err := c.l.opts.FS.Stat(c.l.dir.segmentFile(id)); errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	c.l.manifestMu.Lock()
	defer c.l.manifestMu.Unlock()
	if !c.stillWanted(span, inputs) {
		return true, nil
	}
	t, err := c.l.segments.openUnknown(c.l.dir.segmentFile(id), span)
	if err == nil {
		if recorded, ok := c.l.partition.Load().Exact(span); ok && t.Info().Root != recorded.Root {
			t.release()
			err = &vfs.CorruptError{File: c.l.dir.segmentFile(id), Reason: "its root is not the recorded one"}
		}
	}
	if corrupt := (*vfs.CorruptError)(nil); errors.As(err, &corrupt) {
		c.l.opts.Logger.Warn("a merge that was finished before is of no use; it is built again", "error", err)
		return false, nil
	}
	if err != nil {
		return false, err
	}
	// An earlier process may have ended before it made the name durable.
	if err := c.l.opts.FS.SyncDir(c.l.dir.segmentDir()); err != nil {
		t.release()
		return false, err
	}
	c.addMerge(&builtMerge{span: span, table: t, info: t.Info()})
	c.l.opts.Logger.Info("merged segment found finished", "segment", id)
	return true, nil
}

// placeMerge gives a finished merge its name, unless its inputs were replaced meanwhile. Then the name may belong to a file
// of the new state.
func (c *compactor) placeMerge(temporary string, span manifest.Range, info sstable.Info, inputs []*table) error {
	c.l.manifestMu.Lock()
	defer c.l.manifestMu.Unlock()
	if !c.stillWanted(span, inputs) {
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
	if recorded, ok := c.l.partition.Load().Exact(span); ok && recorded.Root != info.Root {
		t.release()
		return sameDescriptor(describe(recorded), descriptorOf(info))
	}
	c.addMerge(&builtMerge{span: span, table: t, info: info})
	return nil
}

// addMerge shows a durable merge to those who report it and install it.
func (c *compactor) addMerge(m *builtMerge) {
	c.l.progress.mu.Lock()
	c.l.progress.merges = append(c.l.progress.merges[:len(c.l.progress.merges):len(c.l.progress.merges)], m)
	c.l.progress.mu.Unlock()
	c.l.notify()
}

// stillWanted says whether a merge is still to be made of these very tables, and no staging uses its file. The caller holds
// manifestMu.
func (c *compactor) stillWanted(span manifest.Range, inputs []*table) bool {
	v, err := c.l.acquire()
	if err != nil {
		return false
	}
	defer v.release()
	now := v.covering(span)
	if len(now) != len(inputs) || c.l.files.Pinned(tlog.SegmentID(span.FirstSeq, span.LastSeq)) {
		return false
	}
	for i, t := range now {
		if t != inputs[i] {
			return false
		}
	}
	p := c.l.partition.Load()
	_, recorded := p.Exact(span)
	return recorded || p.MergePending(span)
}

// writeMerge writes the segment of a range to a temporary file and syncs it.
func (c *compactor) writeMerge(temporary string, span manifest.Range, inputs []*table) (info sstable.Info, err error) {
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
	out := &pacedWriter{ledger: c.l, to: vfs.Appender{File: f}}
	w, err := sstable.NewWriter(out, span.FirstSeq, span.LastSeq, sstable.WriterOptions{Compression: c.l.opts.Compression,
		BlockBytes: c.l.opts.BlockBytes, BufferBytes: flushBufferBytes, Scratch: scratch})
	if err != nil {
		return info, err
	}
	tables := make([]*sstable.Table, len(inputs))
	for i, t := range inputs {
		tables[i] = t.Table
	}
	m := sstable.NewMerger(tables, c.l.dir.segmentFile)
	for n := 0; m.Next(); n++ {
		if n%mergeYield == 0 {
			runtime.Gosched()
		}
		if n%checkEvery == 0 {
			if err := c.throttle(); err != nil {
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
	var read uint64
	var nodes []merkle.Hash
	for _, t := range inputs {
		n, err := t.LedgerNodes()
		if err != nil {
			return info, err
		}
		nodes, read = append(nodes, n...), read+t.Info().Bytes
	}
	w.SetLedgerNodes(nodes)
	if info, err = w.Finish(); err != nil {
		return info, err
	}
	c.l.metrics.compactRead.Add(float64(read))
	c.l.metrics.compactWritten.Add(float64(info.Bytes))
	return info, f.Sync()
}
