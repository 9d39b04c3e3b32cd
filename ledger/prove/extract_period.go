package ledger

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// evidencePads is the number of pads on each side of the extract record of an evidence file.
const evidencePads = 15

// ExtractEvidence is like ProveEvidence, but records an extract, so the proof shows only its result. It
// returns an *UnboundedError if no entry follows the period; see RecordTime.
func (l *Ledger) ExtractEvidence(ctx context.Context, opts EvidenceOptions, record ExtractRecorder, cover Cover) (*Evidence, error) {
	x := &stateproof.Extract{Kind: stateproof.ExtractPeriod, History: opts.History,
		Span: stateproof.Span{Start: opts.Start, End: opts.End}, Since: opts.From, Until: opts.To}
	if err := l.locateExtract(x); err != nil {
		return nil, err
	}
	s := &extractResult{values: opts.Values, progress: opts.Progress}
	if err := l.readPeriod(x, s); err != nil {
		return nil, err
	}
	slices.SortFunc(s.records, compareRecords)
	return l.recordEvidence(ctx, x, s, record, cover)
}

// compareRecords orders canonical records by key, and then newest first.
func compareRecords(a, b []byte) int {
	keyOf := func(record []byte) []byte { return record[20:][:binary.BigEndian.Uint16(record[18:])] }
	seqOf := func(record []byte) uint64 { return binary.BigEndian.Uint64(record[2:]) }
	return cmp.Or(bytes.Compare(keyOf(a), keyOf(b)), cmp.Compare(seqOf(b), seqOf(a)))
}

// RecordTime appends an empty extract, so that an entry has the current time. The ledger must not be empty.
func (l *Ledger) RecordTime(ctx context.Context, record ExtractRecorder) error {
	size := l.NextSeq()
	last, err := l.peekEntry(size - 1)
	if err != nil {
		return err
	}
	_, err = l.recordSelection(ctx, &stateproof.Extract{Kind: stateproof.ExtractVersions, First: size, Size: size, Until: last.Time}, nil, 1, 0, record)
	return err
}

// HideFollowing reports whether each hash that proves the extract record seq of an evidence file, in a tree of
// size entries, covers a pad or more than evidencePads entries. If not, it appends pads until a later tree can.
func (l *Ledger) HideFollowing(ctx context.Context, seq, size uint64, record ExtractRecorder) (bool, error) {
	// Only the hash of the last subtree, which starts here, can be that of fewer entries than its height allows.
	height := max(bits.Len64(seq^(size-1)), 1) - 1
	first := (size - 1) >> height << height
	if first <= seq+evidencePads || size > first+evidencePads {
		return true, nil
	}
	for l.NextSeq() <= first+evidencePads {
		if err := cmp.Or(ctx.Err(), l.RecordTime(ctx, record)); err != nil {
			return false, err
		}
	}
	return false, nil
}

// locateExtract sets the seqs of x to exactly those of its period.
func (l *Ledger) locateExtract(x *stateproof.Extract) error {
	size := l.NextSeq()
	if size == 0 {
		return &UnboundedError{math.MinInt64}
	}
	last, err := l.peekEntry(size - 1)
	if err != nil {
		return err
	}
	if last.Time < x.Until {
		return &UnboundedError{last.Time}
	}
	if x.Size, err = l.SeqAtTime(x.Until - 1); err == nil && x.Since != math.MinInt64 {
		x.First, err = l.SeqAtTime(x.Since - 1)
	}
	return err
}

// readPeriod adds the versions that x selects to s: in seq order with History, and otherwise in key order.
func (l *Ledger) readPeriod(x *stateproof.Extract, s *extractResult) (err error) {
	if x.First == x.Size {
		return nil
	}
	var it Iterator
	if start, end := l.withoutIndexes(x.Start, x.End); x.History {
		it, err = l.Entries(EntriesOptions{From: x.First, End: x.Size, Only: &Selection{Spans: []KeySpan{{Start: start, End: end}}}})
	} else {
		it, err = l.Scan(ScanOptions{Start: start, End: end, Since: x.First, AsOf: x.Size - 1, Yield: s.report})
	}
	if err != nil {
		return err
	}
	defer it.Close()
	for it.LeaveLarge(); err == nil && it.Next(); {
		if e := it.Entry(); x.IsCandidate(&e.Record) {
			err = s.add(e)
		}
	}
	return cmp.Or(err, it.Err(), s.report())
}

// recordEvidence records x as the extract of s, and proves the record.
func (l *Ledger) recordEvidence(ctx context.Context, x *stateproof.Extract, s *extractResult, record ExtractRecorder, cover Cover) (*Evidence, error) {
	stored, err := l.recordSelection(ctx, x, s.records, evidencePads, s.minSeq, record)
	if err != nil {
		return nil, err
	}
	b := &Bound{Seq: stored.record.seq, Record: stored.record.record}
	e := &Evidence{Versions: s.versions, Extract: b, Leaves: s.records}
	if e.Checkpoint, err = l.prover.checkpointOver(b.Seq, cover); err != nil {
		return nil, err
	}
	b.Inclusion, err = l.prover.includeLeaf(merkle.LeafHash(b.Record), b.Seq, &e.Checkpoint)
	return e, err
}

// An extractResult collects the versions that an extract selects.
type extractResult struct {
	values   bool
	progress func(EvidenceSize) error // may be nil
	minSeq   uint64                   // of the extract record

	versions []Entry
	records  [][]byte // their canonical records
	size     EvidenceSize
}

func (s *extractResult) add(version *Entry) error {
	e := s.size.addVersion(version, s.values)
	record, err := tlog.AppendRecord(nil, &e.Record)
	s.versions, s.records = append(s.versions, e), append(s.records, record)
	s.size.Leaves++
	s.size.LeafBytes += len(record)
	if err != nil || len(s.records)%yieldProofKeys != 0 {
		return err
	}
	return s.report()
}

func (s *extractResult) report() error {
	if s.progress == nil {
		return nil
	}
	return s.progress(s.size)
}
