package feed

import (
	"bytes"
	"context"
	"sync"

	"github.com/scribe-ledger/scribe/ledger"
)

// Walk is an iterator that can be paused.
type Walk struct {
	ledger Source
	order  order
	entry  ledger.Entry  // a copy, because the iterator's entry would keep the iterator alive
	key    []byte        // backing array of entry.Key
	last   *ledger.Entry // &entry once the current part has yielded an entry
	err    error

	mu      sync.Mutex // guards changes to paused and, while paused, the it and unwatch fields
	paused  bool
	it      ledger.Iterator
	unwatch func() bool // cancels the wait for a newer view; nil until the iterator's first pause
}

// order defines the sequence of entries in a walk, as one or more parts.
type order interface {
	// open returns an iterator over the current part, starting after last, or at the beginning if
	// last is nil.
	open(l Source, last *ledger.Entry) (ledger.Iterator, error)
	// isDone reports whether no entries follow last.
	isDone(last *ledger.Entry) bool
	// endPart is called when an iterator is exhausted.
	endPart()
	// clone returns an independent order at the same position.
	clone() order
}

// Next advances to the next entry and reports whether there is one.
func (w *Walk) Next() bool {
	w.resume()
	for w.err == nil && !w.order.isDone(w.last) {
		if w.it == nil {
			it, err := w.order.open(w.ledger, w.last)
			w.err = err
			if err != nil {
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
		w.err, w.last = w.it.Err(), nil
		w.order.endPart()
		w.closeIterator()
	}
	return false
}

// Entry returns the current entry. It remains valid until the walk yields another entry; its value
// is valid only until the next call to Next.
func (w *Walk) Entry() *ledger.Entry { return &w.entry }

// Rest returns a separate walk over the entries that follow the current one.
func (w *Walk) Rest() *Walk {
	rest := &Walk{ledger: w.ledger, order: w.order.clone(), err: w.err}
	if w.last != nil {
		rest.entry.Seq, rest.entry.Key = w.last.Seq, bytes.Clone(w.last.Key)
		rest.last = &rest.entry
	}
	return rest
}

// Err returns the error that ended the walk early, if any.
func (w *Walk) Err() error { return w.err }

// Load reads the current entry's value if it was omitted.
func (w *Walk) Load() (err error) {
	e := &w.entry
	if e.Value != nil || e.ValueSize == 0 {
		return nil
	}
	w.resume()
	if w.it != nil {
		e.Value, err = w.it.Value()
		return err
	}
	whole, err := w.ledger.Get(e.Key, ledger.Selector{Kind: ledger.BySeq, Seq: e.Seq})
	if err != nil {
		return err
	}
	e.Value = whole.Value
	return nil
}

// Pause indicates that the next call to Next or Load may be delayed. The current entry remains
// valid.
func (w *Walk) Pause() {
	w.mu.Lock()
	w.paused = true
	if w.it != nil && w.unwatch == nil {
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
		_ = w.it.Close() // same error as Err
	}
	w.it, w.unwatch = nil, nil
}

// Close ends the walk.
func (w *Walk) Close() {
	w.resume()
	w.closeIterator()
}
