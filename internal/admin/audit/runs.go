package audit

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"io"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// runStore holds the keys and leaves of entries received in seq order as sorted runs: the newest in
// memory and the others in temporary files. Merging the runs that cover a segment yields its root.
type runStore struct {
	newScratch   func() (Scratch, error)
	memory       int   // size at which a run is spilled; the default is 32 MiB
	maxFileBytes int64 // total file size above which the oldest runs are dropped; the default is 4 GiB

	batch []item // in seq order
	keys  int    // total size of the keys in batch
	files []runFile
}

// runFile is a spilled run.
type runFile struct {
	span
	file  Scratch
	bytes int64
}

const (
	runBytes            = 32 << 20
	defaultMaxFileBytes = 4 << 30
	itemBytes           = 1 + 8 + 2 + merkle.HashSize // without the key
)

// add appends an entry. A gap in the seqs starts a new run.
func (r *runStore) add(op tlog.Op, seq uint64, key []byte, leaf merkle.Hash) error {
	n := len(r.batch)
	if n > 0 && r.batch[n-1].seq+1 != seq || r.keys+n*2*itemBytes > cmp.Or(r.memory, runBytes) {
		if err := r.flush(); err != nil {
			return err
		}
	}
	r.batch = append(r.batch, item{sortKey{op, seq, slices.Clone(key)}, leaf})
	r.keys += len(key)
	return nil
}

// flush spills the in-memory run to a file.
func (r *runStore) flush() error {
	if len(r.batch) == 0 {
		return nil
	}
	f := runFile{span: r.inMemory()}
	var err error
	if f.file, err = r.newScratch(); err != nil {
		return err
	}
	w := bufio.NewWriterSize(&sequentialWriter{to: f.file}, 256<<10)
	for _, x := range sortedItems(r.batch) {
		var head [itemBytes]byte
		head[0] = byte(x.op)
		binary.BigEndian.PutUint64(head[1:], x.seq)
		binary.BigEndian.PutUint16(head[9:], uint16(len(x.key)))
		copy(head[11:], x.leaf[:])
		f.bytes += int64(len(head) + len(x.key))
		_, _ = w.Write(head[:]) // Flush returns the first error
		_, _ = w.Write(x.key)
	}
	if err := w.Flush(); err != nil {
		f.file.Close()
		return err
	}
	r.files = append(r.files, f)
	r.batch, r.keys = r.batch[:0], 0
	return nil
}

func (r *runStore) inMemory() span { return span{r.batch[0].seq, r.batch[len(r.batch)-1].seq} }

// dropOldest closes the oldest run files while their total size exceeds the limit. It is not called
// while a segment's entries are being collected, since those may exceed the limit.
func (r *runStore) dropOldest() error {
	slices.SortFunc(r.files, func(a, b runFile) int { return cmp.Compare(a.first, b.first) })
	total := int64(0)
	for _, f := range r.files {
		total += f.bytes
	}
	for len(r.files) > 1 && total > cmp.Or(r.maxFileBytes, defaultMaxFileBytes) {
		if err := r.files[0].file.Close(); err != nil {
			return err
		}
		total -= r.files[0].bytes
		r.files = r.files[1:]
	}
	return nil
}

func (r *runStore) close() (err error) {
	for _, f := range r.files {
		if cerr := f.file.Close(); err == nil {
			err = cerr
		}
	}
	r.files, r.batch, r.keys = nil, nil, 0
	return err
}

// openStreams returns streams that yield each entry of want exactly once. If some entries are
// unavailable, it returns the first missing range instead.
func (r *runStore) openStreams(want span) (out []stream, missing *span) {
	for at := want.first; at <= want.last; {
		s, end := r.findRun(at, want.last)
		if s == nil {
			next := want.last
			for _, f := range r.files {
				if f.first > at {
					next = min(next, f.first-1)
				}
			}
			if len(r.batch) > 0 && r.batch[0].seq > at {
				next = min(next, r.batch[0].seq-1)
			}
			return nil, &span{at, next}
		}
		out = append(out, &spanStream{s, span{at, min(end, want.last)}})
		at = end + 1
	}
	return out, nil
}

// findRun returns a stream over the run that contains seq, and the run's last seq. It may omit
// entries after last.
func (r *runStore) findRun(seq, last uint64) (stream, uint64) {
	if len(r.batch) > 0 {
		if at := r.inMemory(); at.first <= seq && seq <= at.last {
			return &memoryStream{items: sortedItems(r.batch[seq-at.first : min(last, at.last)-at.first+1])}, at.last
		}
	}
	for _, f := range r.files {
		if f.first <= seq && seq <= f.last {
			return &fileStream{from: bufio.NewReaderSize(io.NewSectionReader(f.file, 0, f.bytes), 64<<10)}, f.last
		}
	}
	return nil, 0
}

func sortedItems(items []item) []item {
	out := slices.Clone(items)
	slices.SortFunc(out, func(a, b item) int {
		if a.sortsBefore(&b.sortKey) {
			return -1
		}
		return 1
	})
	return out
}

// spanStream filters a stream to the entries within a span.
type spanStream struct {
	stream
	of span
}

func (p *spanStream) next() (*item, error) {
	for {
		x, err := p.stream.next()
		if x == nil || p.of.first <= x.seq && x.seq <= p.of.last {
			return x, err
		}
	}
}

type memoryStream struct{ items []item }

func (s *memoryStream) next() (*item, error) {
	if len(s.items) == 0 {
		return nil, nil
	}
	x := &s.items[0]
	s.items = s.items[1:]
	return x, nil
}

func (s *memoryStream) close() error { return nil }

type fileStream struct {
	from *bufio.Reader
	item item
}

func (s *fileStream) next() (*item, error) {
	var head [itemBytes]byte
	if _, err := io.ReadFull(s.from, head[:]); err == io.EOF {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	x := &s.item
	x.op, x.seq = tlog.Op(head[0]), binary.BigEndian.Uint64(head[1:])
	n := int(binary.BigEndian.Uint16(head[9:]))
	x.key = slices.Grow(x.key[:0], n)[:n]
	copy(x.leaf[:], head[11:])
	_, err := io.ReadFull(s.from, x.key)
	return x, err
}

func (s *fileStream) close() error { return nil }

// sequentialWriter adapts an io.WriterAt to an io.Writer that starts at offset 0.
type sequentialWriter struct {
	to io.WriterAt
	at int64
}

func (s *sequentialWriter) Write(b []byte) (int, error) {
	n, err := s.to.WriteAt(b, s.at)
	s.at += int64(n)
	return n, err
}
