package ledger

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"path"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/keyfilter"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// filterScanEntries is the number of entries between the pauses of a scan.
	filterScanEntries = 1024
	// Until a proof asks for filters, a scan pauses filterIdleFactor times as long as it has worked,
	// but at most maxFilterPause.
	filterIdleFactor = 24
	maxFilterPause   = 100 * time.Millisecond
	// coldFilterRate limits the scan of an evicted segment, in bytes per second.
	coldFilterRate = 64 << 20
	// maxFilterRetry is the longest backoff after a failed scan.
	maxFilterRetry = time.Hour
)

// A filterRetry is the backoff of a segment whose filter could not be built.
type filterRetry struct {
	at    time.Time
	pause time.Duration
	// needsScan indicates that the object store has no digest list for the segment.
	needsScan bool
}

// next returns the backoff after another failure.
func (r filterRetry) next(now time.Time) filterRetry {
	pause := min(max(2*r.pause, time.Second), maxFilterRetry)
	return filterRetry{at: now.Add(pause), pause: pause}
}

// FilterStep opens the existing key filter files, deletes the obsolete ones, and builds at most one
// missing file or updates the key index. It reports whether it tried to do either. It is for ledgers
// without a background builder (see Options.KeyFilters), and calls must not be concurrent.
func (l *Ledger) FilterStep() (worked bool, err error) {
	worked, _, err = l.filters.step()
	return worked, err
}

// A FilterBuilder builds the key filters and the key index, and downloads the proof blocks of evicted
// segments. It is for the owner of a ledger with Options.OwnerBuildsFilters, who must use it from one
// goroutine, and not during or after Close. Interrupt ends a step early.
type FilterBuilder struct{ filters *keyFilters }

// FilterBuilder returns the ledger's builder.
func (l *Ledger) FilterBuilder() FilterBuilder { return FilterBuilder{l.filters} }

// Step does the work of FilterStep, and downloads at most one file of proof blocks. It reports whether
// it did any work. A later step retries after a failure.
func (b FilterBuilder) Step() (worked bool) {
	s := b.filters
	built, isWaiting, err := s.step()
	stored, wasMissing := s.storeProofBlocks()
	s.needsRetry = isWaiting || wasMissing || err != nil
	return built || stored
}

// Woken returns a channel that receives when Step may have new work.
func (b FilterBuilder) Woken() <-chan struct{} { return b.filters.wakeup }

// Wait returns how long to wait for Woken after a step without work, or 0 if there is no limit.
func (b FilterBuilder) Wait() time.Duration {
	if b.filters.needsRetry {
		return time.Second
	}
	return 0
}

// run runs the builder until the ledger closes.
func (s *keyFilters) run() {
	defer close(s.done)
	builder := FilterBuilder{s}
	for s.l.closing.Err() == nil {
		if builder.Step() {
			continue
		}
		var retry <-chan time.Time
		if pause := builder.Wait(); pause > 0 {
			retry = s.l.opts.After(pause)
		}
		select {
		case <-s.l.closing.Done():
		case <-s.wakeup:
		case <-retry:
		}
	}
}

// step implements FilterStep. isWaiting reports that a filter waits for disk space or a backoff.
func (s *keyFilters) step() (worked, isWaiting bool, err error) {
	t, isWaiting, err := s.nextTable()
	s.l.jobs.Record(filterFilesJob, s.l.opts.Now(), err)
	defer s.l.retainRetried(filterJob, s.retries)
	defer s.l.retainRetried(indexListJob, s.index.listRetries)
	if err != nil {
		return false, false, err
	}
	if t == nil {
		worked, isIndexWaiting, err := s.index.step()
		return worked, isWaiting || isIndexWaiting, err
	}
	defer t.release()
	segment := descriptorOf(t.Info())
	err = s.buildMissing(t)
	if err == nil || s.l.closing.Err() != nil || !s.l.isCurrent(t) {
		delete(s.retries, segment)
		return true, false, nil
	}
	if errors.Is(err, errListMissing) {
		s.retries[segment] = filterRetry{needsScan: true}
		return true, false, nil
	}
	s.retries[segment] = s.retries[segment].next(s.l.opts.Now())
	s.l.jobs.RecordItem(filterJob, segment.ID(), s.l.opts.Now(), err)
	s.l.metrics.filterFailures.Inc()
	s.l.opts.Logger.Warn("cannot build the key filter of a segment; proofs and lookups read the segment instead",
		"segment", segment.ID(), "error", err, "retry_in", s.retries[segment].pause)
	return true, false, err
}

