package sstable

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
)

// WriterOptions configures a Writer. Zero fields take their defaults. No option affects the root.
type WriterOptions struct {
	Compression     segfile.Compression
	BlockBytes      int // target block size; default DefaultBlockBytes, capped at MaxBlockBytes
	LargeValueBytes int // longer values are stored in separate blocks; default 32 KiB, at most 128 KiB
	BufferBytes     int // output buffer size; default 256 KiB
	// PartitionBlocks is the number of data blocks per index partition. The default and maximum is 1024.
	PartitionBlocks int
	// Scratch holds the contents of the meta tail until Finish, starting at offset 0: about 38 bytes
	// per entry, and the head blocks. It is accessed randomly, is never synced, and can be discarded
	// afterward. The caller creates it empty and removes it. If it is nil, the data is kept in memory
	// and the segment is limited to [MaxEntriesInMemory].
	Scratch Scratch
	// IndexSubjects adds the sections for Table.FindSubjectSeqs.
	IndexSubjects bool
	// Tiles, if set, keeps the inner nodes of the leaf tiles for Table.AdoptTiles.
	Tiles *WrittenTiles
}

// Scratch is a temporary file for one Writer. vfs.File implements it.
type Scratch interface {
	io.ReaderAt
	io.WriterAt
}

// MaxEntriesInMemory is the maximum number of entries for a Writer without a Scratch.
const MaxEntriesInMemory = 4 << 20

func (o *WriterOptions) partitionBlocks() int {
	if o.PartitionBlocks <= 0 || o.PartitionBlocks > maxPartitionBlocks {
		return maxPartitionBlocks
	}
	return o.PartitionBlocks
}

const (
	// DefaultBlockBytes is small because an uncached point read decodes a whole block. Compared
	// with 16 KiB blocks, such a read takes 0.6 times as long, and the file is 2 to 5% larger (see
	// BenchmarkBlockBytes).
	DefaultBlockBytes = 8 << 10
	// MaxBlockBytes is the largest target size. It leaves space for a block's last entry, whatever
	// that entry's size.
	MaxBlockBytes = 64 << 10

	defaultLargeValueBytes = 32 << 10
	// the sum of this limit, MaxBlockBytes, the longest key and the columns stays below
	// segfile.MaxBlockBytes
	maxLargeValueBytes = 128 << 10
)

// A Writer builds one segment from entries in segment order. It is not safe for concurrent use.
// After an error, all calls return that error. It keeps the current index partition and less than
// half a byte per entry in memory, and everything else in its Scratch.
type Writer struct {
	out   *segfile.Writer
	opts  WriterOptions
	props properties

	block      blockBuilder
	blockFirst uint64    // ordinal of the block's first entry
	blockSep   separator // separator of the current block
	scratch    []byte

	index     indexBuilder // index of the current partition
	filter    filterBuilder
	partFirst uint64    // ordinal of the partition's first entry
	partSep   separator // separator of the current partition
	top       topBuilder

	lastOp  tlog.Op
	lastKey []byte
	lastSeq uint64

	count       uint64
	spill       *spill
	ledgerNodes []merkle.Hash
	batches     batchMap
	retained    RetainedSource
	summaries   *summaryBuilder
	encrypted   encryptedBuilder
	subjects    subjectBuilder
	err         error
}

// NewWriter starts a segment that covers exactly the seqs [first, last]. It writes to out
// sequentially. After Finish, the caller syncs the file and its directory.
func NewWriter(out io.Writer, first, last uint64, opts WriterOptions) (*Writer, error) {
	return newWriterAt(out, 0, first, last, opts)
}

