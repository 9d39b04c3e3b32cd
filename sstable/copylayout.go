package sstable

const (
	// A reader loads a whole bucket, so a bucket should not be much larger than one page of a
	// paginated read. The target size is between the first two of these constants. A bucket omits
	// the entries that would make it exceed the third.
	smallBucketBytes = 512 << 10
	largeBucketBytes = 1 << 20
	maxBucketBytes   = 4 << 20
	// The pass buffers one chunk for each bucket, so the memory for chunks limits the window.
	minChunkBytes = 4 << 10
	maxChunkBytes = 64 << 10
	// maxWindowBytes keeps the offsets in a scratch file within 32 bits.
	maxWindowBytes = 4<<30 - 1
)

// A copyLayout is the window (the range of seqs) of a copy, and its division into buckets.
type copyLayout struct {
	first, end uint64 // the window of seqs
	bucketSeqs uint64
	maxBytes   uint64 // limit for the records
	chunkBytes uint64 // 0 for a copy in memory
}

// planCopy returns the layout of a copy of s that covers seq, within the given bytes of memory and
// disk space. The window is the whole segment if that fits, and otherwise starts at seq.
func planCopy(s *subset, seq, memory, disk uint64) copyLayout {
	entryBytes := s.estimateRecordBytes()
	bucketBytes := min(max(memory/16, smallBucketBytes), largeBucketBytes)
	// A subset may be concentrated in a few seqs, so the buckets are sized for all entries.
	l := copyLayout{first: s.t.props.FirstSeq, end: s.t.props.LastSeq + 1, bucketSeqs: max(1, bucketBytes/entryBytes)}

	isSmall := s.entries*entryBytes <= memory/2
	isInMemory := isSmall || disk <= memory
	space := memory
	if !isInMemory {
		space = min(disk, maxWindowBytes, max(1, memory/minChunkBytes)*bucketBytes)
	}
	if limit := max(1, space/bucketBytes); !isSmall && l.bucketCount() > limit {
		l.first = seq
		windows := ceilDiv(l.bucketCount(), limit) // of equal size, so that the last one repays its pass
		l.end = min(l.end, seq+ceilDiv(l.bucketCount(), windows)*l.bucketSeqs)
	}
	l.maxBytes = min(space, min(s.entries, l.end-l.first)*entryBytes*5/4)
	if !isInMemory {
		l.chunkBytes = min(max(memory/l.bucketCount()/minChunkBytes, 1)*minChunkBytes, maxChunkBytes)
	}
	return l
}

// estimateRecordBytes estimates the average size of a record in a copy of s, from one block.
func (s *subset) estimateRecordBytes() uint64 {
	blockBytes, sharedBytes := DefaultBlockBytes, 0
	at, err := s.t.blockOfOrdinal((s.ranges[0].first+s.ranges[0].end)/2, true)
	var b *dataBlock
	if err == nil {
		b, err = s.t.getBlock(at, true)
	}
	if err == nil { // otherwise the pass reports the error
		prefix, _ := b.key(0)
		k := b.kindAt(0)
		blockBytes, sharedBytes = max(blockBytes, len(b.data)), len(prefix)+len(k.contentType)+len(k.principal)
	}
	return s.blocks*uint64(blockBytes)/s.entries + uint64(sharedBytes) + copyRecordHeader
}

func ceilDiv(a, b uint64) uint64 { return (a + b - 1) / b }

func (l *copyLayout) covers(seq uint64) bool { return seq-l.first < l.end-l.first }

func (l *copyLayout) bucketCount() uint64 { return ceilDiv(l.end-l.first, l.bucketSeqs) }

// usage returns the memory and disk space that an admitted copy may occupy.
func (c *seqCopy) usage() (memory, disk uint64) {
	switch {
	case c.chunkBytes == 0:
		return c.maxBytes, 0
	case c.isReady.Load():
		return 0, c.maxBytes
	}
	return c.bucketCount() * c.chunkBytes, c.maxBytes
}
