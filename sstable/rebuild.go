package sstable

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"sort"

	"github.com/scribe-ledger/scribe/internal/base/tally"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
)

// Most of the meta tail is derived from the data blocks, and a Writer is deterministic. Corrupt
// derived data is therefore repaired by passing the stored blocks through a Writer again, which
// reproduces the original bytes. The footer, the section table, the batches and the records of the
// idempotency keys are not derived, and must be intact.

// RebuildOptions configures Rebuild.
type RebuildOptions struct {
	// Writer has the options with which the segment was written. If its compression or block size
	// differ, the summaries are not restored.
	Writer WriterOptions
	// Tail is an empty temporary file that receives the rebuilt meta tail.
	Tail Scratch
	// LedgerNodes replaces the stored nodes if those are corrupt. Wrong nodes are never written, but
	// their number must be right for the later sections to be restored.
	LedgerNodes []merkle.Hash
}

// Rebuild recomputes the derived data of the segment in src, and writes the bytes that differ to
// out, which is the same file. It reports whether it wrote any. It writes nothing unless the entries
// have the seq range and root in want. Tables may read the file meanwhile. The caller must sync it.
func Rebuild(ctx context.Context, src segfile.Source, out io.WriterAt, want *Info, opts RebuildOptions) (changed bool, err error) {
	file, err := segfile.Open(src)
	if err != nil {
		return false, err
	}
	_, opts.Writer.IndexSubjects = file.SectionAt(sectionSubjectFences)
	w, err := newWriterAt(io.NewOffsetWriter(opts.Tail, 0), file.MetaOffset(), want.FirstSeq, want.LastSeq, opts.Writer)
	if err != nil {
		return false, err
	}
	t := &Table{src: src, file: file, props: w.props}
	if err := t.openBatches(); err != nil {
		return false, err
	}
	if w.ledgerNodes, err = t.LedgerNodes(); err != nil {
		w.ledgerNodes = opts.LedgerNodes
	}
	t.initRetained()
	w.retained = func(_ int64, visit func(*RetainedKey) error) error {
		return cmp.Or(t.retained.visitRecords(visit), t.rejected.visitRecords(visit))
	}
	if err := t.replayBlocks(ctx, w); err != nil {
		return false, err
	}
	t.props = w.props
	if err := w.writeTail(); err != nil {
		return false, err
	}
	if w.props.Root != want.Root {
		return false, t.corruptError(0, fmt.Errorf("the entries have root %s, not %s", w.props.Root, want.Root))
	}
	rebuilt, err := segfile.Open(tailSource{opts.Tail, int64(file.MetaOffset()), int64(w.props.Bytes)})
	if err != nil {
		return false, err
	}
	return file.RestoreTail(rebuilt, out)
}

// findDataBlocks locates the data blocks without the index. A chunk of a large value may look like a
// data block, so it goes backward: the last block is a data block, and each one refers to the runs
// that precede it.
func (t *Table) findDataBlocks(ctx context.Context) ([]segfile.Handle, error) {
	all, err := t.file.DataBlocks()
	if err != nil {
		return nil, err
	}
	var found []segfile.Handle
	var b dataBlock
	start := t.file.MetaOffset() // of the last block found, including its runs
	for _, h := range slices.Backward(all) {
		if h.Offset >= start {
			continue
		}
		if err := t.decodeBlockAt(ctx, h, &b); err != nil {
			return nil, err
		}
		found, start = append(found, h), h.Offset
		for i := range b.count {
			if b.isLarge(i) {
				start = min(start, b.largeRef(i).at.Offset)
			}
		}
	}
	slices.Reverse(found)
	return found, nil
}

// decodeBlockAt reads the data block at h into b, without checking it against the index.
func (t *Table) decodeBlockAt(ctx context.Context, h segfile.Handle, b *dataBlock) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	raw, err := t.file.Block(h, b.data)
	if err != nil {
		return err
	}
	if err := b.decode(raw, t.props.FirstSeq, t.props.LastSeq); err != nil {
		return t.corruptError(h.Offset, err)
	}
	return nil
}

// replayBlocks records the stored data blocks in w, as if w had written them.
func (t *Table) replayBlocks(ctx context.Context, w *Writer) error {
	blocks, err := t.findDataBlocks(ctx)
	if err != nil {
		return err
	}
	b, previous := new(dataBlock), new(dataBlock)
	for n, h := range blocks {
		if err := t.decodeBlockAt(ctx, h, b); err != nil {
			return err
		}
		if n > 0 {
			isLastOfSegments := w.lastOp == tlog.OpSegment && b.op(0) != tlog.OpSegment
			if err := w.recordBlock(previous.data, blocks[n-1], isLastOfSegments); err != nil {
				return err
			}
		}
		if err := t.replayEntries(b, w); err != nil {
			return t.corruptError(h.Offset, err)
		}
		b, previous = previous, b
	}
	if w.count != w.props.Entries {
		return t.corruptError(0, fmt.Errorf("the data blocks have %d of %d entries", w.count, w.props.Entries))
	}
	return w.recordBlock(previous.data, blocks[len(blocks)-1], true)
}

func (t *Table) replayEntries(b *dataBlock, w *Writer) error {
	var e Entry
	keys := keyArena{reuse: true}
	for i := range b.count {
		if err := t.fillEntry(&e, b, i, b.isLarge(i), &keys, &tally.Tally{}); err != nil {
			return err
		}
		if !b.isLarge(i) {
			e.ValueHash = sha256.Sum256(e.Value)
		}
		e.Leaf = e.LeafHash()
		if err := w.checkEntry(&e, e.ValueSize); err != nil {
			return err
		}
		if i == 0 {
			w.beginBlock(&e)
		}
		if err := w.recordMetadata(&e); err != nil {
			return err
		}
	}
	return nil
}

// visitRecords reads only the records. It infers their number from the length of their section.
func (r *retainedKeys) visitRecords(visit func(*RetainedKey) error) error {
	at, ok := r.t.file.SectionAt(r.blocksSection)
	if !ok {
		return nil
	}
	r.count = uint64(sort.Search(int(at.Length/retainedRecordBytes), func(n int) bool {
		_, _, filter := (&retainedSummary{count: uint64(n)}).layout(0)
		return filter.endOffset() >= at.Length
	}))
	r.records, _, _ = r.layout(at.Offset)
	c := retainedCursor{r: r}
	for c.next() {
		if err := visit(&c.key); err != nil {
			return err
		}
	}
	return c.err
}

// A tailSource presents a meta tail at its offset in the segment.
type tailSource struct {
	tail       io.ReaderAt
	base, size int64
}

func (s tailSource) ReadAt(p []byte, off int64) (int, error) { return s.tail.ReadAt(p, off-s.base) }

func (s tailSource) Size() int64 { return s.size }

func (s tailSource) Name() string { return "rebuilt meta tail" }
