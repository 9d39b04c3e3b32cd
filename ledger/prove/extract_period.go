package prove

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// evidencePads is the number of pads on each side of the extract record of an evidence file.
const evidencePads = 15

// ExtractEvidence is like ProveEvidence, but records an extract, so the proof shows only its result. It
// returns an *UnboundedError if no entry follows the period; see RecordTime.
func (pr *Prover) ExtractEvidence(ctx context.Context, opts EvidenceOptions, record ExtractRecorder, cover Cover) (*Evidence, error) {
	x := &stateproof.Extract{Kind: stateproof.ExtractPeriod, History: opts.History,
		Span: stateproof.Span{Start: opts.Start, End: opts.End}, Since: opts.From, Until: opts.To}
	if err := pr.locateExtract(x); err != nil {
		return nil, err
	}
	s := &extractResult{values: opts.Values, progress: opts.Progress}
	if err := pr.readPeriod(x, s); err != nil {
		return nil, err
	}
	slices.SortFunc(s.records, compareRecords)
	return pr.recordEvidence(ctx, x, s, record, cover)
}

// compareRecords orders canonical records by key, and then newest first.
func compareRecords(a, b []byte) int {
	keyOf := func(record []byte) []byte { return record[20:][:binary.BigEndian.Uint16(record[18:])] }
	return cmp.Or(bytes.Compare(keyOf(a), keyOf(b)), cmp.Compare(seqOfRecord(b), seqOfRecord(a)))
}

// RecordTime appends an empty extract, so that an entry has the current time. The ledger must not be empty.
func (pr *Prover) RecordTime(ctx context.Context, record ExtractRecorder) error {
	size := pr.ledger.NextSeq()
	last, err := pr.peekEntry(size - 1)
	if err != nil {
		return err
	}
	_, err = pr.recordSelection(ctx, &stateproof.Extract{Kind: stateproof.ExtractVersions, First: size, Size: size, Until: last.Time}, nil, 1, 0, record)
	return err
}

// HideFollowing reports whether each hash that proves the extract record seq of an evidence file, in a tree of
// size entries, covers a pad or more than evidencePads entries. If not, it appends pads until a later tree can.
func (pr *Prover) HideFollowing(ctx context.Context, seq, size uint64, record ExtractRecorder) (bool, error) {
	// Only the hash of the last subtree, which starts here, can be that of fewer entries than its height allows.
	height := max(bits.Len64(seq^(size-1)), 1) - 1
	first := (size - 1) >> height << height
	if first <= seq+evidencePads || size > first+evidencePads {
		return true, nil
	}
	for pr.ledger.NextSeq() <= first+evidencePads {
		if err := cmp.Or(ctx.Err(), pr.RecordTime(ctx, record)); err != nil {
			return false, err
		}
	}
	return false, nil
}

// locateExtract sets the seqs of x to exactly those of its period.
func (pr *Prover) locateExtract(x *stateproof.Extract) error {
	size := pr.ledger.NextSeq()
	if size == 0 {
		return &UnboundedError{math.MinInt64}
	}
	last, err := pr.peekEntry(size - 1)
	if err != nil {
		return err
	}
	if last.Time < x.Until {
		return &UnboundedError{last.Time}
	}
	if x.Size, err = pr.ledger.SeqAtTime(x.Until - 1); err == nil && x.Since != math.MinInt64 {
		x.First, err = pr.ledger.SeqAtTime(x.Since - 1)
	}
	return err
}

// readPeriod adds the versions that x selects to s: in seq order with History, and otherwise in key order.
func (pr *Prover) readPeriod(x *stateproof.Extract, s *extractResult) (err error) {
	if x.First == x.Size {
		return nil
	}
	var it ledger.Iterator
	if start, end := pr.withoutIndexes(x.Start, x.End); x.History {
		it, err = pr.ledger.Entries(ledger.EntriesOptions{From: x.First, End: x.Size, Only: &ledger.Selection{Spans: []ledger.KeySpan{{Start: start, End: end}}}})
	} else {
		it, err = pr.ledger.Scan(ledger.ScanOptions{Start: start, End: end, Since: x.First, AsOf: x.Size - 1, Yield: s.report})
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
func (pr *Prover) recordEvidence(ctx context.Context, x *stateproof.Extract, s *extractResult, record ExtractRecorder, cover Cover) (*Evidence, error) {
	stored, err := pr.recordSelection(ctx, x, s.records, evidencePads, s.minSeq, record)
	if err != nil {
		return nil, err
	}
	b := &Bound{Seq: stored.record.Seq, Record: stored.record.Canonical}
	e := &Evidence{Versions: s.versions, Extract: b, Leaves: s.records}
	if e.Checkpoint, err = pr.checkpointOver(b.Seq, cover); err != nil {
		return nil, err
	}
	b.Inclusion, err = pr.includeLeaf(merkle.LeafHash(b.Record), b.Seq, &e.Checkpoint)
	return e, err
}

// An extractResult collects the versions that an extract selects.
type extractResult struct {
	values   bool
	progress func(EvidenceSize) error // may be nil
	minSeq   uint64                   // of the extract record

	versions []ledger.Entry
	records  [][]byte // their canonical records
	size     EvidenceSize
}

func (s *extractResult) add(version *ledger.Entry) error {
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