// newWriterAt is like NewWriter, but out receives the file from offset start on.
func newWriterAt(out io.Writer, start, first, last uint64, opts WriterOptions) (*Writer, error) {
	if first > last || last-first >= MaxEntries {
		return nil, fmt.Errorf("sstable: invalid seq range %d to %d: a segment holds 1 to %d entries", first, last, uint64(MaxEntries))
	}
	entries := last - first + 1
	if opts.Scratch == nil && entries > MaxEntriesInMemory {
		return nil, fmt.Errorf("sstable: a segment of %d entries needs a scratch file; the limit without one is %d", entries,
			MaxEntriesInMemory)
	}
	if opts.BlockBytes <= 0 {
		opts.BlockBytes = DefaultBlockBytes
	}
	if opts.LargeValueBytes <= 0 {
		opts.LargeValueBytes = defaultLargeValueBytes
	}
	opts.BlockBytes = min(opts.BlockBytes, MaxBlockBytes)
	opts.LargeValueBytes = min(opts.LargeValueBytes, maxLargeValueBytes)
	w := &Writer{opts: opts, block: blockBuilder{firstSeq: first}, spill: newSpill(opts.Scratch, entries)}
	w.props.Info = Info{ID: tlog.SegmentID(first, last), FirstSeq: first, LastSeq: last, Entries: entries}
	w.spill.written = opts.Tiles
	w.summaries = newSummaryBuilder(&w.props, w.spill, opts.BlockBytes)
	var err error
	w.out, err = segfile.NewWriter(out, segfile.WriterOptions{Compression: opts.Compression, Salt: saltOf(w.props.ID),
		BufferBytes: opts.BufferBytes, Start: start})
	return w, err
}

// Add appends an entry. Entries must be added in segment order: OpSegment entries by ascending seq,
// then all others by ascending key (bytewise) and descending seq. Leaf and ValueHash must be set.
// Add does not retain e.
func (w *Writer) Add(e *Entry) error {
	if w.err == nil {
		w.err = w.add(e, nil)
	}
	return w.err
}

// AddFrom adds the iterator's current entry, whose Leaf must be set. Compaction uses it: with
// ScanOptions.LeaveLarge, a large value is copied piece by piece without decompression. A small
// value's hash need not be set.
func (w *Writer) AddFrom(it *ScanIter) error {
	if w.err != nil {
		return w.err
	}
	e := *it.Entry()
	var run *segfile.Run
	if e.Value == nil && e.ValueSize > 0 {
		v, err := it.OpenValue()
		if err != nil {
			w.err = err
			return err
		}
		run = v.run
	} else if e.ValueHash == (merkle.Hash{}) {
		if e.ValueSize == 0 || len(e.Value) > w.opts.LargeValueBytes {
			e.Sum()
		} else {
			e.ValueHash = e.Leaf // placeholder for validation; the hash of a small value is not stored
		}
	}
	w.err = w.add(&e, run)
	return w.err
}

// add appends e. If run is non-nil, the value is copied from run. Otherwise the value is e.Value.
func (w *Writer) add(e *Entry, run *segfile.Run) error {
	size := uint64(len(e.Value))
	if run != nil {
		size = run.Size()
	}
	if err := w.checkEntry(e, size); err != nil {
		return err
	}
	lastOfSegments := w.lastOp == tlog.OpSegment && e.Op != tlog.OpSegment
	stored := int(size)
	if run != nil || stored > w.opts.LargeValueBytes {
		stored = largeValueBytes
	}
	if w.block.count() > 0 && (lastOfSegments || w.block.isFull() || !w.block.canAdd(e, stored, w.opts.BlockBytes)) {
		if err := w.closeBlock(lastOfSegments); err != nil {
			return err
		}
	}
	if w.block.count() == 0 {
		w.beginBlock(e)
	}
	large, err := w.storeLarge(e, run)
	if err != nil {
		return err
	}
	w.block.add(e, large)
	return w.recordMetadata(e)
}

// beginBlock records the start of a block whose first entry is e, and of a new partition if needed.
func (w *Writer) beginBlock(e *Entry) {
	w.blockFirst, w.blockSep = w.count, separator{}
	if w.lastOp != tlog.OpSegment && w.count > 0 {
		w.blockSep = separatorBetween(w.lastKey, w.lastSeq, e.Key).clone()
	}
	if w.index.count() == 0 {
		w.partFirst, w.partSep = w.count, w.blockSep
		if w.lastOp != tlog.OpSegment && w.count > 0 && bytes.Equal(w.lastKey, e.Key) {
			w.filter.add(e.Key) // the key's versions continue from the previous partition
		}
	}
}

