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

// runs keep the keys and leaves of entries that came in the order of seqs, sorted as segments are: the newest ones in memory, others in
// temporary files. So the root of any segment can be computed, by a merge of the runs that have its entries.
type runs struct {
	make   func() (Scratch, error)
	memory int   // bytes that a run takes before it is written; default 32 MiB
	most   int64 // bytes in files, beyond which the oldest entries are forgotten; default 4 GiB

	batch []item // in order of seqs
	keys  int    // bytes of their keys
	files []runFile
}

// runFile is a run in a file.
type runFile struct {
	span
	file  Scratch
	bytes int64
}

const (
	runBytes  = 32 << 20
	mostBytes = 4 << 30
	itemBytes = 1 + 8 + 2 + merkle.HashSize // without the key
)

// add takes the next entry. One that does not follow the one before begins another run.
func (r *runs) add(op tlog.Op, seq uint64, key []byte, leaf merkle.Hash) error {
	n := len(r.batch)
	if n > 0 && r.batch[n-1].seq+1 != seq || r.keys+n*2*itemBytes > cmp.Or(r.memory, runBytes) {
		if err := r.flush(); err != nil {
			return err
		}
	}
	r.batch = append(r.batch, item{place{op, seq, slices.Clone(key)}, leaf})
	r.keys += len(key)
	return nil
}

// flush writes the run in memory to a file.
func (r *runs) flush() error {
	if len(r.batch) == 0 {
		return nil
	}
	f := runFile{span: r.inMemory()}
	var err error
	if f.file, err = r.make(); err != nil {
		return err
	}
	w := bufio.NewWriterSize(&sequential{to: f.file}, 256<<10)
	for _, x := range sorted(r.batch) {
		var head [itemBytes]byte
		head[0] = byte(x.op)
		binary.BigEndian.PutUint64(head[1:], x.seq)
		binary.BigEndian.PutUint16(head[9:], uint16(len(x.key)))
		copy(head[11:], x.leaf[:])
		f.bytes += int64(len(head) + len(x.key))
		_, _ = w.Write(head[:]) // the last call returns the first error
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

func (r *runs) inMemory() span { return span{r.batch[0].seq, r.batch[len(r.batch)-1].seq} }

// forget closes the files of the oldest entries when there are too many. It is not called while the entries of a segment are gathered,
// which may be more.
func (r *runs) forget() error {
	slices.SortFunc(r.files, func(a, b runFile) int { return cmp.Compare(a.first, b.first) })
	total := int64(0)
	for _, f := range r.files {
		total += f.bytes
	}
	for len(r.files) > 1 && total > cmp.Or(r.most, mostBytes) {
		if err := r.files[0].file.Close(); err != nil {
			return err
		}
		total -= r.files[0].bytes
		r.files = r.files[1:]
	}
	return nil
}

func (r *runs) close() (err error) {
	for _, f := range r.files {
		if cerr := f.file.Close(); err == nil {
			err = cerr
		}
	}
	r.files, r.batch, r.keys = nil, nil, 0
	return err
}

// streams gives the entries of a span, each once, as far as there are any: of the others it returns the first run that is missing.
func (r *runs) streams(want span) (out []stream, missing *span) {
	for at := want.first; at <= want.last; {
		s, end := r.from(at, want.last)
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
		out = append(out, &part{s, span{at, min(end, want.last)}})
		at = end + 1
	}
	return out, nil
}

// from finds a run that has an entry, and says which one is its last. Entries behind last are not needed.
func (r *runs) from(seq, last uint64) (stream, uint64) {
	if len(r.batch) > 0 {
		if at := r.inMemory(); at.first <= seq && seq <= at.last {
			return &memoryStream{items: sorted(r.batch[seq-at.first : min(last, at.last)-at.first+1])}, at.last
		}
	}
	for _, f := range r.files {
		if f.first <= seq && seq <= f.last {
			return &fileStream{from: bufio.NewReaderSize(io.NewSectionReader(f.file, 0, f.bytes), 64<<10)}, f.last
		}
	}
	return nil, 0
}

func sorted(items []item) []item {
	out := slices.Clone(items)
	slices.SortFunc(out, func(a, b item) int {
		if a.before(&b.place) {
			return -1
		}
		return 1
	})
	return out
}

// part is the entries of a stream that are of a span.
type part struct {
	stream
	of span
}

func (p *part) next() (*item, error) {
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

// sequential writes to a file from its beginning on.
type sequential struct {
	to io.WriterAt
	at int64
}

func (s *sequential) Write(b []byte) (int, error) {
	n, err := s.to.WriteAt(b, s.at)
	s.at += int64(n)
	return n, err
}
