package audit

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"runtime"
	"sync"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// walkResult is the result of a pass over a segment. The pass stores the roots in the forest and
// the leaves in the sorter.
type walkResult struct {
	entries, valueBytes uint64
	records             []segmentRecord
	corruption          []chunkCorruption
}

// chunkCorruption records why a chunk of a segment file failed verification.
type chunkCorruption struct {
	first, end uint64 // ordinals
	err        error
}

// chunkWalker processes one chunk of a segment. Chunks are processed concurrently, except for the
// steps that depend on their order.
type chunkWalker struct {
	leafBatch
	leaf  leafHasher
	times []int64 // of the entries in the batch
	found walkResult
	rows  rowTally
	order orderCheck

	keep func(*sstable.Entry) // may be nil
	kept []*sstable.Entry
}

// walkSegment verifies a segment file in parallel and adds its entries to f, leaves and rows.
// Corruption is reported in the result; an error comes from the source or the context. progress
// receives the number of additional entries read. keep, if set, receives each catalogEntry in order.
func walkSegment(ctx context.Context, t *sstable.Table, f *forest, leaves *seqSorter, rows *rowTally,
	keep func(*sstable.Entry), progress func(entries int)) (found walkResult, err error) {
	v, err := t.Verification()
	if err != nil {
		return found, err
	}
	v.OwnTree = true // the forest computes the tree
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var wg sync.WaitGroup
	// more than the processors, since some wait for their turn
	idle := make(chan *chunkWalker, 2*runtime.GOMAXPROCS(0))
	for range cap(idle) {
		idle <- &chunkWalker{rows: rows.empty(), keep: keep}
	}
	var last orderCheck
	taken, joined := closedChan(), closedChan()
	for n := range v.Pieces() {
		w := <-idle
		if ctx.Err() != nil {
			break
		}
		takeTurn, joinTurn := taken, joined
		taken, joined = make(chan struct{}), make(chan struct{})
		took, didJoin := taken, joined
		wg.Go(func() {
			defer func() { idle <- w }()
			first, end := v.Ordinals(n)
			err := w.readChunk(ctx, t, f, v, n)
			if err == nil {
				w.groupByTree(f)
			}
			<-takeTurn
			if err == nil {
				err = w.commitLeaves(leaves, &last, t.Info().ID)
			}
			progress(int(end - first))
			close(took)
			if err == nil {
				w.hashGroups()
			}
			<-joinTurn
			defer close(didJoin)
			switch {
			case err == nil:
				w.appendToTrees()
				found.add(&w.found)
				rows.merge(&w.rows)
			case isCorruption(err):
				found.corruption = append(found.corruption, chunkCorruption{first, end, err})
			default:
				stop(err)
			}
		})
	}
	wg.Wait()
	if err := context.Cause(ctx); err != nil {
		return found, err
	}
	if len(found.corruption) > 0 {
		return found, nil
	}
	if err := v.Finish(ctx); isCorruption(err) {
		found.corruption = append(found.corruption, chunkCorruption{err: err})
	} else if err != nil {
		return found, err
	}
	return found, nil
}

// leafHasher computes leaf hashes, reusing its buffer.
type leafHasher struct {
	hasher merkle.Hasher
	record []byte
}

// hashRecord returns the leaf hash of r. For an invalid record it returns a random hash, which
// matches no leaf. A fixed placeholder would be unsafe, because a dishonest log could put it into
// its tree.
func (h *leafHasher) hashRecord(r *tlog.Record) merkle.Hash {
	var err error
	if h.record, err = tlog.AppendRecord(h.record[:0], r); err != nil || r.ValueSize > command.MaxValueBytesLimit {
		var placeholder merkle.Hash
		rand.Read(placeholder[:]) // never fails (crypto/rand)
		return placeholder
	}
	return h.hasher.Leaf(h.record)
}

func closedChan() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}

func isCorruption(err error) bool { return CorruptionReport(err) != nil }

func (w *walkResult) add(o *walkResult) {
	w.entries, w.valueBytes = w.entries+o.entries, w.valueBytes+o.valueBytes
	w.records = append(w.records, o.records...)
}

