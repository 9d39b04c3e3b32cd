package bulk

import (
	"bufio"
	"cmp"
	"container/heap"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

const (
	runBytes     = 16 << 20 // in-memory size of a run
	itemOverhead = 128      // size of an item, excluding its strings
	runBuffer    = 16 << 10 // read buffer per run during a merge
)

func byKey(a, b *item) int   { return cmp.Or(strings.Compare(a.Key, b.Key), byOrder(a, b)) }
func byOrder(a, b *item) int { return cmp.Compare(a.order, b.order) }

// sorter is an external merge sort. Its sorted runs are stored consecutively in a temporary file.
type sorter struct {
	compare func(a, b *item) int // must not use the values
	limit   int                  // run size in bytes; 0 means runBytes
	count   int64

	items []*item // not yet spilled
	bytes int

	file    *os.File
	removed bool // the file has been unlinked
	runs    []extent
	size    int64
}

// extent is the location of a run in the file.
type extent struct {
	offset, size int64
	items        int
}

// add adds an item and retains its value.
func (s *sorter) add(it *item) error {
	s.items, s.count = append(s.items, it), s.count+1
	s.bytes += itemOverhead + len(it.Key) + len(it.ContentType) + len(it.Subject) + len(it.Value)
	if s.bytes < cmp.Or(s.limit, runBytes) {
		return nil
	}
	return s.spillRun()
}

func (s *sorter) spillRun() (err error) {
	if s.file == nil {
		if s.file, err = os.CreateTemp("", "scribe-sort-"); err != nil {
			return tempError(err)
		}
		s.removed = os.Remove(s.file.Name()) == nil // where supported, a killed process then leaves no file
	}
	slices.SortFunc(s.items, s.compare)
	out, run := bufio.NewWriterSize(s.file, 256<<10), extent{offset: s.size, items: len(s.items)}
	for _, it := range s.items {
		run.size += it.writeTo(out)
	}
	s.runs, s.size, s.items, s.bytes = append(s.runs, run), s.size+run.size, nil, 0
	return tempError(out.Flush())
}

func tempError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("sorting in a temporary file (set TMPDIR to change its directory): %w", err)
}

// forEachSorted calls each for all items in order. The caller may retain them.
func (s *sorter) forEachSorted(ctx context.Context, each func(*item) error) error {
	visit := func(it *item) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		return each(it)
	}
	if s.file != nil {
		return s.mergeRuns(visit)
	}
	slices.SortFunc(s.items, s.compare)
	for _, it := range s.items {
		if err := visit(it); err != nil {
			return err
		}
	}
	return nil
}

func (s *sorter) mergeRuns(each func(*item) error) error {
	if len(s.items) > 0 {
		if err := s.spillRun(); err != nil {
			return err
		}
	}
	h := &runHeap{compare: s.compare}
	for _, e := range s.runs {
		r := &runReader{in: bufio.NewReaderSize(io.NewSectionReader(s.file, e.offset, e.size), runBuffer), left: e.items}
		r.readHead()
		if r.err != nil {
			return tempError(r.err)
		}
		heap.Push(h, r)
	}
	for h.Len() > 0 {
		r := h.runs[0]
		it := r.head
		it.Value = r.readBytes()
		if r.left == 0 {
			heap.Pop(h)
		} else {
			r.readHead()
			heap.Fix(h, 0)
		}
		if r.err != nil {
			return tempError(r.err)
		}
		if err := each(it); err != nil {
			return err
		}
	}
	return nil
}

// close releases the memory and the file. Errors are ignored because the file is no longer needed.
func (s *sorter) close() {
	if s.file != nil {
		_ = s.file.Close()
		if !s.removed {
			_ = os.Remove(s.file.Name())
		}
	}
	s.file, s.items = nil, nil
}

// runHeap is a min-heap of runs, ordered by their head items.
type runHeap struct {
	runs    []*runReader
	compare func(a, b *item) int
}

func (h *runHeap) Len() int           { return len(h.runs) }
func (h *runHeap) Less(i, j int) bool { return h.compare(h.runs[i].head, h.runs[j].head) < 0 }
func (h *runHeap) Swap(i, j int)      { h.runs[i], h.runs[j] = h.runs[j], h.runs[i] }
func (h *runHeap) Push(r any)         { h.runs = append(h.runs, r.(*runReader)) }

func (h *runHeap) Pop() any {
	last := h.runs[len(h.runs)-1]
	h.runs = slices.Delete(h.runs, len(h.runs)-1, len(h.runs))
	return last
}
