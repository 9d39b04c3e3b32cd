package ledger

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/extractfile"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// ProveScope is like ProveState, but uses extracts of a scope, so the proof shows nothing outside it. The
// scope must have the requested keys. ProveScope records an extract unless earlier ones give the current
// answer. It also returns ErrNoExtract, ErrExtractPending once ctx has ended, and the errors of record.
func (l *Ledger) ProveScope(ctx context.Context, scope stateproof.Scope, opts StateProofOptions, record ExtractRecorder, cover Cover) (_ *StateProof, err error) {
	defer func() { l.corruption.report(err) }()
	for next := l.NextSeq(); ctx.Err() == nil; {
		c, links, err := l.extracts.chainOf(scope)
		if err != nil {
			return nil, err
		}
		isOutdated, err := l.isOutdated(scope, &opts.Request, sizeOfChain(links), next)
		if err == nil && isOutdated {
			err = l.extracts.extend(ctx, c, links, scope, record)
		} else if err == nil {
			b := &stateProver{StateProofOptions: opts, ledger: l, proof: new(StateProof), isScoped: true}
			if err = b.proveFromExtracts(links, cover); err == nil {
				return b.proof, nil
			}
		}
		if err != nil && !l.extracts.discardAfter(err, c, links) {
			return nil, l.segments.unlessClosed(err)
		}
	}
	return nil, ErrExtractPending
}

// isOutdated reports whether extracts of the first size entries do not answer r in a ledger of next entries.
func (l *Ledger) isOutdated(scope stateproof.Scope, r *stateproof.Request, size, next uint64) (bool, error) {
	switch {
	case size < max(1, r.AtLeast):
		return true, nil
	case size >= next || r.AsOf > 0 || r.WholeLedger:
		return size < min(next, cmp.Or(r.AsOf, next)), nil
	}
	v, err := l.acquire()
	if err != nil {
		return false, err
	}
	defer v.release()
	if t := v.tableOf(size); t != nil && t.isCold() { // one extension saves later proofs these reads
		return true, nil
	}
	keys := slices.Clip(r.Keys)
	for _, h := range r.Histories {
		keys = append(keys, h.Key)
	}
	for _, key := range keys {
		if x, err := v.newestVersion(key, size, next-1); err != nil || x.Exists {
			return true, err
		}
	}
	for _, x := range r.Ranges {
		if hasChanged, err := l.HasChanged(scope, x.Span, size); hasChanged || err != nil {
			return true, err
		}
	}
	return false, nil
}

// HasChanged reports whether a key of span that is in scope has a version from seq from on.
func (l *Ledger) HasChanged(scope stateproof.Scope, span stateproof.Span, from uint64) (bool, error) {
	it, err := l.Entries(EntriesOptions{From: from, Only: selectionOf(scope, span), KeysOnly: true})
	if err != nil {
		return false, err
	}
	defer it.Close()
	return it.Next(), it.Err()
}

// proveFromExtracts builds the proof from a scope's chain.
func (b *stateProver) proveFromExtracts(links []*storedExtract, cover Cover) (err error) {
	l, p := b.ledger, b.proof
	p.Size = min(sizeOfChain(links), cmp.Or(b.AsOf, math.MaxUint64))
	for _, x := range links {
		if x.First >= p.Size {
			break
		}
		r, release, err := l.extracts.open(x)
		defer release()
		if err != nil {
			return err
		}
		b.chain = append(b.chain, link{sortedTree: extractTree{r, x.Count}, Descriptor: x.Descriptor(), record: x.record})
	}
	if b.signed, err = l.checkpointOverRecord(b.chain.sizeWithRecords(false)-1, b.Held.Pin, cover); err != nil {
		return err
	}
	p.Checkpoint, p.Sorted, b.pending, b.meter.progress = b.signed.Note, b.chain.size(), slices.Clone(b.Keys), b.Progress
	b.part(0)
	if err := b.proveParts(); err != nil {
		return err
	}
	if err := b.loadValues(); err != nil {
		return err
	}
	err = l.prover.completeState(p, &b.Held, &b.signed)
	p.LastLeaf = merkle.Hash{} // it may be outside the scope
	return err
}

// loadValues reads the values and the batches of the requested versions, which extracts lack.
func (b *stateProver) loadValues() error {
	if err := b.meter.report(); err != nil {
		return err
	}
	v, err := b.ledger.acquire()
	if err != nil {
		return err
	}
	defer v.release()
	if err := b.ledger.segments.forShares(len(b.unloaded), slices.ContainsFunc(v.tables, (*table).isCold), func(from, to int) error {
		for i := from; i < to; i++ {
			want := &b.unloaded[i]
			e, err := v.get(want.Key, want.Seq, true)
			if err != nil || e == nil || e.Seq != want.Seq {
				return cmp.Or(err, ErrRebuilding)
			}
			*want = *e
		}
		return nil
	}); err != nil {
		return err
	}
	var size EvidenceSize
	for i := range b.unloaded {
		b.ledger.addPut(b.proof, &b.unloaded[i], &size)
		b.proof.addBatch(&b.unloaded[i])
	}
	return nil
}

// An extractTree is the sortedTree of an extract. Its entries have no values.
type extractTree struct {
	*extractfile.Reader
	count uint64
}

func (t extractTree) Find(key []byte, maxSeq uint64) (e Entry, ordinal uint64, found bool, err error) {
	if ordinal, err = t.Search(key, maxSeq); err == nil && ordinal < t.count {
		e, err = t.At(ordinal, true)
	}
	return e, ordinal, e.Key != nil && bytes.Equal(e.Key, key), err
}

func (t extractTree) At(ordinal uint64, _ bool) (e Entry, _ error) {
	record, err := t.Reader.At(ordinal)
	if err != nil {
		return e, err
	}
	if e.Record, err = tlog.ParseRecord(record); err != nil {
		return e, t.corruptError(err.Error())
	}
	return e, nil
}

func (extractTree) Inclusion(uint64) ([]merkle.Hash, error) { return nil, merkle.ErrRange } // only JSON proofs need it

func (t extractTree) get(key []byte, _, maxSeq uint64, _ bool) (*Entry, error) {
	e, _, found, err := t.Find(key, maxSeq)
	if !found {
		return nil, err
	}
	return &e, nil
}

func (t extractTree) scan() entryScan { return &ordinalScan{tree: t, end: t.count} }

func (extractTree) isCold() bool { return false }

func (extractTree) wrapError(err error) error { return err }

func (extractTree) corruptError(reason string) error {
	return fmt.Errorf("%w: %s", extractfile.ErrUnreadable, reason)
}
