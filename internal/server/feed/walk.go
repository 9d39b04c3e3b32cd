package feed

import (
	"cmp"
	"context"
	"sync"

	"github.com/scribe-ledger/scribe/ledger"
)

// Walk is an iterator that can be paused.
type Walk struct {
	ledger Source
	order  order
	entry  ledger.Entry  // a copy, since the iterator's own one keeps all of the iterator
	key    []byte        // the memory of entry.Key
	last   *ledger.Entry // entry, once the present part has shown one
	err    error

	mu      sync.Mutex // guards it and unwatch while paused is set, and changes of paused
	paused  bool
	it      ledger.Iterator
	unwatch func() bool // ends the wait for a newer view; nil before the iterator's first pause
}

// order is the entries of a walk, in one or more parts.
type order interface {
	// open returns an iterator over the present part behind last, or over all of it for nil.
	open(l Source, last *ledger.Entry) (ledger.Iterator, error)
	// done says that nothing follows last.
	done(last *ledger.Entry) bool
	// endPart is called when an iterator has ended.
	endPart() error
}

// Next moves one entry on.
func (w *Walk) Next() bool {
	w.resume()
	for w.err == nil && !w.order.done(w.last) {
		if w.it == nil {
			it, err := w.order.open(w.ledger, w.last)
			if w.err = err; err != nil {
				break
			}
			w.it = it
			it.LeaveLarge()
		}
		if w.it.Next() {
			w.entry, w.last = *w.it.Entry(), &w.entry
			w.key = append(w.key[:0], w.entry.Key...)
			w.entry.Key = w.key
			return true
		}
		w.err, w.last = cmp.Or(w.it.Err(), w.order.endPart()), nil
		w.closeIterator()
	}
	return false
}

// Entry is the entry that was shown last. It is valid until the next one is, and its value until the next call of Next.
func (w *Walk) Entry() *ledger.Entry { return &w.entry }

// Err is what has ended the walk early.
func (w *Walk) Err() error { return w.err }

// Load gives the entry its value, if that was left out.
func (w *Walk) Load() (err error) {
	e := &w.entry
	if e.Value != nil || e.ValueSize == 0 {
		return nil
	}
	if w.resume(); w.it != nil {
		e.Value, err = w.it.Value()
		return err
	}
	whole, err := w.ledger.Get(e.Key, ledger.Selector{Kind: ledger.BySeq, Seq: e.Seq})
	if err == nil {
		e.Value = whole.Value
	}
	return err
}

// Pause says that the next call of Next or Load may be long in coming. The entry stays valid.
func (w *Walk) Pause() {
	w.mu.Lock()
	if w.paused = true; w.it != nil && w.unwatch == nil {
		w.unwatch = context.AfterFunc(w.it.Current(), w.closeOutdated)
	}
	w.mu.Unlock()
	w.closeOutdated()
}

func (w *Walk) resume() {
	if w.paused {
		w.mu.Lock()
		w.paused = false
		w.mu.Unlock()
	}
}

func (w *Walk) closeOutdated() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.paused && w.it != nil && w.it.Current().Err() != nil {
		w.closeIterator()
	}
}

func (w *Walk) closeIterator() {
	if w.unwatch != nil {
		w.unwatch()
	}
	if w.it != nil {
		_ = w.it.Close() // it repeats Err
	}
	w.it, w.unwatch = nil, nil
}

// Close ends the walk.
func (w *Walk) Close() {
	w.resume()
	w.closeIterator()
}