// storeLarge writes a large value to separate blocks. It returns nil for a small value.
func (w *Writer) storeLarge(e *Entry, run *segfile.Run) (*largeValue, error) {
	if run == nil && len(e.Value) <= w.opts.LargeValueBytes {
		return nil, nil
	}
	v := largeValue{size: e.ValueSize, hash: e.ValueHash}
	var err error
	if run != nil {
		v.at, err = w.out.CopyRun(run)
	} else {
		v.at, err = w.out.AppendRun(e.Value)
	}
	return &v, err
}

// checkEntry rejects an entry that is out of order, out of range or over a limit.
func (w *Writer) checkEntry(e *Entry, size uint64) error {
	if err := e.Check(); err != nil {
		return fmt.Errorf("sstable: entry %d: %w", e.Seq, err)
	}
	switch {
	case e.Seq < w.props.FirstSeq || e.Seq > w.props.LastSeq:
		return fmt.Errorf("sstable: entry %d is not in segment %s", e.Seq, w.props.ID)
	case size != e.ValueSize || e.ValueSize > MaxValueBytes:
		return fmt.Errorf("sstable: entry %d has a value of %d bytes, but declares %d", e.Seq, size, e.ValueSize)
	case e.Leaf == (merkle.Hash{}):
		return fmt.Errorf("sstable: entry %d has no leaf hash", e.Seq)
	}
	if w.count == 0 {
		return nil
	}
	ordered := false
	switch {
	case e.Op == tlog.OpSegment:
		ordered = w.lastOp == tlog.OpSegment && w.lastSeq < e.Seq
	case w.lastOp == tlog.OpSegment:
		ordered = true
	default:
		ordered = compareKeySeq(w.lastKey, w.lastSeq, e.Key, e.Seq) < 0
	}
	if !ordered {
		return fmt.Errorf("sstable: entry %d is out of order after entry %d", e.Seq, w.lastSeq)
	}
	return nil
}

// recordMetadata updates the meta tail state for e.
func (w *Writer) recordMetadata(e *Entry) error {
	newKey := e.Op != tlog.OpSegment && (w.lastOp == tlog.OpSegment || !bytes.Equal(e.Key, w.lastKey))
	if err := w.spill.add(e.Leaf, e.Seq-w.props.FirstSeq); err != nil {
		return err
	}
	if err := w.batches.add(e, &w.props.Info); err != nil {
		return err
	}
	if w.opts.IndexSubjects && e.Op != tlog.OpSegment {
		if err := w.subjects.add(e, w.props.FirstSeq, w.spill); err != nil {
			return err
		}
	}
	w.count++
	w.props.keyBytes += uint64(len(e.Key))
	w.props.valueBytes += e.ValueSize
	if e.Op == tlog.OpSegment {
		w.props.segments++
	} else {
		w.summaries.addLeaf(&e.Leaf)
		w.encrypted.add(e)
	}
	if newKey {
		if w.props.keys == 0 {
			w.props.MinKey = bytes.Clone(e.Key)
		}
		w.props.keys++
		w.filter.add(e.Key)
	}
	if e.Seq == w.props.FirstSeq {
		w.props.FirstTime = e.Time
	}
	if e.Seq == w.props.LastSeq {
		w.props.LastTime = e.Time
	}
	w.lastOp, w.lastSeq = e.Op, e.Seq
	w.lastKey = append(w.lastKey[:0], e.Key...)
	return nil
}

// closeBlock writes the current block and records it.
func (w *Writer) closeBlock(last bool) error {
	w.scratch = w.block.finish(w.scratch[:0])
	h, err := w.out.AppendBlock(w.scratch)
	if err != nil {
		return err
	}
	return w.recordBlock(w.scratch, h, last)
}

