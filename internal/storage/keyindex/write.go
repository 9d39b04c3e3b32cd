package keyindex

import (
	"bufio"
	"container/heap"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

// An Update describes the next version of a shard.
type Update struct {
	Number int
	Old    *Shard                     // the previous version, or nil
	Keep   func(tlog.Descriptor) bool // selects the segments of Old that remain covered
	Add    []*List                    // a list is ignored if its segment remains covered
}

// WriteShard writes a shard to out. It then reads the result back from written, and returns ErrCorrupt
// unless that has exactly the items of the inputs.
func WriteShard(out io.Writer, written io.ReaderAt, u Update) error {
	next := &Shard{number: u.Number}
	if u.Old != nil {
		next.segments = slices.DeleteFunc(slices.Clone(u.Old.segments), func(g tlog.Descriptor) bool { return !u.Keep(g) })
	}
	kept := &Shard{segments: slices.Clone(next.segments)}
	var added []*List
	for _, l := range u.Add {
		if _, isCovered := kept.Position(l.segment); !isCovered {
			added = append(added, l)
			next.segments = append(next.segments, l.segment)
		}
	}
	slices.SortFunc(next.segments, compareSegments)
	if len(next.segments) > MaxSegments || !areDisjoint(next.segments) {
		return errors.New("cannot index segments that overlap, or more than 65,536 of them")
	}

	var sources []source
	if u.Old != nil {
		sources = append(sources, shardSource(u.Old, next))
	}
	for _, l := range added {
		position, _ := next.Position(l.segment)
		for _, r := range l.runs[u.Number] {
			sources = append(sources, runSource(l, r, position))
		}
	}
	w := pageWriter{shard: next, out: bufio.NewWriterSize(out, 256<<10)}
	inputs, err := merge(sources, w.add)
	if err != nil {
		return err
	}
	if err := w.finish(); err != nil {
		return err
	}
	return verifyWritten(written, next, inputs)
}

// verifyWritten checks that a file is a sorted shard with the segments of want and the tallied items.
func verifyWritten(file io.ReaderAt, want *Shard, inputs tally) error {
	s, err := OpenShard(file, ShardBytes(inputs.count, uint64(len(want.segments))), want.number)
	if err != nil {
		return err
	}
	var found tally
	var previous item
	buffer := new([pageBytes]byte)
	for n, fence := range s.fences {
		p, err := s.readPage(buffer, n)
		if err != nil {
			return err
		}
		for i := range p.count() {
			if p.at(i) < previous {
				return ErrCorrupt
			}
			previous = p.at(i)
			found.add(previous)
		}
		if previous != fence {
			return ErrCorrupt
		}
	}
	if found != inputs || !slices.Equal(s.segments, want.segments) {
		return ErrCorrupt
	}
	return nil
}

// A tally summarizes items regardless of their order.
type tally struct{ count, sum uint64 }

func (t *tally) add(x item) {
	t.count++
	t.sum += uint64(x)
}

// A source appends its next items to an empty batch, in ascending order. It appends none at its end.
type source func(batch []item) ([]item, error)

// shardSource yields the items of old whose segments next covers, with their positions in next. Both
// list their segments in seq order, so the items stay sorted.
func shardSource(old, next *Shard) source {
	positions := make([]int, len(old.segments))
	isKept := make([]bool, len(old.segments))
	for i, segment := range old.segments {
		positions[i], isKept[i] = next.Position(segment)
	}
	buffer := new([pageBytes]byte)
	n := 0
	return func(batch []item) ([]item, error) {
		for ; len(batch) == 0 && n < len(old.fences); n++ {
			p, err := old.readPage(buffer, n)
			if err != nil {
				return nil, err
			}
			for i := range p.count() {
				x := p.at(i)
				if x.segment() >= len(positions) {
					return nil, old.fail(ErrCorrupt)
				}
				if isKept[x.segment()] {
					batch = append(batch, x.withSegment(positions[x.segment()]))
				}
			}
		}
		return batch, nil
	}
}

func runSource(l *List, r run, position int) source {
	reader := runReader{file: l.file, rest: r}
	return func(batch []item) ([]item, error) {
		if reader.rest.count == 0 {
			return batch, nil
		}
		err := reader.readBatch(func(d stateproof.KeyDigest) { batch = append(batch, itemOf(&d, position)) })
		return batch, err
	}
}

// A cursor is the position of a merge in one source.
type cursor struct {
	source      source
	batch, rest []item
}

// refill reads the next batch, and adds its items to read.
func (c *cursor) refill(read *tally) (err error) {
	c.batch, err = c.source(c.batch[:0])
	c.rest = c.batch
	for _, x := range c.batch {
		read.add(x)
	}
	return err
}

// cursors is a heap of the cursors that have items left.
type cursors []*cursor

func (h *cursors) Len() int           { return len(*h) }
func (h *cursors) Less(i, j int) bool { return (*h)[i].rest[0] < (*h)[j].rest[0] }
func (h *cursors) Swap(i, j int)      { (*h)[i], (*h)[j] = (*h)[j], (*h)[i] }
func (h *cursors) Push(c any)         { *h = append(*h, c.(*cursor)) }

func (h *cursors) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// merge calls emit with the items of all sources in ascending order, and tallies what it has read.
func merge(sources []source, emit func(item) error) (read tally, _ error) {
	var h cursors
	for _, s := range sources {
		c := &cursor{source: s}
		if err := c.refill(&read); err != nil {
			return read, err
		}
		if len(c.rest) > 0 {
			heap.Push(&h, c)
		}
	}
	for len(h) > 0 {
		c := h[0]
		if err := emit(c.rest[0]); err != nil {
			return read, err
		}
		c.rest = c.rest[1:]
		if len(c.rest) == 0 {
			if err := c.refill(&read); err != nil {
				return read, err
			}
		}
		if len(c.rest) == 0 {
			heap.Pop(&h)
		} else {
			heap.Fix(&h, 0)
		}
	}
	return read, nil
}

// A pageWriter writes the file of a shard, and fills in the shard's trailer.
type pageWriter struct {
	shard *Shard
	out   *bufio.Writer
	page  page
}

func (w *pageWriter) add(x item) error {
	w.page = binary.BigEndian.AppendUint64(w.page, uint64(x))
	w.shard.items++
	if len(w.page) < pageBytes {
		return nil
	}
	return w.writePage()
}

func (w *pageWriter) writePage() error {
	if len(w.page) == 0 {
		return nil
	}
	w.shard.fences = append(w.shard.fences, w.page.at(w.page.count()-1))
	w.shard.checksums = append(w.shard.checksums, crc32.Checksum(w.page, castagnoli))
	_, err := w.out.Write(w.page)
	w.page = w.page[:0]
	return err
}

func (w *pageWriter) finish() error {
	if err := w.writePage(); err != nil {
		return err
	}
	if _, err := w.out.Write(w.shard.encodeTrailer()); err != nil {
		return err
	}
	return w.out.Flush()
}
