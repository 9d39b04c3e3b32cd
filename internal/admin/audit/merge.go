package audit

import (
	"container/heap"
	"context"
	"io"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
)

// item is an entry as far as the order of a segment and its tree need it.
type item struct {
	place
	leaf merkle.Hash
}

// stream gives items in segment order.
type stream interface {
	// next returns nil behind the last one. An item is valid until the next call.
	next() (*item, error)
	close() error
}

// gather merges streams, and takes the leaves of the entries of a span to the forest and, one by one, to put.
func gather(ctx context.Context, from []stream, within span, f *forest, put func(seq uint64, leaf *merkle.Hash) error) error {
	h := make(streams, 0, len(from))
	for _, s := range from {
		if err := h.add(s); err != nil {
			return err
		}
	}
	var s sheaf
	var order orderCheck
	for len(h) > 0 {
		x := h[0].head
		if within.first <= x.seq && x.seq <= within.last {
			if err := order.next(&x.place); err != nil {
				return err
			}
			if err := put(x.seq, &x.leaf); err != nil {
				return err
			}
			if s.add(x.seq, x.leaf); len(s.seqs) == bucketEntries {
				if err := ctx.Err(); err != nil {
					return err
				}
				s.gather(f)
			}
		}
		if err := h.step(); err != nil {
			return err
		}
	}
	s.gather(f)
	return nil
}

// streams is a heap of those that have something left, by their next item.
type streams []headed

type headed struct {
	stream
	head *item
}

func (h *streams) add(s stream) error {
	x, err := s.next()
	if x != nil {
		heap.Push(h, headed{s, x})
	}
	return err
}

// step moves on the stream whose item was the first.
func (h *streams) step() error {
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

// Len implements heap.Interface, as do the next four.
func (h streams) Len() int { return len(h) }

// Less orders them by their next items.
func (h streams) Less(i, j int) bool {
	return h[i].head.before(&h[j].head.place)
}

// Swap swaps.
func (h streams) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

// Push adds.
func (h *streams) Push(x any) { *h = append(*h, x.(headed)) }

// Pop removes the last one.
func (h *streams) Pop() any {
	n := len(*h) - 1
	x := (*h)[n]
	*h = (*h)[:n]
	return x
}

// tableStream is a segment's file as a stream.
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
	own.ValueHash = merkle.Hash{} // what the file says of a large value's hash is not taken for granted
	own.Sum()
	s.item = item{place{e.Op, e.Seq, e.Key}, own.LeafHash()}
	return &s.item, nil
}

func (s *tableStream) close() error { return s.file.Close() }
