package ledger

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/keyindex"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// minIndexedSegments is the number of old segments from which a ledger has a key index.
	minIndexedSegments = 4
	// maxIndexBatch limits the segments that one update adds, and so the lists that it needs on disk.
	maxIndexBatch = 32

	// An update rewrites the whole index. Unless its batch is full, it must therefore add one part in
	// indexGrowthParts, and keep the average writes below indexAverageRate bytes per second.
	indexGrowthParts = 512
	indexAverageRate = 1 << 20
	// indexWriteRate limits the writes of a running update, in bytes per second.
	indexWriteRate = 64 << 20
)

// An indexInput is a segment that is to be added to the key index.
type indexInput struct {
	segment tlog.Descriptor
	keys    uint64
}

// isOld reports whether t belongs in the key index, because it is evicted or will rarely be compacted.
func (t *table) isOld() bool {
	opts := t.owner.opts
	isFull := opts.CompactFanIn < 0 || t.Info().Bytes >= uint64(opts.CompactMaxBytes)/DefaultFanIn
	return (t.isCold() || isFull) && t.needsFilter()
}

// step works on the update that is due, if any. It obtains at most one list, and makes the update once it
// has all. isWaiting reports that time or free space may make one due.
func (x *keyIndex) step() (worked, isWaiting bool, err error) {
	l := x.owner.l
	if !l.opts.isAtFloor() {
		return false, false, nil
	}
	batch, isWaiting := x.nextBatch()
	if len(batch) == 0 {
		if !isWaiting {
			l.jobs.Forget(keyIndexJob)
		}
		return false, isWaiting, nil
	}
	for i, in := range batch {
		if x.hasList[in.segment] {
			continue
		}
		// The update follows its last list immediately, because the next step would delete a list that
		// exceeds the budget.
		isStored, err := x.prepareList(in.segment)
		if !isStored || i < len(batch)-1 {
			return true, false, err
		}
	}
	err = x.update(batch)
	l.jobs.Record(keyIndexJob, l.opts.Now(), err)
	if err == nil || l.closing.Err() != nil {
		x.retry = filterRetry{}
		x.updatedAt = l.opts.Now()
		return true, false, nil
	}
	x.retry = x.retry.next(l.opts.Now())
	x.reportFailure("cannot update the key index; lookups ask the segments' filters instead", "error", err, "retry_in", x.retry.pause)
	return true, false, err
}

// nextBatch returns the segments of the update that is due, if any. Those with a local list come first.
func (x *keyIndex) nextBatch() (batch []indexInput, isWaiting bool) {
	opts, v := &x.owner.l.opts, x.owner.l.peekView()
	now := opts.Now()
	maps.DeleteFunc(x.listRetries, func(d tlog.Descriptor, _ filterRetry) bool { return !v.hasSegment(d) })

	// Collect the old segments that the index lacks. A shard cannot refer to more than MaxSegments,
	// so any further segments are left to their filters.
	var withoutList []indexInput
	var oldSegments int
	var indexedKeys uint64
	for _, t := range v.tables[:min(len(v.tables), keyindex.MaxSegments)] {
		if !t.isOld() {
			continue
		}
		oldSegments++
		switch in := (indexInput{descriptorOf(t.Info()), t.Keys()}); {
		case x.isCovered(in.segment):
			indexedKeys += in.keys
		case x.hasList[in.segment]:
			batch = append(batch, in)
		case now.Before(x.listRetries[in.segment].at):
			// Obtaining this segment's list has failed. The other segments do not wait for the
			// retry.
			isWaiting = true
		default:
			withoutList = append(withoutList, in)
		}
	}
	batch = append(batch, withoutList...)

	if len(batch) == 0 || !opts.thresholds.IsReached("ledger.minIndexedSegments", oldSegments, minIndexedSegments) {
		return nil, isWaiting
	}
	if now.Before(x.retry.at) {
		// The last update failed, and the pause after it has not ended.
		return nil, true
	}

	// The batch is limited to what the disk has space for. If nothing fits, it waits for space.
	batch, isFull := x.fitBatch(v, batch)
	if len(batch) == 0 {
		return nil, true
	}

	// A batch at the limit of its count or of the disk space cannot grow by waiting, so it is due
	// immediately.
	if opts.thresholds.IsReached("ledger.maxIndexBatch", len(batch), maxIndexBatch) {
		return batch[:opts.thresholds.Value("ledger.maxIndexBatch", maxIndexBatch)], false
	}
	if isFull {
		return batch, false
	}

	// An update rewrites the whole index, so a smaller batch must be worth that. See
	// indexGrowthParts.
	var newKeys uint64
	for _, in := range batch {
		newKeys += in.keys
	}
	if newKeys < indexedKeys/indexGrowthParts {
		return nil, isWaiting
	}
	// The pause between updates grows with the index, to limit the average rate of its writes.
	interval := time.Duration(1+indexedKeys*keyindex.ItemBytes/indexAverageRate) * time.Second
	if !opts.Manual && now.Before(x.updatedAt.Add(interval)) {
		return nil, true
	}
	return batch, false
}

