package ledger

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"runtime"

	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// flushBufferBytes limits the write buffer of a segment being built.
	flushBufferBytes = 1 << 20
	// flushYield is the number of entries that a flush adds between yields. Without yielding, it
	// could hold a processor for 10 ms at a time and delay the goroutines that commit writes.
	flushYield = 64
)

// A flusher turns sealed memtables into segments, oldest first. Only its worker calls step. With
// Options.Manual, the owner calls step instead. The flusher stores its results in Ledger.progress.
type flusher struct {
	l *Ledger
	*worker
}

// FlushStep performs one unit of flush work and reports whether there was any. It installs the
// oldest segment if it is built and recorded, or builds the oldest sealed memtable that has no
// segment. Call it only with Options.Manual. The next call retries a failed step, and no data is
// lost because the log retains uninstalled entries. A *DivergedError is permanent.
func (l *Ledger) FlushStep() (worked bool, err error) {
	worked, err = l.flusher.step()
	if errors.Is(err, errAwaitingEviction) {
		l.flusher.setError(nil) // as in the worker
	} else {
		l.flusher.setError(err)
	}
	return worked, err
}

func (f *flusher) step() (worked bool, err error) {
	f.l.manifestMu.Lock()
	defer f.l.manifestMu.Unlock()
	if f.l.rebuilding.Load() {
		return false, nil
	}
	defer func() { f.l.corruption.report(err) }()
	v, err := f.l.acquire()
	if err != nil {
		return false, err
	}
	defer v.release()
	if len(v.sealed) == 0 {
		return false, nil
	}
	oldest := v.sealed[len(v.sealed)-1]
	f.l.progress.mu.Lock()
	ready := oldest.built != nil && oldest.recorded != nil
	f.l.progress.mu.Unlock()
	if ready {
		return true, f.installSegment(v, oldest)
	}
	for i := len(v.sealed) - 1; i >= 0; i-- {
		s := v.sealed[i]
		f.l.progress.mu.Lock()
		built := s.built != nil
		f.l.progress.mu.Unlock()
		if !built {
			return true, f.buildSegment(s)
		}
	}
	return false, nil
}

// buildSegment writes and opens the segment for a sealed memtable.
func (f *flusher) buildSegment(s *sealed) error {
	began := f.l.opts.Now()
	id := tlog.SegmentID(s.mem.First(), s.last)
	tiles := f.l.warmer.newWrittenTiles()
	defer tiles.Discard()
	info, err := f.writeSegment(id, s, tiles)
	if err != nil {
		return fmt.Errorf("flush segment %s: %w", id, err)
	}
	t, err := f.l.segments.openTable(f.l.dir.segmentFile(id), info)
	if err != nil {
		return fmt.Errorf("flush segment %s: %w", id, err)
	}
	t.AdoptTiles(tiles)
	f.l.progress.mu.Lock()
	defer f.l.progress.mu.Unlock()
	if s.recorded != nil {
		if err := sameDescriptor(*s.recorded, descriptorOf(info)); err != nil {
			t.release()
			return err
		}
	}
	s.built, s.info = t, info
	now := f.l.opts.Now()
	took := now.Sub(began)
	if s.mem.Bytes() >= f.l.opts.SealBytes {
		f.l.planner.pace.recordFlush(now, took, info.Entries, t.Keys())
	}
	f.l.metrics.flushSeconds.Observe(took.Seconds())
	f.l.metrics.flushedBytes.Add(float64(info.Bytes))
	f.l.opts.Logger.Info("segment built", "segment", id, "entries", info.Entries, "bytes", info.Bytes, "root",
		info.Root.String(), "took", took)
	f.l.notify()
	return nil
}

// writeSegment writes a segment to a temporary file, syncs and renames it, and syncs the directory.
func (f *flusher) writeSegment(id string, s *sealed, tiles *sstable.WrittenTiles) (info sstable.Info, err error) {
	name := path.Join(f.l.dir.segmentDir(), id+segmentSuffix)
	temporary := name + temporarySuffix
	if err := f.l.opts.FS.Remove(temporary); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return info, err
	}
	file, err := f.l.opts.FS.Create(temporary)
	if err != nil {
		return info, err
	}
	defer func() {
		file.Close()
		if err != nil {
			// If the partial file cannot be removed now, the next Open removes it.
			_ = f.l.opts.FS.Remove(temporary)
		}
	}()
	opts := f.l.opts.writerOptions(int(min(s.mem.Bytes(), flushBufferBytes)), nil)
	opts.Tiles = tiles
	if f.l.opts.thresholds.IsReached("sstable.MaxEntriesInMemory", int(s.last-s.mem.First()), sstable.MaxEntriesInMemory) {
		scratch, drop, err := f.l.dir.createScratch(temporary, f.l.pause)
		if err != nil {
			return info, err
		}
		defer drop()
		opts.Scratch = scratch
	}
	w, err := sstable.NewWriter(&vfs.Appender{File: file}, s.mem.First(), s.last, opts)
	if err != nil {
		return info, err
	}
	added := 0
	var e Entry
	for r := range s.mem.SegmentOrder() {
		added++
		if added%flushYield == 0 {
			runtime.Gosched()
		}
		loadEntry(s.mem, r, &e)
		if err := w.Add(&e); err != nil {
			return info, err
		}
	}
	w.SetRetainedKeys(sstable.SortRetainedKeys(s.retained.keys))
	w.SetLedgerNodes(f.l.tree.Load().Level8(s.mem.First(), s.last+1))
	if info, err = w.Finish(); err != nil {
		return info, err
	}
	if err := file.Sync(); err != nil {
		return info, err
	}
	if err := f.l.checkEvictionsFit(); err != nil {
		return info, err
	}
	if err := f.l.opts.FS.Rename(temporary, name); err != nil {
		return info, err
	}
	return info, f.l.opts.FS.SyncDir(f.l.dir.segmentDir())
}

