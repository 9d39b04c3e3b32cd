package ledger

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/extractfile"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxChanges and maxChangeBytes limit the records of one result of ProveChanges.
const maxChanges, maxChangeBytes = 4096, 1 << 20

// recordExtract records x, and returns it as the ledger has it.
func (l *Ledger) recordExtract(ctx context.Context, x *stateproof.Extract, pads int, record ExtractRecorder) (*storedExtract, error) {
	if len(x.Key()) > tlog.MaxKeyBytes {
		return nil, fmt.Errorf("%w: its prefixes and bounds have more than about 2,900 bytes together", ErrNoExtract)
	}
	seq, err := record(ctx, x, pads)
	if err != nil {
		return nil, err
	}
	l.metrics.extracts.Inc()
	stored, err := l.extractAt(seq)
	if err == nil && stored.Nonce != x.Nonce {
		err = fmt.Errorf("%w: entry %d records another one", ErrNoExtract, seq)
	}
	return stored, err
}

// checkpointOverRecord returns a checkpoint that covers entry seq and, if it can, the client's pin.
func (l *Ledger) checkpointOverRecord(seq, pin uint64, cover Cover) (sign.Signed, error) {
	if pin > 0 && pin <= l.NextSeq() {
		seq = max(seq, pin-1)
	}
	return l.prover.checkpointOver(seq, cover)
}

// recordSelection records x as the extract of exactly these canonical records, in their order. It
// returns an earlier record of the same statement instead, if that is at or after minSeq.
func (l *Ledger) recordSelection(ctx context.Context, x *stateproof.Extract, records [][]byte, pads int, minSeq uint64, record ExtractRecorder) (*storedExtract, error) {
	var tree tlog.Frontier
	for _, r := range records {
		tree.Append(merkle.LeafHash(r))
	}
	x.Count, x.Root = tree.Size(), tree.Root()
	id := statementOf(*x, pads)
	if seq, ok := l.extracts.recent.find(id); ok && seq >= minSeq {
		if stored, err := l.extractAt(seq); err == nil && statementOf(*stored.Extract, pads) == id {
			return stored, nil
		}
	}
	stored, err := l.recordExtract(ctx, x, pads, record)
	if err == nil {
		l.extracts.recent.add(id, stored.record.seq)
	}
	return stored, err
}

// statementOf identifies an extract with its pads, whatever its nonce.
func statementOf(x stateproof.Extract, pads int) merkle.Hash {
	x.Nonce = [16]byte{byte(pads)}
	return sha256.Sum256(x.Key())
}

// recentStatements remembers the seqs of extract records, so that a repeated question appends nothing.
type recentStatements struct {
	mu   sync.Mutex
	seqs map[merkle.Hash]uint64
}

const maxRecentStatements = 1 << 15

func (r *recentStatements) find(id merkle.Hash) (uint64, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	seq, ok := r.seqs[id]
	return seq, ok
}

func (r *recentStatements) add(id merkle.Hash, seq uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seqs == nil || len(r.seqs) == maxRecentStatements {
		r.seqs = make(map[merkle.Hash]uint64)
	}
	r.seqs[id] = seq
}

// proveSelection completes p as the proof that shows all records of x.
func (l *Ledger) proveSelection(p *StateProof, x *storedExtract, records [][]byte, pin uint64, cover Cover) error {
	signed, err := l.checkpointOverRecord(x.record.seq, pin, cover)
	if err != nil {
		return err
	}
	part := stateproof.Part{RecordSeq: x.record.seq, Records: records}
	for i := range x.Count {
		part.Ordinals = append(part.Ordinals, i)
	}
	p.Checkpoint, p.Size, p.Sorted = signed.Note, x.Size, x.Size
	p.Entries, p.Parts = []stateproof.Entry{{Record: x.record.record}}, []stateproof.Part{part}
	err = l.prover.completeState(p, &stateproof.Held{Pin: pin}, &signed)
	p.LastLeaf = merkle.Hash{} // it may be outside the scope
	return err
}

// ChangesOptions configures ProveChanges.
type ChangesOptions struct {
	Scope    stateproof.Scope
	From     uint64                   // the first seq, which must exist
	Pin      uint64                   // the size of the client's checkpoint, or 0
	Progress func(EvidenceSize) error // as in StateProofOptions
}

// ProveChanges proves a page of the puts and deletes of a scope.
func (l *Ledger) ProveChanges(ctx context.Context, opts ChangesOptions, record ExtractRecorder, cover Cover) (*StateProof, error) {
	x := &stateproof.Extract{Kind: stateproof.ExtractVersions, Scope: opts.Scope, First: opts.From, Size: l.NextSeq()}
	records, err := l.readChanges(x, opts.Progress)
	if err != nil {
		return nil, err
	}
	return l.proveRecords(ctx, x, records, x.Size-1, opts.Pin, record, cover)
}

// ProveSizeAt proves how many entries have a time of at most t. pin is as in ChangesOptions.
func (l *Ledger) ProveSizeAt(ctx context.Context, t int64, pin uint64, record ExtractRecorder, cover Cover) (*StateProof, error) {
	next := l.NextSeq()
	n, err := l.SeqAtTime(t)
	if err != nil {
		return nil, err
	}
	x := &stateproof.Extract{Kind: stateproof.ExtractPeriod, First: n, Size: n, Since: t + 1}
	return l.proveRecords(ctx, x, nil, min(n, next-1), pin, record, cover)
}

// proveRecords records and proves x with these records, and with the time of entry timed as x.Until.
func (l *Ledger) proveRecords(ctx context.Context, x *stateproof.Extract, records [][]byte, timed, pin uint64, record ExtractRecorder, cover Cover) (*StateProof, error) {
	e, err := l.peekEntry(timed)
	if err != nil {
		return nil, err
	}
	if x.Until = e.Time; x.Kind == stateproof.ExtractPeriod {
		x.Until = min(x.Until, x.Since)
	}
	stored, err := l.recordSelection(ctx, x, records, 1, 0, record)
	if err != nil {
		return nil, err
	}
	p := new(StateProof)
	return p, l.proveSelection(p, stored, records, pin, cover)
}

// readChanges returns the sorted candidates of x, after reducing x.Size to one page.
func (l *Ledger) readChanges(x *stateproof.Extract, progress func(EvidenceSize) error) (records [][]byte, _ error) {
	it, err := l.Entries(EntriesOptions{From: x.First, End: x.Size, Only: selectionOf(x.Scope, stateproof.Span{})})
	if err != nil {
		return nil, err
	}
	defer it.Close()
	for size := 0; it.Next(); {
		e := it.Entry()
		if len(records) == maxChanges || size >= maxChangeBytes {
			x.Size = e.Seq
			break
		}
		if x.IsCandidate(&e.Record) {
			record, err := encodeRecord(*e)
			if err == nil && progress != nil && len(records)%yieldProofKeys == 0 {
				err = progress(EvidenceSize{LeafBytes: size})
			}
			if err != nil {
				return nil, err
			}
			records, size = append(records, record), size+len(record)
		}
	}
	slices.SortFunc(records, extractfile.Compare)
	return records, it.Err()
}
