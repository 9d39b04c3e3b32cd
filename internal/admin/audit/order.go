package audit

import (
	"encoding/binary"
	"io"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
)

// Scratch is an initially empty temporary file. It is used by one goroutine.
type Scratch interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
}

const (
	bucketEntries = 1 << 16
	spillBytes    = 2 + merkle.HashSize + 8 // index within the bucket, leaf hash, time
	// spillMemory is the total size of the buckets' write buffers. Each buffer is clamped to
	// between 4 and 64 KiB.
	spillMemory = 16 << 20
)

// seqSorter reorders a segment's leaves from key order to seq order, and then serves as a leafRun.
// It distributes the leaves into buckets of consecutive seqs and sorts each bucket when it is read,
// so no step touches much memory. The buckets of a large segment are spilled to a scratch file.
type seqSorter struct {
	newScratch func() (Scratch, error)
	memory     uint64    // maximum entries in memory
	times      timeCheck // receives the entries' times as their buckets are read

	micros         []int64 // times of the last bucket returned
	first, count   uint64
	next           uint64        // next bucket to return
	leaves         []merkle.Hash // the last bucket returned
	former         []merkle.Hash // the bucket returned before that
	read           []byte        // read buffer for one bucket
	waiting        [][]byte      // buffered entries of each bucket
	buffers        [][]byte      // reusable backing store for waiting
	file           Scratch       // nil if all entries are in memory
	filled         []uint32      // number of spilled entries per bucket
	spillThreshold int           // buffer size at which a bucket is spilled
}

// startSegment resets the sorter for a new segment.
func (o *seqSorter) startSegment(first, count uint64) error {
	if err := o.close(); err != nil {
		return err
	}
	o.first, o.count, o.next = first, count, 0
	buckets := int((count + bucketEntries - 1) / bucketEntries)
	for len(o.buffers) < buckets {
		o.buffers = append(o.buffers, nil)
	}
	o.waiting = o.buffers[:buckets]
	for i := range o.waiting {
		o.waiting[i] = o.waiting[i][:0]
	}
	if count <= o.memory {
		o.spillThreshold = bucketEntries * spillBytes
		return nil
	}
	o.spillThreshold = min(max(spillMemory/buckets, 4<<10), 64<<10)
	o.filled = make([]uint32, buckets)
	o.buffers = nil // release the in-memory buffers while using a file
	o.waiting = make([][]byte, buckets)
	var err error
	o.file, err = o.newScratch()
	return err
}

func (o *seqSorter) close() error {
	if o.file == nil {
		return nil
	}
	err := o.file.Close()
	o.file, o.filled = nil, nil
	return err
}

// addLeaf is addEntry for an entry that is read again, whose time has already been checked.
func (o *seqSorter) addLeaf(seq uint64, leaf *merkle.Hash) error { return o.addEntry(seq, leaf, 0) }

// addEntry adds the leaf and time of entry seq. A duplicate or out-of-range seq is reported as
// corruption; any other error comes from the scratch file.
func (o *seqSorter) addEntry(seq uint64, leaf *merkle.Hash, micros int64) error {
	at := seq - o.first
	if at >= o.count {
		return corruptionf("", "entry %d is not among the %d entries starting at %d", seq, o.count, o.first)
	}
	b := at / bucketEntries
	if o.waiting[b] == nil {
		o.waiting[b] = make([]byte, 0, o.spillThreshold+spillBytes)
	}
	w := append(append(o.waiting[b], byte(at>>8), byte(at)), leaf[:]...)
	w = binary.BigEndian.AppendUint64(w, uint64(micros))
	o.waiting[b] = w
	if len(w) > bucketEntries*spillBytes {
		return o.duplicateError(b)
	}
	if o.file == nil || len(w) < o.spillThreshold {
		return nil
	}
	return o.spillBucket(b)
}

func (o *seqSorter) duplicateError(bucket uint64) error {
	return corruptionf("", "duplicate entry at or after %d", o.first+bucket*bucketEntries)
}

func (o *seqSorter) spillBucket(b uint64) error {
	w := o.waiting[b]
	n := uint32(len(w) / spillBytes)
	if o.filled[b]+n > bucketEntries {
		return o.duplicateError(b)
	}
	_, err := o.file.WriteAt(w, int64(b*bucketEntries+uint64(o.filled[b]))*spillBytes)
	o.filled[b] += n
	o.waiting[b] = w[:0]
	return err
}

func (o *seqSorter) rewind() { o.next = 0 }

// nextBucket implements leafRun.
func (o *seqSorter) nextBucket() ([]merkle.Hash, error) {
	b, at := o.next, o.next*bucketEntries
	if at >= o.count {
		return nil, nil
	}
	o.next++
	gathered := o.waiting[b]
	if o.file != nil {
		o.read = slices.Grow(o.read[:0], bucketEntries*spillBytes)
		gathered = o.read[:o.filled[b]*spillBytes]
		if _, err := o.file.ReadAt(gathered, int64(at)*spillBytes); err != nil && (err != io.EOF || len(gathered) > 0) {
			return nil, err
		}
		gathered = append(gathered, o.waiting[b]...)
	}
	n := min(bucketEntries, o.count-at)
	o.leaves, o.former = slices.Grow(o.former[:0], bucketEntries)[:n], o.leaves
	clear(o.leaves)
	o.micros = slices.Grow(o.micros[:0], int(n))[:n]
	for ; len(gathered) > 0; gathered = gathered[spillBytes:] {
		place := uint64(gathered[0])<<8 | uint64(gathered[1])
		if o.leaves[place] != (merkle.Hash{}) {
			return nil, corruptionf("", "duplicate entry %d", o.first+at+place)
		}
		o.leaves[place] = merkle.Hash(gathered[2:])
		o.micros[place] = int64(binary.BigEndian.Uint64(gathered[2+merkle.HashSize:]))
	}
	for i, t := range o.micros {
		if o.leaves[i] != (merkle.Hash{}) {
			o.times.add(o.first+at+uint64(i), t)
		}
	}
	return o.leaves, nil
}
