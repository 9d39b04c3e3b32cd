package prove

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// read collects the included entries and the results of the question.
func (b *answerProver) read() error {
	q, size := b.Question, b.Proof.Size
	b.records = make([][]byte, 0, min(stateproof.CountSeqs(b.Included), stateproof.MaxLimit))
	if err := b.readIncluded(); err != nil {
		return err
	}
	if err := b.readReservations(); err != nil || q == nil {
		return err
	}
	if q.Snapshot {
		b.prover.setLastLeaf(&b.Proof)
	}
	if b.Lagging && size > 0 {
		b.Statement.Time = b.timeOfEntry(size - 1)
	}
	switch {
	case q.Kind == stateproof.AskKeys:
		return b.readKeys()
	case q.Kind == stateproof.AskQuery:
		return b.readQuery()
	case size <= q.First:
		return nil
	case q.Kind == stateproof.AskHistory:
		return b.readHistory()
	case q.Kind == stateproof.AskChanges:
		return b.readList(b.ledger.Entries(ledger.EntriesOptions{From: q.First, End: size, Only: selectionOf(b.Scope, q.Span)}))
	}
	return b.readRange()
}

// timeOfEntry returns the time of an entry, or an earlier time if that avoids a read of the object store.
func (b *answerProver) timeOfEntry(seq uint64) int64 {
	if i, isSealed := b.view.FindSegment(seq); isSealed {
		info := b.view.SegmentInfo(i)
		if seq == info.LastSeq {
			return info.LastTime
		}
		if b.view.IsCold(i) {
			return info.FirstTime
		}
	}

	e, err := b.view.EntryAt(seq)
	if err != nil || e == nil {
		return 0
	}
	return e.Time
}

// maxIncludedAhead limits the included entries that are read from evicted segments between two
// reports of progress.
const maxIncludedAhead = 8 * ledger.MaxOverlap

// readIncluded adds the included entries in order, and overlaps the reads of evicted segments.
func (b *answerProver) readIncluded() (err error) {
	cold := b.listColdIncluded()
	var ahead []*ledger.Entry // the entries of the leading seqs of cold
	for seq := range b.includedSeqs {
		isCold := len(cold) > 0 && cold[0] == seq
		if isCold && len(ahead) == 0 {
			ahead, err = b.readAhead(cold)
			if err != nil {
				return err
			}
		}
		var e *ledger.Entry
		if isCold {
			e = ahead[0]
			ahead, cold = ahead[1:], cold[1:]
		} else {
			e, err = b.view.EntryAt(seq)
		}
		if err != nil {
			return err
		}
		if err := b.include(e); err != nil {
			return err
		}
		if b.isVisible(e) {
			b.noteCapture(e)
		}
		if b.InLedgerTree && b.IsOverdue != nil && b.IsOverdue() {
			return nil
		}
	}
	return nil
}

// includedSeqs yields the included seqs that the checkpoint covers.
func (b *answerProver) includedSeqs(yield func(uint64) bool) {
	for _, run := range b.Included {
		for seq := run.First; seq < min(run.End, b.Statement.Checkpoint.Size); seq++ {
			if !yield(seq) {
				return
			}
		}
	}
}

// listColdIncluded returns the included seqs that are in evicted segments.
func (b *answerProver) listColdIncluded() (cold []uint64) {
	for seq := range b.includedSeqs {
		if seq >= b.view.SegmentedSize() {
			continue
		}
		if i, isSealed := b.view.FindSegment(seq); isSealed && b.view.IsCold(i) {
			cold = append(cold, seq)
		}
	}
	return cold
}

// readAhead concurrently reads the entries of one or more leading seqs.
func (b *answerProver) readAhead(seqs []uint64) ([]*ledger.Entry, error) {
	n := min(len(seqs), maxIncludedAhead)
	if b.InLedgerTree {
		n = min(n, ledger.MaxOverlap) // The response can end after any entry.
		if err := b.ledger.LoadTiles(seqs[:n]); err != nil {
			return nil, err
		}
	}
	entries := make([]*ledger.Entry, n)
	err := b.ledger.ForEach(n, n > 1, func(i int) (err error) {
		entries[i], err = b.view.EntryAt(seqs[i])
		if err != nil || !b.IncludedValues || !b.isVisible(entries[i]) {
			return err
		}
		_, err = b.findErasure(entries[i]) // fills the cache for addErasure
		return err
	})
	return entries, err
}

