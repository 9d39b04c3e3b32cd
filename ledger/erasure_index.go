package ledger

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/sstable"
)

// SubjectSeqsOptions configures FindSubjectSeqs.
type SubjectSeqsOptions struct {
	// ScanUnindexed also searches the segments that have no subject index, by reading all of their
	// data blocks.
	ScanUnindexed bool
}

// FindSubjectSeqs returns the seqs of the puts that are encrypted for a subject, ascending, and
// reports whether it skipped a segment that may have more. By default it reads no data blocks. To
// read the entries too, use EntriesOptions.Subjects.
func (l *Ledger) FindSubjectSeqs(ctx context.Context, id erasure.SubjectID, o SubjectSeqsOptions) (seqs []uint64, hasSkipped bool, err error) {
	size := l.published.Load()
	v, err := l.acquire()
	if err != nil {
		return nil, false, err
	}
	defer v.release()
	for _, t := range v.tables {
		t = v.gated(t)
		var found []uint64
		switch {
		case t.HasSubjectIndex():
			found, err = t.FindSubjectSeqs(id, 0, math.MaxInt)
		case o.ScanUnindexed:
			found, err = t.scanSubjectSeqs(ctx, id)
		default:
			hasSkipped = true
		}
		if err != nil {
			l.corruption.report(err)
			return nil, false, t.wrapError(err)
		}
		seqs = append(seqs, found...)
	}
	add := func(m *memtable.Table, end uint64) {
		for _, r := range m.FindSubject(id, 0, end, sstable.SubjectOf) {
			seqs = append(seqs, m.Seq(r))
		}
	}
	for _, s := range slices.Backward(v.sealed) {
		add(s.mem, min(size, s.last+1))
	}
	add(v.active, size)
	return seqs, hasSkipped, ctx.Err()
}

func (t *table) scanSubjectSeqs(ctx context.Context, id erasure.SubjectID) (seqs []uint64, _ error) {
	it := t.ByOrdinal(sstable.ScanOptions{KeysOnly: true, Reuse: true})
	for ctx.Err() == nil && it.Next() {
		if subject, ok := sstable.SubjectOf(it.Entry().ContentType); ok && subject == id {
			seqs = append(seqs, it.Entry().Seq)
		}
	}
	slices.Sort(seqs)
	return seqs, cmp.Or(it.Err(), ctx.Err())
}

// SubjectsIndexedFrom returns the seq after the last segment that has no subject index, or 0.
func (l *Ledger) SubjectsIndexedFrom() (uint64, error) {
	v, err := l.acquire()
	if err != nil {
		return 0, err
	}
	defer v.release()
	for _, t := range slices.Backward(v.tables) {
		if !t.HasSubjectIndex() {
			return t.last + 1, nil
		}
	}
	return 0, nil
}

// writerOptions returns the options of a new segment.
func (o *Options) writerOptions(bufferBytes int, scratch sstable.Scratch) sstable.WriterOptions {
	return sstable.WriterOptions{Compression: o.Compression, BlockBytes: o.BlockBytes, BufferBytes: bufferBytes, Scratch: scratch,
		IndexSubjects: o.isAtFloor()}
}