// nextTable returns a reference to the table whose filter is to be built next, or nil. Local segments
// come first, and newer ones before older ones. isWaiting reports that time or free space may make
// another table eligible.
func (s *keyFilters) nextTable() (next *table, isWaiting bool, err error) {
	missing, v, err := s.syncFiles()
	if err != nil {
		return nil, false, err
	}
	defer v.release()

	s.index.dropExcessLists()
	maps.DeleteFunc(s.retries, func(d tlog.Descriptor, _ filterRetry) bool { return !v.hasSegment(d) })

	spareBytes := sync.OnceValue(s.spareBytes)
	for _, t := range missing {
		segment := descriptorOf(t.Info())
		lacksList := s.retries[segment].needsScan && !s.index.hasList[segment]
		needsScan := lacksList || !s.canBuildFromList(t)
		switch {
		case t.isCold() && needsScan && !s.canScanEvicted():
			// Scanning an evicted segment reads its object from the store, which is not worth the
			// cost until filters are in demand.
		case spareBytes() < keyfilter.FileBytes(t.Info().Entries) || s.l.opts.Now().Before(s.retries[segment].at):
			isWaiting = true // for disk space, or for the end of the pause after a failure
		case t.isCold() && !s.canScanEvicted() && spareBytes() < s.filterFromListBytes(t):
			// Without a scan, the filter must be built from the segment's digest list, and the disk
			// has no space for both.
			isWaiting = true
		case next == nil || next.isCold() || !t.isCold():
			// missing is oldest first, so t wins unless it is evicted and next is local.
			next = t
		}
	}

	if next != nil {
		next.refs.Add(1) // outlives the reference of the view
	}
	return next, isWaiting, nil
}

func (v *view) hasSegment(d tlog.Descriptor) bool {
	t := v.tableOf(d.FirstSeq)
	return t != nil && descriptorOf(t.Info()) == d
}

// spareBytes returns the disk space for new files in the folder. Unlike scratch files, they may use
// nearly all the space that writes may use, because a small disk at its watermark has no more.
func (s *keyFilters) spareBytes() uint64 {
	switch opts := &s.l.opts; {
	case opts.DiskPolicy != nil:
		usage, _ := s.l.DiskUsage() // A disk that cannot be measured sets no limit.
		// A disk that was full needs an eighth of its reserve more before it accepts writes again.
		return subClamped(usage.SpareBytes, usage.policy.ReserveBytes/4)
	case opts.SpareBytes != nil:
		return opts.SpareBytes()
	}
	return math.MaxUint64
}

