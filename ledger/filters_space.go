package ledger

import (
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/internal/storage/keyfilter"
	"github.com/scribe-ledger/scribe/internal/storage/keyindex"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A digest list is half as large again as its part of the key index, and is deleted only once that part
// is written. Lists that filled the disk would block both the writes and the update that frees them.
// The local lists, together with that update, therefore get only half of the space that writes can spare.
// A single list may take more, but only for an update that follows immediately.

// shardSlackBytes covers what a shard needs beyond its items: the rest of a disk block, and its share of
// keys that are not spread evenly.
const shardSlackBytes = 4 << 10

// A listBudget tracks the disk space for the lists of one update of the key index, and for that update.
type listBudget struct {
	pool uint64 // the spare space if no list were stored
	used uint64 // by the update and the lists that were added
	base uint64 // by an update that adds nothing

	segments uint64 // of the ledger
}

func (x *keyIndex) newListBudget(v *view) listBudget {
	b := listBudget{pool: min(x.owner.spareBytes(), math.MaxInt64), segments: uint64(len(v.tables))}
	for _, t := range v.tables {
		if x.hasList[descriptorOf(t.Info())] {
			b.pool += keyindex.ListBytes(t.Keys())
		}
	}
	var largest uint64
	for i := range x.shards {
		if shard := x.shards[i].Load(); shard != nil {
			largest = max(largest, shard.Items())
		}
	}
	// One shard at a time exists twice.
	b.base = keyindex.ShardBytes(largest, b.segments) + keyindex.Shards*shardSlackBytes
	b.used = b.base
	return b
}

// indexingBytes returns the space for the list of a segment, and for the growth of the index.
func indexingBytes(keys uint64) uint64 {
	return keyindex.ListBytes(keys) + keyindex.Shards*keyindex.ShardBytes(keys/keyindex.Shards+1, 1)
}

// add reports whether a list of this many keys fits beside those that were added, and then counts it.
func (b *listBudget) add(keys uint64) bool {
	if b.used+indexingBytes(keys) > b.pool/2 {
		return false
	}
	b.used += indexingBytes(keys)
	return true
}

// fitsAlone reports whether an update can add a list of this many keys if it takes all the spare space.
func (b *listBudget) fitsAlone(keys uint64) bool { return b.base+indexingBytes(keys) <= b.pool }

// fitBatch returns the inputs that one update has space for. isFull reports that the update must not wait
// for more, because the disk has no space to keep their lists.
func (x *keyIndex) fitBatch(v *view, inputs []indexInput) (batch []indexInput, isFull bool) {
	budget := x.newListBudget(v)
	var left []indexInput // They fit, but not into this batch.
	for _, in := range inputs {
		if budget.add(in.keys) {
			batch = append(batch, in)
		} else if budget.fitsAlone(in.keys) {
			left = append(left, in)
		}
	}
	if len(batch) == 0 && len(left) > 0 {
		return left[:1], true
	}
	lackedSpace := x.lacksSpace
	x.lacksSpace = len(batch) == 0
	if x.lacksSpace && !lackedSpace {
		x.reportFailure("the disk cannot spare the space to update the key index; lookups ask the segments' filters instead",
			"segments", len(inputs), "spare_bytes", budget.pool)
	}
	return batch, len(left) > 0
}

// dropExcessLists deletes the local lists that exceed the budget. It prefers to keep those that the next
// update adds.
func (x *keyIndex) dropExcessLists() {
	if len(x.hasList) == 0 {
		return
	}
	l := x.owner.l
	v := l.peekView()
	var old, young []*table
	for _, t := range v.tables {
		if t.isOld() {
			old = append(old, t)
		} else {
			young = append(young, t)
		}
	}
	budget := x.newListBudget(v)
	for _, t := range slices.Concat(old, young) {
		segment := descriptorOf(t.Info())
		if x.hasList[segment] && !budget.add(t.Keys()) {
			x.dropList(segment)
		}
	}
}

func (x *keyIndex) dropList(segment tlog.Descriptor) {
	l := x.owner.l
	_ = l.opts.FS.Remove(l.dir.listFile(segment.ID())) // on failure, the next step tries again
	delete(x.hasList, segment)
}

// filterFromListBytes returns the space that building t's filter from its list needs.
func (s *keyFilters) filterFromListBytes(t *table) uint64 {
	need := keyfilter.FileBytes(t.Info().Entries)
	if !s.index.hasList[descriptorOf(t.Info())] {
		need += keyindex.ListBytes(t.Keys())
	}
	return need
}

// checkSpare returns an error that matches vfs.ErrReserved unless writes can spare n bytes.
func (s *keyFilters) checkSpare(n uint64, purpose string) error {
	if s.spareBytes() < n {
		return fmt.Errorf("the disk cannot spare %d bytes for %s: %w", n, purpose, vfs.ErrReserved)
	}
	return nil
}

// yieldToWrites returns a function that writes a list of size bytes to out, and fails once the ledger's
// writes have taken the space for the rest.
func (s *keyFilters) yieldToWrites(out io.Writer, size uint64) func([]byte) (int, error) {
	return func(p []byte) (int, error) {
		if err := s.checkSpare(size, "a digest list"); err != nil {
			return 0, err
		}
		size -= uint64(len(p))
		return out.Write(p)
	}
}