// installSegment durably adds a built and recorded segment to the manifest and drops its memtable.
// After that, this replica no longer needs the log up to the seal point.
func (f *flusher) installSegment(v *view, s *sealed) error {
	f.l.progress.mu.Lock()
	t, info := s.built, s.info
	f.l.progress.mu.Unlock()
	state, err := s.stateAfter(v.state, segmentOf(info))
	if err != nil {
		return fmt.Errorf("install segment %s: %w", info.ID, err)
	}
	if err := f.l.dir.writeManifest(state); err != nil {
		return fmt.Errorf("install segment %s: write the manifest: %w", info.ID, err)
	}
	f.l.updateView(func(v *view) {
		v.state = state
		v.tables = append(v.tables[:len(v.tables):len(v.tables)], t)
		// copy, or the old array would retain the memtable
		v.sealed = append([]*sealed(nil), v.sealed[:len(v.sealed)-1]...)
	})
	t.release() // the builder's reference; each view has its own
	f.l.progress.setInstalled(state.TreeSize)
	f.l.compactor.wake()
	f.l.opts.Logger.Info("segment installed", "segment", info.ID, "manifest_version", state.Version, "applied_index",
		state.AppliedIndex)
	f.l.notify()
	return nil
}

// stateAfter returns the state at the seal point of s. Its segments are those of before, and g.
func (s *sealed) stateAfter(before *manifest.State, g manifest.Segment) (*manifest.State, error) {
	state, err := before.WithSegment(g, manifest.SealPoint{
		AppliedIndex: s.index,
		AppliedTerm:  s.term,
		LastTime:     s.time,
		Frontier:     s.frontier.Marshal(),
		Recorded:     s.partition.recorded,
		Merges:       s.partition.compactions,
		Members:      s.members,
		Idempotency:  manifest.EncodeKeyedWrites(s.window),
		Access:       s.access.Encode(),
	})
	if encoded := s.signing.Encode(); err == nil && encoded != state.Setting(signingSetting) {
		state, err = state.WithSetting(signingSetting, encoded)
	}
	if encoded := s.indexes.Encode(); err == nil && encoded != state.Setting(index.Setting) {
		state, err = state.WithSetting(index.Setting, encoded)
	}
	if encoded := s.indexes.EncodeSupplements(); err == nil && encoded != state.Setting(index.SupplementSetting) {
		state, err = state.WithSetting(index.SupplementSetting, encoded)
	}
	if encoded := s.erasure.Encode(); err == nil && encoded != state.Setting(erasure.Setting) {
		state, err = state.WithSetting(erasure.Setting, encoded)
	}
	if encoded := s.erasure.Retention.Encode(); err == nil && encoded != state.Setting(erasure.RetentionSetting) {
		state, err = state.WithSetting(erasure.RetentionSetting, encoded)
	}
	if encoded := s.checklist.Encode(); err == nil && encoded != state.Setting(checklist.Setting) {
		state, err = state.WithSetting(checklist.Setting, encoded)
	}
	if encoded := s.books.Encode(); err == nil && encoded != state.Setting(accounts.Setting) {
		state, err = state.WithSetting(accounts.Setting, encoded)
	}
	return state, err
}

// setRecorded marks a locally sealed segment as recorded in the log.
func (f *flusher) setRecorded(s *sealed, d tlog.Descriptor) error {
	f.l.progress.mu.Lock()
	defer f.l.progress.mu.Unlock()
	if s.built != nil { // it may have been built since compareRecord
		if err := sameDescriptor(d, descriptorOf(s.info)); err != nil {
			return err
		}
	}
	s.recorded = &d // from now on buildSegment compares the roots
	f.l.flusher.wake()
	return nil
}

// compareBuilt compares a recorded segment with this replica's copy, if the copy has been built.
func (f *flusher) compareBuilt(s *sealed, d tlog.Descriptor) error {
	f.l.progress.mu.Lock()
	defer f.l.progress.mu.Unlock()
	if s.built == nil {
		return nil
	}
	return sameDescriptor(d, descriptorOf(s.info))
}

func descriptorOf(i sstable.Info) tlog.Descriptor {
	return tlog.Descriptor{FirstSeq: i.FirstSeq, LastSeq: i.LastSeq, Entries: i.Entries, Root: i.Root}
}

func segmentOf(i sstable.Info) manifest.Segment {
	return manifest.Segment{FirstSeq: i.FirstSeq, LastSeq: i.LastSeq, Entries: i.Entries, Bytes: i.Bytes, Root: i.Root,
		MinKey: i.MinKey, MaxKey: i.MaxKey, FirstTime: i.FirstTime, LastTime: i.LastTime, Tier: manifest.Local}
}