// readChunk verifies chunk n and collects its leaves.
func (w *chunkWalker) readChunk(ctx context.Context, t *sstable.Table, f *forest, v *sstable.Verification, n int) error {
	w.reset()
	w.kept = w.kept[:0]
	w.found, w.rows, w.order, w.times = walkResult{}, w.rows.empty(), orderCheck{}, w.times[:0]
	var wrong, unread error
	err := v.Piece(ctx, n, func(e *sstable.Entry) merkle.Hash {
		leaf := w.leaf.hashRecord(&e.Record)
		w.add(e.Seq, leaf)
		if w.keep != nil {
			unread = cmp.Or(unread, w.keepEntry(t, e, leaf))
		}
		w.addKey(f, &sortKey{e.Op, e.Seq, e.Key})
		w.times = append(w.times, e.Time)
		unread = cmp.Or(unread, w.rows.addStored(t, e))
		w.found.entries++
		w.found.valueBytes += e.ValueSize
		if err := w.order.checkNext(&sortKey{e.Op, e.Seq, e.Key}); err != nil && wrong == nil {
			wrong = err
		}
		if e.Op == tlog.OpSegment {
			r, err := parseRecord(&e.Record, e.Value)
			if err != nil && wrong == nil {
				wrong = fmt.Errorf("segment entry %d: %w", e.Seq, err)
			}
			w.found.records = append(w.found.records, r)
		} else if r, ok := parseFilterRecord(&e.Record); ok {
			w.found.records = append(w.found.records, r)
		}
		return leaf
	})
	if err == nil && wrong != nil {
		err = &vfs.CorruptError{Reason: wrong.Error()}
	}
	return cmp.Or(err, unread)
}

func (w *chunkWalker) keepEntry(t *sstable.Table, e *sstable.Entry, leaf merkle.Hash) error {
	whole, err := withValueForRules(t, e)
	if err != nil {
		return err
	}
	w.kept = append(w.kept, catalogEntry(whole, leaf))
	return nil
}

// commitLeaves checks the chunk's order against its predecessor and assigns its leaves their
// positions. It must be called in chunk order.
func (w *chunkWalker) commitLeaves(leaves *seqSorter, last *orderCheck, segment string) error {
	if err := last.appendChecked(&w.order); err != nil {
		return corruptionf(segment, "%v", err)
	}
	for i, seq := range w.seqs {
		if err := leaves.addEntry(seq, &w.leaves[i], w.times[i]); err != nil {
			return err
		}
	}
	for _, e := range w.kept {
		w.keep(e)
	}
	w.assignPositions()
	return nil
}

// orderCheck verifies the order of a segment's entries: segment records (OpSegment) by seq, then
// all other entries by key, newest first within a key.
type orderCheck struct {
	any         bool
	first, last sortKey
}

type sortKey struct {
	op  tlog.Op
	seq uint64
	key []byte
}

// copyFrom makes p a deep copy of o.
func (p *sortKey) copyFrom(o *sortKey) { p.op, p.seq, p.key = o.op, o.seq, append(p.key[:0], o.key...) }

// sortsBefore reports whether p precedes o in segment order.
func (p *sortKey) sortsBefore(o *sortKey) bool {
	if p.op == tlog.OpSegment || o.op == tlog.OpSegment {
		return p.op == tlog.OpSegment && (o.op != tlog.OpSegment || p.seq < o.seq)
	}
	c := bytes.Compare(p.key, o.key)
	return c < 0 || (c == 0 && p.seq > o.seq)
}

// checkPrecedes returns an error if o is out of order after p.
func (p *sortKey) checkPrecedes(o *sortKey) error {
	if !p.sortsBefore(o) {
		return fmt.Errorf("entry %d is stored after entry %d, but belongs before it", o.seq, p.seq)
	}
	return nil
}

func (o *orderCheck) checkNext(x *sortKey) error {
	if !o.any {
		o.any = true
		o.first.copyFrom(x)
	} else if err := o.last.checkPrecedes(x); err != nil {
		return err
	}
	o.last.copyFrom(x)
	return nil
}

// appendChecked extends o with the entries that next has checked.
func (o *orderCheck) appendChecked(next *orderCheck) error {
	if !next.any {
		return nil
	}
	if o.any {
		if err := o.last.checkPrecedes(&next.first); err != nil {
			return err
		}
	}
	o.any = true
	o.last.copyFrom(&next.last)
	return nil
}
