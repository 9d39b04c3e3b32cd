package sstable

import (
	"errors"
	"hash/crc32"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// A seqCopy holds the entries of a subset that fall in a window of seqs, grouped into buckets of
// consecutive seqs. One pass over the subset's blocks builds it. A copy may omit any entry, which
// is then read from the segment. Omitting entries keeps the copy within its limits, whatever the
// sizes of the entries.
type seqCopy struct {
	subset
	copyLayout

	// guarded by Transposer.mu
	debt       uint64 // what readers have paid for the lack of the copy; see localMissCost
	jumps      uint64 // those that readers have counted; see jumpBatch
	isAdmitted bool   // its space is reserved, and the pass may run
	usedAt     time.Time
	heads      map[uint64]bool // first seqs of the buckets that readers have entered and not left

	isReady   atomic.Bool // the pass is complete; buckets and file are immutable
	isDropped atomic.Bool

	passMu  sync.Mutex // held during a step of the pass
	pass    *copyPass
	buckets []copyBucket
	file    ScratchFile // nil for a copy in memory; set with both locks held
}

// isOf reports whether c is a copy of s.
func (c *seqCopy) isOf(s *subset) bool { return c.t == s.t && slices.Equal(c.ranges, s.ranges) }

// enterBucket records that a reader has reached the bucket that starts at seq first.
func (c *seqCopy) enterBucket(first uint64) {
	if c.heads == nil {
		c.heads = make(map[uint64]bool)
	}
	delete(c.heads, first-c.bucketSeqs)
	if first+c.bucketSeqs < c.end {
		c.heads[first] = true
	}
}

// isFinished reports whether all readers of c have reached its last bucket.
func (c *seqCopy) isFinished() bool { return c.heads != nil && len(c.heads) == 0 }

// A copyBucket is a sequence of records in segment order: its chunks in the file, then its tail.
type copyBucket struct {
	chunks []uint32 // file offsets; each chunk but the last has chunkBytes
	filed  uint32   // bytes in the chunks
	sum    uint32   // CRC-32C of the chunks
	tail   []byte
}

// A copyPass is the position of the pass that builds a copy.
type copyPass struct {
	left    []ordinalRange
	ahead   readAhead
	block   dataBlock
	tile    []byte // a leaf tile, read past the cache
	tileEnd uint64 // the ordinal after the tile
	record  []byte
	bytes   uint64 // of the records so far
	out     []byte // chunks that are not yet written
	outAt   uint32 // file offset of out
}

// copyWriteBytes is the size of a write to a scratch file.
const copyWriteBytes = 256 << 10

// advance continues the pass for up to the given number of blocks, and reports whether the copy is
// complete. The caller must hold passMu.
func (c *seqCopy) advance(blocks uint64) (done bool, err error) {
	if c.pass == nil {
		c.pass = &copyPass{left: slices.Clone(c.ranges), ahead: readAhead{keysOnly: true}}
		c.buckets = make([]copyBucket, c.bucketCount())
	}
	p := c.pass
	for ; blocks > 0 && len(p.left) > 0; blocks-- {
		at, part, err := c.t.cutBlock(&p.left[0])
		if err != nil {
			return false, err
		}
		if err := c.copyBlock(at, part); err != nil {
			return false, err
		}
		if p.left[0].first == p.left[0].end {
			p.left = p.left[1:]
		}
	}
	if len(p.left) > 0 {
		return false, nil
	}
	err = c.flushTails()
	c.pass = nil
	return err == nil, err
}

// copyBlock distributes the entries at the given ordinals of one block.
func (c *seqCopy) copyBlock(at blockRef, part ordinalRange) (err error) {
	t, p := c.t, c.pass
	p.ahead.beforeRead(t, at)
	b := t.cachedBlock(at)
	if b == nil {
		if b, err = t.readBlockInto(at, &p.block); err != nil {
			return err
		}
	}
	for first, ordinal := at.firstOrdinal(), part.first; ordinal < part.end; ordinal++ {
		i := int(ordinal - first)
		seq := b.seq(i)
		if !c.covers(seq) {
			continue
		}
		leaf, err := c.leafOf(b, i, ordinal)
		if err != nil {
			return err
		}
		p.record = appendCopyRecord(p.record[:0], (seq-c.first)%c.bucketSeqs, b, i, &leaf)
		if err := c.addRecord(&c.buckets[(seq-c.first)/c.bucketSeqs], p.record); err != nil {
			return err
		}
	}
	return nil
}

// leafOf returns the leaf hash of entry i of b. It computes the hash for a remote segment, whose
// tiles may each cost a request.
func (c *seqCopy) leafOf(b *dataBlock, i int, ordinal uint64) (leaf merkle.Hash, err error) {
	t, p := c.t, c.pass
	if t.prefetcher != nil && !t.isAbridged {
		return b.computeLeaf(i), nil
	}
	if ordinal >= p.tileEnd {
		if p.tile, err = t.readTile(t.leaves, ordinal/merkle.TileWidth, p.tile); err != nil {
			return leaf, err
		}
		p.tileEnd = ordinal - ordinal%merkle.TileWidth + merkle.TileWidth
	}
	return merkle.Hash(p.tile[ordinal%merkle.TileWidth*merkle.HashSize:]), nil
}

// addRecord appends a record to b, unless the bucket or the copy is full.
func (c *seqCopy) addRecord(b *copyBucket, record []byte) error {
	size := uint64(len(record))
	if uint64(b.filed)+uint64(len(b.tail))+size > maxBucketBytes || c.pass.bytes+size > c.maxBytes {
		return nil
	}
	c.pass.bytes += size
	if c.file == nil {
		b.tail = append(b.tail, record...)
		return nil
	}
	if b.tail == nil {
		b.tail = make([]byte, 0, c.chunkBytes)
	}
	for {
		n := min(len(record), cap(b.tail)-len(b.tail))
		b.tail, record = append(b.tail, record[:n]...), record[n:]
		if len(record) == 0 {
			return nil
		}
		if err := c.fileTail(b); err != nil {
			return err
		}
	}
}

// fileTail turns the tail of b into a chunk.
func (c *seqCopy) fileTail(b *copyBucket) error {
	p := c.pass
	b.chunks = append(b.chunks, p.outAt+uint32(len(p.out)))
	b.filed += uint32(len(b.tail))
	b.sum = crc32.Update(b.sum, castagnoli, b.tail)
	p.out, b.tail = append(p.out, b.tail...), b.tail[:0]
	if len(p.out) < copyWriteBytes {
		return nil
	}
	return c.writeChunks()
}

func (c *seqCopy) writeChunks() error {
	p := c.pass
	_, err := c.file.WriteAt(p.out, int64(p.outAt))
	p.out, p.outAt = p.out[:0], p.outAt+uint32(len(p.out))
	return err
}

// flushTails writes the rest of each bucket to the file, if there is one, and frees the buffers.
func (c *seqCopy) flushTails() error {
	if c.file == nil {
		return nil
	}
	for i := range c.buckets {
		if b := &c.buckets[i]; len(b.tail) > 0 {
			if err := c.fileTail(b); err != nil {
				return err
			}
			b.tail = nil
		}
	}
	return c.writeChunks()
}

// loadBucket reads and verifies the bucket that covers seq. The copy must be ready.
func (c *seqCopy) loadBucket(seq uint64) (*loadedBucket, error) {
	n := (seq - c.first) / c.bucketSeqs
	b := &c.buckets[n]
	records := b.tail
	if c.file != nil {
		records = make([]byte, b.filed)
		rest := records
		for _, offset := range b.chunks {
			chunk := rest[:min(uint64(len(rest)), c.chunkBytes)]
			if got, err := c.file.ReadAt(chunk, int64(offset)); got < len(chunk) {
				return nil, err
			}
			rest = rest[len(chunk):]
		}
		if crc32.Checksum(records, castagnoli) != b.sum {
			return nil, errors.New("a bucket in the scratch file has the wrong checksum")
		}
	}
	return indexBucket(c, c.first+n*c.bucketSeqs, records), nil
}
