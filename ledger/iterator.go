package ledger

import "context"

// Iterator walks entries. Use: for it.Next() { it.Entry() }; if err := it.Err() …; always Close. The entry and its
// slices are valid until the next call of Next or Close.
type Iterator interface {
	Next() bool
	Entry() *Entry
	Err() error
	Close() error
	// LeaveLarge has Next leave out the large values of segments, and Value reads that of the current entry.
	LeaveLarge()
	Value() ([]byte, error)
	// Current is done once the ledger has a newer view. From then on the open iterator may alone keep memtables and files.
	Current() context.Context
}

// iterator is what all iterators have. It implements Iterator but for Next.
type iterator struct {
	ledger *Ledger
	view   *view
	lazy   bool // Next reads no large value
	entry  *Entry
	source valueSource // of entry; may be nil where that has its value
	err    error
}

type valueSource interface{ Value() ([]byte, error) }

// show makes e the current entry.
func (it *iterator) show(e *Entry, source valueSource) bool {
	if it.entry, it.source = e, source; !it.lazy && e.Value == nil {
		e.Value, it.err = it.Value()
	}
	return it.err == nil
}

func (it *iterator) Value() ([]byte, error) {
	if it.entry.Value != nil || it.entry.ValueSize == 0 {
		return it.entry.Value, nil
	}
	value, err := it.source.Value()
	it.ledger.damage.report(err)
	return value, err
}

func (it *iterator) LeaveLarge()              { it.lazy = true }
func (it *iterator) Current() context.Context { return it.view.current }
func (it *iterator) Entry() *Entry            { return it.entry }
func (it *iterator) Err() error               { return it.err }

// Close lets the segments go. It may be called more than once.
func (it *iterator) Close() error {
	if it.view != nil {
		it.view.release()
		it.view, it.entry, it.source = nil, nil, nil
	}
	return it.err
}
