package audit

import (
	"container/heap"
	"context"
	"io"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
)

// item is an entry reduced to its sort key and leaf hash.
type item struct {
	sortKey
	leaf  merkle.Hash
	entry *sstable.Entry // only from a keyStream
}

// stream yields items in segment order.
type stream interface {
	// next returns the next item, or nil at the end. The item is valid until the next call.
	next() (*item, error)
	close() error
}

// mergeStreams merges the streams and passes the leaf of each entry within the span to both f and
// put.
func mergeStreams(ctx context.Context, from []stream, within span, f *forest, put func(seq uint64, leaf *merkle.Hash) error) error {
	h := make(streamHeap, 0, len(from))
	for _, s := range from {
		if err := h.addStream(s); err != nil {
			return err
		}
	}
	var s leafBatch
	var order orderCheck
	for len(h) > 0 {
		x := h[0].head
		if within.first <= x.seq && x.seq <= within.last {
			if err := order.checkNext(&x.sortKey); err != nil {
				return err
			}
			if err := put(x.seq, &x.leaf); err != nil {
				return err
			}
			s.addKey(f, &x.sortKey)
			s.add(x.seq, x.leaf)
			if len(s.seqs) == bucketEntries {
				if err := ctx.Err(); err != nil {
					return err
				}
				s.flushTo(f)
			}
		}
		if err := h.advanceMin(); err != nil {
			return err
		}
	}
	s.flushTo(f)
	return nil
}

// streamHeap is a min-heap of non-empty streams, ordered by their next item.
type streamHeap []peekedStream

type peekedStream struct {
	stream
	head *item
}

func (h *streamHeap) addStream(s stream) error {
	x, err := s.next()
	if x != nil {
		heap.Push(h, peekedStream{s, x})
	}
	return err
}

// advanceMin advances the stream with the smallest item.
func (h *streamHeap) advanceMin() error {
	x, err := (*h)[0].next()
	if err != nil {
		return err
	}
	if x == nil {
		heap.Pop(h)
		return nil
	}
	(*h)[0].head = x
	heap.Fix(h, 0)
	return nil
}

// Len implements heap.Interface.
func (h streamHeap) Len() int { return len(h) }

// Less implements heap.Interface.
func (h streamHeap) Less(i, j int) bool {
	return h[i].head.sortsBefore(&h[j].head.sortKey)
}

// Swap implements heap.Interface.
func (h streamHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

// Push implements heap.Interface.
func (h *streamHeap) Push(x any) { *h = append(*h, x.(peekedStream)) }

// Pop implements heap.Interface.
func (h *streamHeap) Pop() any {
	n := len(*h) - 1
	x := (*h)[n]
	*h = (*h)[:n]
	return x
}

// tableStream is a stream over a segment file.
type tableStream struct {
	it   *sstable.ScanIter
	file io.Closer
	item item
}

func (s *tableStream) next() (*item, error) {
	if !s.it.Next() {
		return nil, s.it.Err()
	}
	e := s.it.Entry()
	own := *e
	own.ValueHash = merkle.Hash{} // do not trust the stored hash of a large value
	own.Sum()
	s.item = item{sortKey{e.Op, e.Seq, e.Key}, own.LeafHash(), nil}
	return &s.item, nil
}

func (s *tableStream) close() error { return s.file.Close() }

type memoryStream struct{ items []item }

func (s *memoryStream) next() (x *item, _ error) {
	if len(s.items) > 0 {
		x, s.items = &s.items[0], s.items[1:]
	}
	return x, nil
}

func (s *memoryStream) close() error { return nil }
