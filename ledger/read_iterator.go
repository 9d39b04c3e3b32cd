package ledger

import "context"

// An Iterator iterates over entries. Call Next until it returns false, check Err, and always call
// Close. The entry and its slices are valid until the next call to Next or Close.
type Iterator interface {
	Next() bool
	Entry() *Entry
	Err() error
	Close() error
	// LeaveLarge makes Next skip reading large values from segments. Value reads the current
	// entry's value on demand.
	LeaveLarge()
	Value() ([]byte, error)
	// Current returns a context that is done once the ledger has a newer view. From then on, the
	// open iterator may be the only thing retaining memtables and files.
	Current() context.Context
}

// iterator is the common part of all iterators. It implements Iterator except for Next.
type iterator struct {
	ledger *Ledger
	view   *view
	lazy   bool // Next does not read large values
	entry  *Entry
	source valueSource // reads entry's value; may be nil if entry already has it
	err    error
}

type valueSource interface{ Value() ([]byte, error) }

// setCurrent makes e the current entry.
func (it *iterator) setCurrent(e *Entry, source valueSource) bool {
	it.entry, it.source = e, source
	if !it.lazy && e.Value == nil {
		e.Value, it.err = it.Value()
	}
	return it.err == nil
}

func (it *iterator) Value() ([]byte, error) {
	if it.entry.Value != nil || it.entry.ValueSize == 0 {
		return it.entry.Value, nil
	}
	value, err := it.source.Value()
	it.ledger.corruption.report(err)
	return value, err
}

func (it *iterator) LeaveLarge()              { it.lazy = true }
func (it *iterator) Current() context.Context { return it.view.current }
func (it *iterator) Entry() *Entry            { return it.entry }
func (it *iterator) Err() error               { return it.err }

// Close releases the segments. It may be called more than once.
func (it *iterator) Close() error {
	if it.view != nil {
		it.view.release()
		it.view, it.entry, it.source = nil, nil, nil
	}
	return it.err
}
