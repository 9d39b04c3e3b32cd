package sstable

import "github.com/scribe-ledger/scribe/internal/base/quota"

// A copy is built by a ski-rental rule: only once its absence has cost enough. Building a copy
// takes one pass over the segment's blocks. Readers pay for each block that they miss in the cache,
// minus the cost of reading the same entries from a copy. Once they have paid a fraction of the
// price of a pass, each further miss advances the pass by a few blocks. A short read therefore
// never starts a pass, and no reader waits for a whole pass. A segment whose key order matches its
// seq order is not copied. The unit of cost is one entry read from a copy.
const (
	localMissCost  = 4                  // reading one block of a file
	remoteMissCost = 32 * localMissCost // a request to the object store
	rentDivisor    = 8                  // the pass starts when 1/rentDivisor of its price is paid
	stepBlocks     = 16                 // blocks that the pass advances for each localMissCost
	maxStepBlocks  = 2048
	minCopyBlocks  = 32 // a smaller subset is never copied
)

// A block that is cached is not free either. Finding it, and the entry in it, misses the CPU's caches if the
// segment is large, and costs several times as much as an entry of a copy. Readers therefore also count their
// jumps, which are their moves to a block that they have not just read. The pass costs about as much for each
// entry as a jump saves, so it starts only after a share of the entries was read that way.
const (
	jumpBatch    = 256 // entries whose jumps a reader reports together
	freeJumps    = 4   // one jump in this many entries does not count, because ascending keys have some too
	jumpDivisor  = 32  // the pass starts when the counted jumps reach 1/jumpDivisor of the entries
	jumpBlocks   = 4   // blocks that the pass advances for each counted jump
	minJumpWidth = 16  // with fewer entries per block, copying an entry costs more than a jump
)

// A jumpCounter counts the jumps of an iterator.
type jumpCounter struct {
	recent         [64]uint32 // 1 + the first ordinal of recently read blocks, by a hash
	entries, jumps uint64
}

// count counts an entry of the block that starts at an ordinal.
func (c *jumpCounter) count(firstOrdinal uint64) {
	c.entries++
	name := uint32(firstOrdinal) + 1
	slot := &c.recent[name*0x9e3779b1>>26] // Fibonacci hashing, because blocks can have equal sizes
	if *slot != name {
		*slot = name
		c.jumps++
	}
}

// missCost returns the cost of reading one block out of order.
func (t *Table) missCost() uint64 {
	if t.prefetcher != nil {
		return remoteMissCost
	}
	return localMissCost
}

// A copyReader is one reader's access to the copies of a subset. The zero value finds nothing.
type copyReader struct {
	subset
	copies *Transposer
	gate   quota.Gate // of the reader's table; may be nil
	begun  bool
	copy   *seqCopy // may be nil, or not cover the reader's position
	bucket *loadedBucket
	direct uint64 // entries not found since the last charge
}

func newCopyReader(copies *Transposer, s subset) copyReader {
	if s.blocks < minCopyBlocks || (s.t.prefetcher == nil && s.fitsInCache()) {
		return copyReader{}
	}
	if s.entries > s.t.props.Entries/2 {
		s = s.t.selectAll() // share the copy of the unfiltered readers
	}

	// A copy outlives its first reader, whose departure must not fail the pass for the others.
	gate := s.t.gate
	s.t = s.t.shared()
	return copyReader{subset: s, copies: copies, gate: gate}
}

// find returns the record of seq, or nil if the entry must be read from the segment. Unless mayLoad
// is set, it uses only a bucket that is already in memory.
func (r *copyReader) find(seq uint64, mayLoad bool) copyRecord {
	if r.copies == nil {
		return nil
	}
	if !r.bucket.covers(seq) {
		r.bucket = nil
		if !r.begun || (r.copy != nil && !r.copy.covers(seq)) {
			r.begun, r.copy = true, r.copies.findCopy(&r.subset, seq)
		}
		if r.copy != nil && r.copy.isReady.Load() {
			r.bucket = r.copies.getBucket(r.copy, seq, mayLoad)
		}
	}
	if r.bucket == nil {
		r.direct++
		return nil
	}
	return r.bucket.find(seq)
}

// charge records that reading the entries at or near seq from the segment had the given cost. It
// may advance the pass of the copy that covers seq.
func (r *copyReader) charge(seq, cost uint64) {
	if r.copies == nil || cost == 0 || r.bucket != nil {
		return
	}
	r.track(seq)
	if r.copies.addDebt(r.copy, cost, r.direct) {
		r.advancePass(min(cost/localMissCost*stepBlocks, maxStepBlocks))
	}
	r.direct = 0
}

// chargeJumps records the jumps with which some entries at or near seq were read from the segment. It may
// advance the pass of the copy that covers seq.
func (r *copyReader) chargeJumps(seq, jumps, entries uint64) {
	jumps -= min(jumps, entries/freeJumps)
	if r.copies == nil || jumps == 0 || r.bucket != nil || r.entries < r.blocks*minJumpWidth {
		return
	}
	r.track(seq)
	if r.copies.addJumps(r.copy, jumps) {
		r.advancePass(min(jumps*jumpBlocks, maxStepBlocks))
	}
}

// track makes r.copy the copy that covers seq.
func (r *copyReader) track(seq uint64) {
	if r.copy == nil || !r.copy.covers(seq) || r.copy.isDropped.Load() {
		r.copy = r.copies.trackCopy(&r.subset, seq)
	}
}

// advancePass advances the pass of the reader's copy. For a client, it passes the gate before each step,
// while it holds no lock. The reader's own next read reports a failure of the gate.
func (r *copyReader) advancePass(blocks uint64) {
	if r.gate == nil {
		r.copies.advancePass(r.copy, blocks)
		return
	}
	for ; blocks > 0 && !r.copy.isReady.Load() && !r.copy.isDropped.Load(); blocks-- {
		if r.gate.Admit() != nil {
			return
		}
		r.copies.advancePass(r.copy, 1)
	}
}
