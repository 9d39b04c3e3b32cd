package ledger

import (
	"context"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/extractfile"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// maxChanges and maxChangeBytes limit the records of one result of ProveChanges.
const maxChanges, maxChangeBytes = 4096, 1 << 20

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
	x.Until = e.Time
	if x.Kind == stateproof.ExtractPeriod {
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
			if err != nil {
				return nil, err
			}
			if progress != nil && len(records)%yieldProofKeys == 0 {
				if err := progress(EvidenceSize{LeafBytes: size}); err != nil {
					return nil, err
				}
			}
			records, size = append(records, record), size+len(record)
		}
	}
	slices.SortFunc(records, extractfile.Compare)
	return records, it.Err()
}

// ExtractPage is like ExtractAnswer, but returns a state proof for a client whose checkpoint has pin
// entries. The last of its puts is the definition.
func (l *Ledger) ExtractPage(ctx context.Context, opts QueryExtractOptions, pin uint64, record ExtractRecorder, cover Cover) (*StateProof, error) {
	x, s, err := l.selectAnswer(&opts)
	if err != nil {
		return nil, err
	}
	stored, err := l.recordSelection(ctx, x, s.records, 1, s.minSeq, record)
	if err != nil {
		return nil, err
	}
	p := &StateProof{Puts: make([]Entry, 1)}
	p.Puts[0].Seq, p.Puts[0].Value = stored.record.seq, opts.Query.Index.Encode(true)
	if opts.Values {
		var size EvidenceSize
		for i := range s.versions {
			l.addPut(p, &s.versions[i], &size)
			p.addBatch(&s.versions[i])
		}
	}
	return p, l.proveSelection(p, stored, s.records, pin, cover)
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

// checkpointOverRecord returns a checkpoint that covers entry seq and, if it can, the client's pin.
func (l *Ledger) checkpointOverRecord(seq, pin uint64, cover Cover) (sign.Signed, error) {
	if pin > 0 && pin <= l.NextSeq() {
		seq = max(seq, pin-1)
	}
	return l.prover.checkpointOver(seq, cover)
}