// syncFiles makes the open filters and the folder match the current view. It returns the tables that
// lack a filter, and the view, which the caller must release.
func (s *keyFilters) syncFiles() (missing []*table, v *view, err error) {
	s.filesMu.Lock()
	defer s.filesMu.Unlock()
	if v, err = s.l.acquire(); err != nil {
		return nil, nil, err
	}

	// Forget the segments that the view no longer has.
	s.closeFilters(func(f *KeyFilter) bool { return !f.isUsableIn(v) || !v.hasSegment(f.segment) })
	s.update(func() {
		maps.DeleteFunc(s.disputed, func(r stateproof.FilterRecord, _ bool) bool { return !v.hasSegment(r.Segment) })
	})

	names, err := s.l.opts.FS.List(s.l.dir.filterDir())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		v.release()
		return nil, nil, err
	}

	// Every file starts as unused, and the steps below take out those that belong to the view.
	// Until then, unused also tells whether a file exists.
	unused := make(map[string]bool, len(names))
	for _, name := range names {
		if v.isNeededForReplay(name) {
			// This folder also holds the saved lookups of writes that a restart would apply again
			// (see write_replay.go).
			continue
		}
		// Before the first build, a temporary file is left from a crash. Later, a build may be
		// writing it.
		if !strings.HasSuffix(name, temporarySuffix) || s.temporaries.Load() == 0 {
			unused[path.Join(s.l.dir.filterDir(), name)] = true
		}
	}
	if err := s.index.syncFiles(v, unused); err != nil {
		v.release()
		return nil, nil, err
	}

	for _, t := range v.tables {
		if b := t.proofBlocks(); b != nil {
			// If the file has disappeared, mark it as missing, so that it is downloaded again.
			b.isStored.CompareAndSwap(true, unused[b.name])
			delete(unused, b.name)
		}

		segment := descriptorOf(t.Info())
		name := s.l.dir.filterFile(segment.ID())
		if f := s.trustedFilter(segment); f != nil && !unused[name] {
			f.dropAfter(fs.ErrNotExist) // The open file would work only until a restart.
		}
		if t.needsFilter() && !s.isOpen(segment) {
			if !unused[name] {
				missing = append(missing, t)
			} else if err := s.openFile(segment, v); vfs.IsShortage(err) {
				// A lack of resources does not show that the file is corrupt, so it is kept.
				v.release()
				return nil, nil, err
			} else if err != nil {
				s.reportUnreadable(segment, err)
				missing = append(missing, t)
				continue // the file stays in unused, and is removed
			}
		}
		delete(unused, name)
	}

	for _, name := range slices.Sorted(maps.Keys(unused)) {
		_ = s.l.opts.FS.Remove(name) // on failure, the next step tries again
	}
	return missing, v, nil
}

func (s *keyFilters) isOpen(segment tlog.Descriptor) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.open[segment] != nil
}

// openFile opens the filter of one of v's segments. The caller must hold filesMu.
func (s *keyFilters) openFile(segment tlog.Descriptor, v *view) error {
	file, err := s.l.opts.FS.Open(s.l.dir.filterFile(segment.ID()))
	if err != nil {
		return err
	}
	reader, err := keyfilter.Open(file, segment)
	if err != nil {
		file.Close()
		return err
	}
	s.update(func() {
		s.open[segment] = &KeyFilter{owner: s, segment: segment, file: file, reader: reader, state: v.records}
	})
	return nil
}

// closeFilters closes the selected filters, and deletes the files of those that were dropped before.
// A proof that still reads one gets an error. The caller must hold filesMu.
func (s *keyFilters) closeFilters(selects func(*KeyFilter) bool) {
	var closing []*KeyFilter
	s.update(func() {
		for segment, f := range s.open {
			if selects(f) {
				closing = append(closing, f)
				delete(s.open, segment)
			}
		}
	})
	for _, f := range closing {
		if f.isDropped.Swap(true) {
			_ = s.l.opts.FS.Remove(s.l.dir.filterFile(f.segment.ID())) // on failure, it is dropped again
		}
		f.file.Close()
	}
}

// close closes the files. run must have returned.
func (s *keyFilters) close() {
	s.filesMu.Lock()
	defer s.filesMu.Unlock()
	s.isClosed = true
	s.index.close()
	s.closeFilters(func(*KeyFilter) bool { return true })
}

// buildBeforeEviction builds and verifies t's filter while that needs no read from the object store.
// A failure does not prevent the eviction.
func (s *keyFilters) buildBeforeEviction(ctx context.Context, t *table) {
	if !s.l.opts.buildsFilters() || !t.needsFilter() {
		return
	}
	held, err := s.l.acquireCopy(s.l.segments.copyOfTable(t))
	if err != nil {
		return
	}
	defer held.release()
	scan := s.scanOf(ctx, held, unpaced)
	s.buildUnlessOpen(held, scan)
	if !s.keepListBeforeEviction(ctx, held) {
		s.verifyFilter(held, scan)
	}
	s.buildUnlessOpen(held, scan) // if the filter was wrong
}