// isVisible reports whether e, which may be nil, is a put or a delete that the caller can see.
func (b *answerProver) isVisible(e *ledger.Entry) bool {
	return e != nil && e.Op != tlog.OpSegment && !system.IsRecord(&e.Record) && b.Scope.HasKey(e.Key)
}

// include adds an entry to the proof, if it is visible.
func (b *answerProver) include(e *ledger.Entry) error {
	if !b.isVisible(e) {
		return b.report()
	}
	if b.InLedgerTree {
		return b.includeInLedgerTree(e)
	}
	_, err := b.add(*e, b.IncludedValues || erasure.IsEnvelope(e.ContentType))
	if err != nil || !b.IncludedValues {
		return err
	}
	return b.addErasure(e)
}

// includeInLedgerTree adds an entry without its value, and loads its tile into the tree's cache. A
// tile can take a read for each leaf, and the final proof can neither yield nor end early.
func (b *answerProver) includeInLedgerTree(e *ledger.Entry) error {
	n := len(b.records)
	isNewTile := n == 0 || seqOfRecord(b.records[n-1])/merkle.TileWidth != e.Seq/merkle.TileWidth
	if _, err := b.add(*e, false); err != nil || !isNewTile {
		return err
	}
	tree := b.ledger.Tree()
	if _, err := tree.MultiProof([]uint64{e.Seq}, b.Statement.Checkpoint.Size, b.ledger); err != nil {
		return err
	}
	return b.report()
}

// addErasure adds the status of the subject of e, if the checkpoint covers the erasure of its value.
func (b *answerProver) addErasure(e *ledger.Entry) error {
	status, err := b.findErasure(e)
	if err != nil || status == nil {
		return err
	}
	_, err = b.add(*status, true)
	return err
}

// findErasure returns the entry that addErasure adds, or nil. It is safe for concurrent use.
func (b *answerProver) findErasure(e *ledger.Entry) (*ledger.Entry, error) {
	envelope, isEncrypted := erasure.ParseEnvelope(e.ContentType)
	if !isEncrypted || !b.Values {
		return nil, nil
	}
	found, err := b.view.Get(erasure.StatusKey(envelope.Key.Subject), b.Statement.Checkpoint.Size-1, false)
	if err != nil || found == nil || !system.IsRecord(&found.Record) {
		return nil, err
	}
	status, err := erasure.ParseStatus(found.Value)
	if err != nil || !status.IsErased(envelope.Key) {
		return nil, err
	}
	return found, nil
}

func (b *answerProver) readKeys() error {
	n := len(b.Question.Keys)
	b.records, b.Statement.Leaves = slices.Grow(b.records, n), make([]merkle.Hash, 0, n)
	for keys := range slices.Chunk(b.Question.Keys, stateproof.MaxKeys) {
		found, err := b.lookUpKeys(keys)
		if err != nil {
			return err
		}
		for _, e := range found {
			if e == nil {
				b.Statement.Results = append(b.Statement.Results, 0)
			} else if err := b.addResult(*e); err != nil {
				return err
			}
		}
	}
	return nil
}

// lookUpKeys returns the version of each key, or nil. It overlaps the lookups that need the object store.
func (b *answerProver) lookUpKeys(keys []stateproof.KeyAt) ([]*ledger.Entry, error) {
	found := make([]*ledger.Entry, len(keys))
	var cold []int
	for i, k := range keys {
		e, err := b.lookUpKey(k, true)
		if err == sstable.ErrNotCached {
			cold = append(cold, i)
		} else if err != nil {
			return nil, err
		}
		found[i] = e
	}
	err := b.ledger.ForEach(len(cold), len(cold) > 1, func(i int) (err error) {
		found[cold[i]], err = b.lookUpKey(keys[cold[i]], false)
		return err
	})
	return found, err
}

func (b *answerProver) lookUpKey(k stateproof.KeyAt, avoidsStore bool) (*ledger.Entry, error) {
	size := min(b.Proof.Size, cmp.Or(k.Before, b.Proof.Size))
	if size == 0 {
		return nil, nil
	}
	return b.view.Get([]byte(k.Key), size-1, avoidsStore)
}

