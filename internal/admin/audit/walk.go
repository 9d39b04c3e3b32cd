package audit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// walked is what a walk through a segment has found, beside the roots in the forest and the leaves in order.
type walked struct {
	entries, valueBytes uint64
	records             []record
	damage              []pieceDamage
}

// pieceDamage is why a piece of a segment's file did not verify.
type pieceDamage struct {
	first, end uint64 // ordinals
	err        error
}

// pieceWalk is the walk through one piece. Those of all pieces go on at the same time, and take turns where order counts.
type pieceWalk struct {
	sheaf
	leaf  leafHasher
	found walked
	order orderCheck
}

// walk verifies a segment's file with all processors, and takes its leaves to the forest and into the order of seqs. Damage is in what
// it returns; an error is one of the source, or the context's. progress is told how many entries more were read.
func walk(ctx context.Context, t *sstable.Table, f *forest, leaves *seqOrder, progress func(entries int)) (found walked, err error) {
	v, err := t.Verification()
	if err != nil {
		return found, err
	}
	v.OwnTree = true // the forest has it
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var wg sync.WaitGroup
	idle := make(chan *pieceWalk, 2*runtime.GOMAXPROCS(0)) // more than processors: some wait for their turn
	for range cap(idle) {
		idle <- &pieceWalk{}
	}
	var last orderCheck
	taken, joined := closed(), closed()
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
			err := w.read(ctx, v, n)
			if err == nil {
				w.sort(f)
			}
			<-takeTurn
			if err == nil {
				err = w.place(leaves, &last, t.Info().ID)
			}
			progress(int(end - first))
			close(took)
			if err == nil {
				w.hash()
			}
			<-joinTurn
			defer close(didJoin)
			switch {
			case err == nil:
				w.join()
				found.add(&w.found)
			case isDamage(err):
				found.damage = append(found.damage, pieceDamage{first, end, err})
			default:
				stop(err)
			}
		})
	}
	wg.Wait()
	if err := context.Cause(ctx); err != nil {
		return found, err
	}
	if len(found.damage) > 0 {
		return found, nil
	}
	if err := v.Finish(ctx); isDamage(err) {
		found.damage = append(found.damage, pieceDamage{err: err})
	} else if err != nil {
		return found, err
	}
	return found, nil
}

// leafHasher computes the leaves of records, one after the other.
type leafHasher struct {
	hasher merkle.Hasher
	record []byte
}

// of is the leaf of a record. An impossible record gets a leaf that no tree has: the zero hash stands for an entry that is not there.
func (h *leafHasher) of(r *tlog.Record) merkle.Hash {
	var err error
	if h.record, err = tlog.AppendRecord(h.record[:0], r); err != nil {
		return merkle.EmptyRoot()
	}
	return h.hasher.Leaf(h.record)
}

func closed() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}

func isDamage(err error) bool { return errors.As(err, new(*vfs.CorruptError)) }

func (w *walked) add(o *walked) {
	w.entries, w.valueBytes = w.entries+o.entries, w.valueBytes+o.valueBytes
	w.records = append(w.records, o.records...)
}

// read verifies a piece, and keeps the leaves.
func (w *pieceWalk) read(ctx context.Context, v *sstable.Verification, n int) error {
	w.reset()
	w.found, w.order = walked{}, orderCheck{}
	var wrong error
	err := v.Piece(ctx, n, func(e *sstable.Entry) merkle.Hash {
		leaf := w.leaf.of(&e.Record)
		w.add(e.Seq, leaf)
		w.found.entries++
		w.found.valueBytes += e.ValueSize
		if err := w.order.next(&place{e.Op, e.Seq, e.Key}); err != nil && wrong == nil {
			wrong = err
		}
		if e.Op == tlog.OpSegment {
			r, err := recordOf(&e.Record, e.Value)
			if err != nil && wrong == nil {
				wrong = fmt.Errorf("segment entry %d: %w", e.Seq, err)
			}
			w.found.records = append(w.found.records, r)
		}
		return leaf
	})
	if err == nil && wrong != nil {
		err = &vfs.CorruptError{Reason: wrong.Error()}
	}
	return err
}

// place is done for one piece after the other.
func (w *pieceWalk) place(leaves *seqOrder, last *orderCheck, segment string) error {
	if err := last.join(&w.order); err != nil {
		return damagef(segment, "%v", err)
	}
	for i, seq := range w.seqs {
		if err := leaves.put(seq, &w.leaves[i]); err != nil {
			return err
		}
	}
	w.take()
	return nil
}

// orderCheck holds entries to segment order: first segment entries by seq, then all others by key, within a key the newest first.
type orderCheck struct {
	any         bool
	first, last place
}

type place struct {
	op  tlog.Op
	seq uint64
	key []byte
}

// set makes it a copy.
func (p *place) set(o *place) { p.op, p.seq, p.key = o.op, o.seq, append(p.key[:0], o.key...) }

// before says whether it stands before another one.
func (p *place) before(o *place) bool {
	if p.op == tlog.OpSegment || o.op == tlog.OpSegment {
		return p.op == tlog.OpSegment && (o.op != tlog.OpSegment || p.seq < o.seq)
	}
	c := bytes.Compare(p.key, o.key)
	return c < 0 || c == 0 && p.seq > o.seq
}

// then says what is wrong with another one that stands behind it.
func (p *place) then(o *place) error {
	if !p.before(o) {
		return fmt.Errorf("entry %d stands behind entry %d, and belongs before it", o.seq, p.seq)
	}
	return nil
}

func (o *orderCheck) next(x *place) error {
	if !o.any {
		o.any = true
		o.first.set(x)
	} else if err := o.last.then(x); err != nil {
		return err
	}
	o.last.set(x)
	return nil
}

// join goes on with the entries that another check has seen.
func (o *orderCheck) join(next *orderCheck) error {
	if !next.any {
		return nil
	}
	if o.any {
		if err := o.last.then(&next.first); err != nil {
			return err
		}
	}
	o.any = true
	o.last.set(&next.last)
	return nil
}
