package ledger

import (
	"fmt"
	"path"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/keyindex"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A keyIndex holds the files of the key index, which rules out all old segments for a key with one
// read (see package keyindex). Like the filters, it is not state. A shard counts only for the segments
// of a view that it names with their roots, so a compaction, a snapshot or a restore need not change it.
//
// Lookups read the atomic fields. Only keyFilters.step changes the shards.
type keyIndex struct {
	owner      *keyFilters
	shards     [keyindex.Shards]atomic.Pointer[indexShard]
	wasOpened  atomic.Bool // lookups in a ledger that has never had a shard compute no digest
	isDisputed atomic.Bool // a list may have been as wrong as a disputed filter, so no shard is used

	// Owned by keyFilters.step.
	hasList     map[tlog.Descriptor]bool // as of the last syncFiles
	listRetries map[tlog.Descriptor]filterRetry
	retry       filterRetry // after a failed update
	updatedAt   time.Time
	lacksSpace  bool // for any update; it has been reported
}

// An indexShard is an open file of the key index.
type indexShard struct {
	*keyindex.Shard
	file vfs.File
}

func (d *directory) shardFile(number int) string {
	return path.Join(d.filterDir(), fmt.Sprintf("%x.keys", number))
}

// A coverage relates a shard to the segments of one view. Its values are positions in view.tables, or -1.
type coverage struct {
	shard     *indexShard
	tables    []int32 // for each segment of the shard
	uncovered []int32 // for each table, the newest one at or before it that the shard does not cover
}

// coverageOf returns the coverage of v by a shard, or nil if that shard cannot be used.
func (x *keyIndex) coverageOf(v *view, number int) *coverage {
	shard := x.shards[number].Load()
	if shard == nil || shard.HasFailed() || x.isDisputed.Load() {
		return nil
	}
	if c := v.coverage[number].Load(); c != nil && c.shard == shard {
		return c
	}
	c := &coverage{shard: shard, tables: slices.Repeat([]int32{-1}, len(shard.Segments())), uncovered: make([]int32, len(v.tables))}
	uncovered := int32(-1)
	for i, t := range v.tables {
		if position, isCovered := shard.Position(descriptorOf(t.Info())); isCovered {
			c.tables[position] = int32(i)
		} else {
			uncovered = int32(i)
		}
		c.uncovered[i] = uncovered
	}
	v.coverage[number].Store(c)
	return c
}

// covers reports whether the shard, which may be nil, covers a segment.
func (s *indexShard) covers(segment tlog.Descriptor) bool {
	if s == nil {
		return false
	}
	_, isCovered := s.Position(segment)
	return isCovered
}

// isCovered reports whether every shard covers a segment.
func (x *keyIndex) isCovered(segment tlog.Descriptor) bool {
	for i := range x.shards {
		if !x.shards[i].Load().covers(segment) {
			return false
		}
	}
	return true
}

// IndexedSegments returns the number of segments that the key index covers.
func (l *Ledger) IndexedSegments() (n int) {
	for _, t := range l.peekView().tables {
		if l.filters.index.isCovered(descriptorOf(t.Info())) {
			n++
		}
	}
	return n
}

// syncFiles opens and closes shards to match v. It removes the shards and lists that are still needed
// from unused, which has the files of the folder.
func (x *keyIndex) syncFiles(v *view, unused map[string]bool) error {
	dir := x.owner.l.dir
	isDisputed := x.isDisputed.Load()
	for number := range x.shards {
		name := dir.shardFile(number)
		if unused[name] && x.shards[number].Load() == nil {
			if err := x.openShard(number); vfs.IsShortage(err) {
				return err
			} else if err != nil {
				x.reportFailure("cannot open a file of the key index; rebuilding it", "file", name, "error", err)
			}
		}
		switch shard := x.shards[number].Load(); {
		case shard == nil:
		case shard.HasFailed() || !unused[name]:
			x.reportFailure("a file of the key index is missing, corrupt or unreadable; rebuilding it", "file", name)
			x.setShard(number, nil)
			x.updatedAt = time.Time{}
		case isDisputed || !slices.ContainsFunc(shard.Segments(), v.hasSegment):
			x.setShard(number, nil)
		default:
			delete(unused, name)
		}
	}
	clear(x.hasList)
	if isDisputed {
		x.isDisputed.Store(false)
		return nil // The lists are deleted too.
	}
	for _, t := range v.tables {
		segment, name := descriptorOf(t.Info()), dir.listFile(t.Info().ID)
		if unused[name] && !x.isCovered(segment) {
			x.hasList[segment] = true
			delete(unused, name)
		}
	}
	return nil
}

func (x *keyIndex) openShard(number int) error {
	l := x.owner.l
	file, err := l.opts.FS.Open(l.dir.shardFile(number))
	if err != nil {
		return err
	}
	size, err := file.Size()
	if err != nil {
		file.Close()
		return err
	}
	shard, err := keyindex.OpenShard(file, uint64(size), number)
	if err != nil {
		file.Close()
		return err
	}
	x.setShard(number, &indexShard{shard, file})
	x.wasOpened.Store(true)
	return nil
}

// setShard replaces or removes a shard. A lookup that still reads the old file gets an error, and asks
// the filters instead.
func (x *keyIndex) setShard(number int, shard *indexShard) {
	if old := x.shards[number].Swap(shard); old != nil {
		old.file.Close()
	}
}

func (x *keyIndex) close() {
	for number := range x.shards {
		x.setShard(number, nil)
	}
}

func (x *keyIndex) reportFailure(message string, attributes ...any) {
	x.owner.l.metrics.keyIndexFailures.Inc()
	x.owner.l.opts.Logger.Warn(message, attributes...)
}
