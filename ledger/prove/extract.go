package prove

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"

	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// ErrNoExtract is wrapped by the error for an extract that this member cannot make.
var ErrNoExtract = errors.New("cannot make an extract")

// An ExtractRecorder sets the nonce of x, and appends its record with that many pads on each side. It
// returns the record's seq once this ledger has it.
type ExtractRecorder func(ctx context.Context, x *stateproof.Extract, pads int) (seq uint64, _ error)

// A storedExtract is an extract with its record.
type storedExtract struct {
	*stateproof.Extract
	record *ledger.TreeRecord
}

// recordExtract records x, and returns it as the ledger has it.
func (pr *Prover) recordExtract(ctx context.Context, x *stateproof.Extract, pads int, record ExtractRecorder) (*storedExtract, error) {
	if len(x.Key()) > tlog.MaxKeyBytes {
		return nil, fmt.Errorf("%w: its prefixes and bounds have more than about 2,900 bytes together", ErrNoExtract)
	}
	seq, err := record(ctx, x, pads)
	if err != nil {
		return nil, err
	}
	pr.ledger.CountExtract()
	stored, err := pr.extractAt(seq)
	if err != nil {
		return stored, err
	}
	if string(stored.Key()) != string(x.Key()) {
		return stored, fmt.Errorf("%w: entry %d records another one", ErrNoExtract, seq)
	}
	return stored, nil
}

// recordSelection records x as the extract of exactly these canonical records, in their order. It
// returns an earlier record of the same statement instead, if that is at or after minSeq.
func (pr *Prover) recordSelection(ctx context.Context, x *stateproof.Extract, records [][]byte, pads int, minSeq uint64, record ExtractRecorder) (*storedExtract, error) {
	var tree tlog.Frontier
	for _, r := range records {
		tree.Append(merkle.LeafHash(r))
	}
	x.Count, x.Root = tree.Size(), tree.Root()
	id := statementOf(*x, pads)
	if seq, ok := pr.statements.find(id); ok && seq >= minSeq {
		if stored, err := pr.extractAt(seq); err == nil && statementOf(*stored.Extract, pads) == id {
			return stored, nil
		}
	}
	stored, err := pr.recordExtract(ctx, x, pads, record)
	if err != nil {
		return stored, err
	}
	pr.statements.add(id, stored.record.Seq, pr.ledger.Thresholds())
	return stored, nil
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

func (r *recentStatements) add(id merkle.Hash, seq uint64, thresholds *threshold.Set) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seqs == nil || thresholds.IsReached("prove.maxRecentStatements", len(r.seqs), maxRecentStatements) {
		r.seqs = make(map[merkle.Hash]uint64)
	}
	r.seqs[id] = seq
}

// extractAt returns the extract that entry seq records. The result is never nil.
func (pr *Prover) extractAt(seq uint64) (*storedExtract, error) {
	x := &storedExtract{record: &ledger.TreeRecord{Seq: seq}}
	e, err := pr.peekEntry(seq)
	if err != nil {
		return x, err
	}
	x.Extract = stateproof.ParseExtract(&e.Record)
	if x.Extract == nil {
		return x, fmt.Errorf("%w: entry %d records none", ErrNoExtract, seq)
	}
	x.record.Canonical, err = ledger.EncodeRecord(*e)
	return x, err
}

// peekEntry returns an entry that an extract needs, possibly without its value.
func (pr *Prover) peekEntry(seq uint64) (e *ledger.Entry, _ error) {
	size := pr.ledger.NextSeq()
	v, err := pr.ledger.Acquire()
	if err != nil {
		return nil, err
	}
	defer v.Release()
	if seq < size {
		e, err = v.EntryAt(seq)
	}
	if err != nil {
		return e, err
	}
	if e == nil {
		return e, fmt.Errorf("%w: the ledger has no entry %d", ErrNoExtract, seq)
	}
	return e, nil
}

// selectionOf returns the keys of span that are in scope.
func selectionOf(scope stateproof.Scope, span stateproof.Span) *ledger.Selection {
	only := new(ledger.Selection)
	for _, part := range scope.Spans(span) {
		only.Spans = append(only.Spans, ledger.KeySpan(part))
	}
	return only
}