// recordBlock updates the meta tail state for the data block raw, which is stored at h. It also
// closes the partition if the partition is full or the argument last is set.
func (w *Writer) recordBlock(raw []byte, h segfile.Handle, last bool) error {
	if w.lastOp != tlog.OpSegment {
		if err := w.summaries.addBlock(raw, h, w.blockSep); err != nil {
			return err
		}
	}
	if w.index.count() == 0 {
		w.blockSep = separator{} // stored in the top level
	}
	w.index.add(h, w.blockFirst, w.blockSep)
	w.props.blocks++
	if last || w.index.count() == w.opts.partitionBlocks() || w.filter.count()+maxBlockEntries > maxPartitionKeys ||
		w.index.size() > maxPartitionBytes {
		return w.closePartition(h.Offset + h.Length)
	}
	return nil
}

func (w *Writer) closePartition(dataEnd uint64) error {
	blocks := w.index.count()
	stored := [2]uint64{}
	for i, b := range [2][]byte{w.index.finish(), w.filter.finish()} {
		if len(b) == 0 {
			continue
		}
		if err := w.spill.addPart(partIndex, b); err != nil {
			return err
		}
		stored[i] = uint64(len(b)) + segfile.BlockOverhead
	}
	w.top.add(dataEnd, w.partFirst, blocks, stored[0], stored[1], w.partSep)
	if err := w.encrypted.closePartition(w.spill); err != nil {
		return err
	}
	return w.summaries.closePartition()
}

// SetLedgerNodes sets the level-8 ledger tree nodes that this segment's entries complete. They are
// stored verbatim for Table.LedgerNodes. The Writer retains the slice until Finish.
func (w *Writer) SetLedgerNodes(nodes []merkle.Hash) { w.ledgerNodes = nodes }

// Finish writes the meta tail and returns the segment's Info. It fails if any seq in [first, last]
// was not added.
func (w *Writer) Finish() (Info, error) {
	if w.err != nil {
		return Info{}, w.err
	}
	w.err = w.finish()
	if w.err != nil {
		return Info{}, w.err
	}
	w.err = errors.New("sstable: writer is finished")
	return w.props.Info, nil
}

func (w *Writer) finish() error {
	if w.count != w.props.Entries {
		return fmt.Errorf("sstable: segment %s has %d of its %d entries", w.props.ID, w.count, w.props.Entries)
	}
	if err := w.closeBlock(true); err != nil {
		return err
	}
	return w.writeTail()
}

// writeTail writes everything after the data blocks.
func (w *Writer) writeTail() error {
	if w.props.keys > 0 {
		w.props.MaxKey = bytes.Clone(w.lastKey)
	}
	var err error
	if w.props.Root, err = w.spill.root(); err != nil {
		return err
	}
	w.out.BeginMeta()
	_, seqs := tileArrays(w.out.Offset(), w.props.Entries)
	if err := w.spill.writeLeaves(w.out); err != nil {
		return err
	}
	if err := w.spill.writeSeqs(w.out, seqs); err != nil {
		return err
	}
	if err := w.spill.writeParts(partIndex, w.out); err != nil {
		return err
	}
	for _, s := range []struct {
		kind uint32
		data []byte
	}{
		{sectionIndex, w.top.finish()},
		{sectionUpper, appendHashes(nil, w.spill.upper.Level8())},
		{sectionLedgerNodes, appendHashes(nil, w.ledgerNodes)},
		{sectionProperties, w.props.append(nil)},
	} {
		if err := w.out.AddSection(s.kind, s.data); err != nil {
			return err
		}
	}
	if err := w.writeBatches(); err != nil {
		return err
	}
	if err := w.writeRetained(ofWrites); err != nil {
		return err
	}
	if err := w.summaries.writeSections(w.out); err != nil {
		return err
	}
	if err := w.encrypted.writeSections(w.spill, w.out); err != nil {
		return err
	}
	if err := w.writeRetained(ofRejections); err != nil {
		return err
	}
	if err := w.subjects.writeSections(w.spill, w.out); err != nil {
		return err
	}
	w.props.Bytes, err = w.out.Finish()
	return err
}