func (b *answerProver) readHistory() error {
	wanted := b.Question.Limit + 1 // One more version shows whether the page is the last.
	return b.readList(b.ledger.History(b.Question.Key, b.Proof.Size, wanted))
}

func (b *answerProver) readRange() error {
	q := b.Question
	spans := b.Scope.Spans(q.Span)
	if q.Reverse {
		slices.Reverse(spans)
	}
	for _, span := range spans {
		opts := ledger.ScanOptions{Reverse: q.Reverse, AsOf: b.Proof.Size - 1, Yield: b.report, AllDeletes: q.Superseded}
		opts.Start, opts.End = b.prover.withoutIndexes(span.Start, span.End)
		if err := b.readList(b.ledger.Scan(opts)); err != nil || b.Statement.More {
			return err
		}
	}
	return nil
}

// readList adds the entries of an iterator to the results, until the page is full.
func (b *answerProver) readList(it ledger.Iterator, err error) error {
	if err != nil {
		return err
	}
	defer it.Close()
	for it.LeaveLarge(); err == nil && it.Next(); {
		e, s := *it.Entry(), &b.Statement
		if system.IsRecord(&e.Record) && b.Question.Kind != stateproof.AskHistory {
			err = b.report()
			continue
		}
		n := uint64(len(s.Results))
		held := b.size.LeafBytes + b.size.ValueBytes
		isFull := held >= b.Bytes || b.ledger.Thresholds().IsReached("prove.maxProofValueBytes", held, maxProofValueBytes)
		s.More = n == b.Question.Limit || (n > 0 && isFull)
		if s.More {
			break
		}
		if b.Question.Values && e.ValueSize < largeProofValue { // The iterator reuses its memory.
			e.Key, e.Value = bytes.Clone(e.Key), bytes.Clone(e.Value)
		}
		err = b.addResult(e)
	}
	return cmp.Or(err, it.Err())
}

func (b *answerProver) readQuery() error {
	s := &b.Statement
	s.Definition, s.Exact = b.Index.Encode(true), true
	if s.Size == 0 {
		return nil
	}
	opts, err := b.Query(s.Size)
	if err != nil {
		return err
	}
	found := &extractResult{values: b.Question.Values, progress: b.Progress}
	page, err := b.prover.readAnswer(&opts, found)
	if !bytes.Equal(page.Start, opts.Query.Span.Start) {
		s.Cursor = page.Start
	} else if !bytes.Equal(page.End, opts.Query.Span.End) {
		s.Cursor = page.End
	}
	s.More, s.Uncovered, s.Exact = s.Cursor != nil, opts.Uncovered, opts.IsExact
	s.Supplement = index.SupplementNumber(opts.Query.Supplement)
	for i := 0; i < len(found.versions) && err == nil; i++ {
		err = b.addResult(found.versions[i])
	}
	return err
}

// addResult is like add for the next result.
func (b *answerProver) addResult(e ledger.Entry) error {
	record, err := b.add(e, b.Question.Values)
	leaf := e.Leaf // A lookup in a memtable has it.
	if b.Question.Kind != stateproof.AskKeys {
		b.Proof.addBatch(&e)
	}
	if b.Question.Kind != stateproof.AskKeys || leaf == (merkle.Hash{}) {
		leaf = merkle.LeafHash(record)
	}
	s := &b.Statement
	s.Results, s.Leaves = append(s.Results, e.Seq+1), append(s.Leaves, leaf)
	return err
}

// add adds an entry to the proof, and returns its record. With withValue, it retains the memory of e.
func (b *answerProver) add(e ledger.Entry, withValue bool) ([]byte, error) {
	record, err := ledger.EncodeRecord(e)
	if withValue && b.Values {
		b.prover.addPut(&b.Proof, &e, &b.size)
	}
	b.records, b.size.LeafBytes = append(b.records, record), b.size.LeafBytes+len(record)
	if err != nil {
		return record, err
	}
	if len(b.records)%yieldProofKeys == 0 {
		err = b.report()
	}
	return record, err
}