// prepareList stores the list of a segment. After a failure, updates omit the segment for a while.
func (x *keyIndex) prepareList(segment tlog.Descriptor) (isStored bool, _ error) {
	l := x.owner.l
	t, err := l.acquireSegment(segment)
	if err != nil {
		return false, err
	}
	defer t.release()
	list, err := x.owner.obtainList(l.closing, t, x.owner.paceOf(t), false)
	if err == nil {
		l.jobs.RecordItem(indexListJob, segment.ID(), l.opts.Now(), nil)
		err := list.file.Close()
		return err == nil, err
	}
	if l.closing.Err() != nil || !l.isCurrent(t) {
		return false, nil
	}
	retry := x.listRetries[segment].next(l.opts.Now())
	x.listRetries[segment] = retry
	if errors.Is(err, errListMissing) {
		return false, nil // The leader scans the segment for all members.
	}
	l.jobs.RecordItem(indexListJob, segment.ID(), l.opts.Now(), err)
	x.reportFailure("cannot get the digest list of a segment; lookups ask its filter instead",
		"segment", segment.ID(), "error", err, "retry_in", retry.pause)
	return false, err
}

// update adds segments to the shards that lack them, and removes the segments that no longer exist.
func (x *keyIndex) update(batch []indexInput) error {
	l := x.owner.l
	v := l.peekView() // Without a reference, a long update keeps no obsolete segment on disk.
	batch = slices.DeleteFunc(batch, func(in indexInput) bool { return !v.hasSegment(in.segment) })
	var lists []*keyindex.List
	var keys uint64
	for _, in := range batch {
		name := l.dir.listFile(in.segment.ID())
		list, err := x.owner.openList(name, in.segment, in.keys)
		if err != nil {
			if !vfs.IsShortage(err) {
				_ = l.opts.FS.Remove(name) // The next attempt gets a new one.
			}
			return err
		}
		defer list.file.Close()
		lists = append(lists, list.List)
		keys += in.keys
	}
	for number := range x.shards {
		old := x.shards[number].Load()
		lacksSegment := slices.ContainsFunc(batch, func(in indexInput) bool { return !old.covers(in.segment) })
		if !lacksSegment {
			continue
		}
		u := keyindex.Update{Number: number, Keep: v.hasSegment, Add: lists}
		items := keys / keyindex.Shards
		if old != nil {
			u.Old = old.Shard
			items += old.Items()
		}
		// Writes may have taken the space since nextBatch measured it.
		if size := keyindex.ShardBytes(items, uint64(len(v.tables))); x.owner.spareBytes() < size {
			return fmt.Errorf("the disk cannot spare %d bytes", size)
		}
		if err := x.writeShard(u); err != nil {
			return err
		}
	}
	return nil
}

// writeShard replaces a shard. The folder is not synced, because the previous file stays valid.
func (x *keyIndex) writeShard(u keyindex.Update) error {
	l := x.owner.l
	name := l.dir.shardFile(u.Number)
	file, temporary, err := x.owner.createTemporary(name)
	if err != nil {
		return err
	}
	defer l.opts.FS.Remove(temporary)
	paced := &pacedFile{l: l, file: file}
	if err := keyindex.WriteShard(paced, paced, u); err != nil {
		file.Close()
		return err
	}
	if err := errors.Join(file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := l.opts.FS.Rename(temporary, name); err != nil {
		return err
	}
	return x.openShard(u.Number)
}

// A pacedFile appends at indexWriteRate, and fails once the ledger closes.
type pacedFile struct {
	l    *Ledger
	file vfs.File
	size int64
}

func (f *pacedFile) Write(p []byte) (int, error) {
	n, err := f.file.WriteAt(p, f.size)
	if err != nil {
		return n, err
	}
	// One large sync at the end would delay the log's.
	if err := f.file.StartSync(f.size, int64(n)); err != nil {
		return n, err
	}
	f.size += int64(n)
	return n, f.l.pause(time.Duration(n) * time.Second / indexWriteRate)
}

func (f *pacedFile) ReadAt(p []byte, off int64) (int, error) {
	if err := f.l.closing.Err(); err != nil {
		return 0, err
	}
	return f.file.ReadAt(p, off)
}