func (s *keyFilters) buildUnlessOpen(t *table, scan keyfilter.Scan) {
	s.closeDropped()
	if !s.isOpen(descriptorOf(t.Info())) && s.spareBytes() >= keyfilter.FileBytes(t.Info().Entries) {
		_ = s.build(t, scan) // step retries and reports
	}
}

// A filterPace returns the pause after a part of a scan that took the given time.
type filterPace func(took time.Duration) time.Duration

func unpaced(time.Duration) time.Duration { return 0 }

func (s *keyFilters) paceOf(t *table) filterPace {
	info := t.Info()
	coldTime := time.Duration(info.Bytes/info.Entries) * filterScanEntries * time.Second / coldFilterRate
	return func(took time.Duration) time.Duration {
		switch {
		case t.isCold():
			return coldTime - took
		case s.isWanted.Load():
			return 0
		}
		return min(filterIdleFactor*took, maxFilterPause)
	}
}

// createTemporary creates a file that is to be renamed to name, and returns its own name.
func (s *keyFilters) createTemporary(name string) (_ vfs.File, temporary string, _ error) {
	fsys := s.l.opts.FS
	temporary = fmt.Sprintf("%s.%d%s", name, s.temporaries.Add(1), temporarySuffix)
	if err := fsys.MkdirAll(s.l.dir.filterDir()); err != nil {
		return nil, "", err
	}
	file, err := fsys.Create(temporary)
	if err != nil {
		_ = fsys.Remove(temporary) // The failed call may have created it.
	}
	return file, temporary, err
}

// build writes and opens the filter of t, to which the caller holds a reference.
func (s *keyFilters) build(t *table, scan keyfilter.Scan) error {
	fsys, segment := s.l.opts.FS, descriptorOf(t.Info())
	name := s.l.dir.filterFile(segment.ID())
	file, temporary, err := s.createTemporary(name)
	if err != nil {
		return err
	}
	defer fsys.Remove(temporary)
	err = keyfilter.Write(&vfs.Appender{File: file}, segment, scan)
	if err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	s.filesMu.Lock()
	defer s.filesMu.Unlock()
	if s.isClosed || s.isOpen(segment) {
		return nil
	}
	if err := fsys.Rename(temporary, name); err != nil {
		return err
	}
	s.l.metrics.filtersBuilt.Inc()
	return s.openFile(segment, s.l.peekView())
}

// scanOf returns a scan that reads the keys from the segment.
func (s *keyFilters) scanOf(ctx context.Context, t *table, pace filterPace) keyfilter.Scan {
	return func(add func(stateproof.KeyDigest)) error { return s.scanKeys(ctx, t, pace, add) }
}

// scanKeys calls add once for each key of t. It gives up once t is replaced, to release its file.
func (s *keyFilters) scanKeys(ctx context.Context, t *table, pace filterPace, add func(stateproof.KeyDigest)) error {
	it := t.ByOrdinal(sstable.ScanOptions{KeysOnly: true, NoFill: true, Reuse: true, Background: true})
	began := s.l.opts.Now()
	var lastKey []byte
	var keys uint64
	for n := 1; it.Next(); n++ {
		if e := it.Entry(); e.Op != tlog.OpSegment && !bytes.Equal(e.Key, lastKey) {
			add(stateproof.DigestOf(e.Key))
			lastKey = append(lastKey[:0], e.Key...)
			keys++
		}
		if n%filterScanEntries != 0 {
			continue
		}
		runtime.Gosched()
		if err := errors.Join(ctx.Err(), s.l.pause(pace(s.l.opts.Now().Sub(began)))); err != nil {
			return err
		}
		if !s.l.isCurrent(t) {
			return ErrNoSegment
		}
		began = s.l.opts.Now()
	}
	if err := it.Err(); err != nil {
		return t.wrapError(err)
	}
	// A filter that lacks a key would prove that the key is absent.
	if keys != t.Keys() {
		return fmt.Errorf("a scan found %d of the segment's %d keys", keys, t.Keys())
	}
	return nil
}
