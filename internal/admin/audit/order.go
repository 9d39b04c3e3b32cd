package audit

import (
	"cmp"
	"io"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
)

// Scratch is a temporary file, empty at first. It is for one goroutine.
type Scratch interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
}

const (
	bucketEntries = 1 << 16
	spillBytes    = 2 + merkle.HashSize // place in the bucket, leaf
	// memoryEntries is how many leaves are put in order in memory, at 34 bytes each. More go through a file, which costs no more time:
	// it takes memory that the system has at hand.
	memoryEntries = 1 << 20
	// spillMemory is what the buckets of a file share for entries that wait to be written, as far as each gets 4 to 64 KiB.
	spillMemory = 16 << 20
)

// seqOrder puts the leaves of a segment, which come in the order of keys, into that of seqs. It is a leafRun then. They are gathered in
// buckets of neighbouring seqs, and each bucket is put in order when its turn comes: so no step touches much memory at a time. Those of a
// large segment are in a scratch file.
type seqOrder struct {
	make   func() (Scratch, error)
	memory uint64 // entries; default memoryEntries

	first, count uint64
	next         uint64        // bucket
	leaves       []merkle.Hash // of the last one
	former       []merkle.Hash // of the one before
	read         []byte        // memory for a bucket of the file
	waiting      [][]byte      // entries of each bucket that are in memory
	room         [][]byte      // memory for waiting
	file         Scratch       // nil: all are in memory
	filled       []uint32      // entries of each bucket that are in the file
	atOnce       int           // bytes of a bucket that are written together
}

// begin makes it that of another segment.
func (o *seqOrder) begin(first, count uint64) error {
	if err := o.close(); err != nil {
		return err
	}
	o.first, o.count, o.next = first, count, 0
	buckets := int((count + bucketEntries - 1) / bucketEntries)
	for len(o.room) < buckets {
		o.room = append(o.room, nil)
	}
	o.waiting = o.room[:buckets]
	for i := range o.waiting {
		o.waiting[i] = o.waiting[i][:0]
	}
	if count <= cmp.Or(o.memory, memoryEntries) {
		o.atOnce = bucketEntries * spillBytes
		return nil
	}
	o.atOnce = min(max(spillMemory/buckets, 4<<10), 64<<10)
	o.filled = make([]uint32, buckets)
	o.room = nil // what a segment in memory takes is not kept beside a file
	o.waiting = make([][]byte, buckets)
	var err error
	o.file, err = o.make()
	return err
}

func (o *seqOrder) close() error {
	if o.file == nil {
		return nil
	}
	err := o.file.Close()
	o.file, o.filled = nil, nil
	return err
}

// put takes the leaf of an entry. Each may come once: else the error is damage. Any other error is the scratch file's.
func (o *seqOrder) put(seq uint64, leaf *merkle.Hash) error {
	at := seq - o.first
	if at >= o.count {
		return damagef("", "entry %d is not one of the %d from %d on", seq, o.count, o.first)
	}
	b := at / bucketEntries
	if o.waiting[b] == nil {
		o.waiting[b] = make([]byte, 0, o.atOnce+spillBytes)
	}
	w := append(append(o.waiting[b], byte(at>>8), byte(at)), leaf[:]...)
	o.waiting[b] = w
	if len(w) > bucketEntries*spillBytes {
		return o.twice(b)
	}
	if o.file == nil || len(w) < o.atOnce {
		return nil
	}
	return o.write(b)
}

func (o *seqOrder) twice(bucket uint64) error {
	return damagef("", "an entry from %d on is there twice", o.first+bucket*bucketEntries)
}

func (o *seqOrder) write(b uint64) error {
	w := o.waiting[b]
	n := uint32(len(w) / spillBytes)
	if o.filled[b]+n > bucketEntries {
		return o.twice(b)
	}
	_, err := o.file.WriteAt(w, int64(b*bucketEntries+uint64(o.filled[b]))*spillBytes)
	o.filled[b] += n
	o.waiting[b] = w[:0]
	return err
}

func (o *seqOrder) rewind() { o.next = 0 }

// bucket implements leafRun.
func (o *seqOrder) bucket() ([]merkle.Hash, error) {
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
	for ; len(gathered) > 0; gathered = gathered[spillBytes:] {
		place := uint64(gathered[0])<<8 | uint64(gathered[1])
		if o.leaves[place] != (merkle.Hash{}) {
			return nil, damagef("", "entry %d is there twice", o.first+at+place)
		}
		o.leaves[place] = merkle.Hash(gathered[2:spillBytes])
	}
	return o.leaves, nil
}
