package segfile

import (
	"encoding/binary"
	"slices"
)

// A run stores data of any length as a sequence of blocks, called pieces, of PieceBytes each; the
// last may be shorter. If there is more than one piece, an uncompressed directory block follows:
//
//	per piece: stored length u32, including the header
//
// Reading a range of the data therefore requires only the directory and the pieces that overlap the
// range.

// PieceBytes is the amount of a run's data in each block.
const PieceBytes = 64 << 10

// MaxRunBytes is the maximum size of a run's data, such that its directory fits in one block.
const MaxRunBytes = MaxBlockBytes / 4 * PieceBytes

func pieceCount(size uint64) uint64 { return max(1, (size+PieceBytes-1)/PieceBytes) }

// directoryLen returns the stored size of the directory of a run of size bytes.
func directoryLen(size uint64) uint64 {
	if n := pieceCount(size); n > 1 {
		return blockHeaderLen + 4*n
	}
	return 0
}

// AppendRun appends up to MaxRunBytes of data under one handle, to be read with Reader.OpenRun.
func (w *Writer) AppendRun(data []byte) (Handle, error) {
	h, directory := Handle{Offset: w.offset}, []byte(nil)
	for {
		n := min(len(data), PieceBytes)
		b, err := w.AppendBlock(data[:n])
		if err != nil {
			return Handle{}, err
		}
		directory = binary.LittleEndian.AppendUint32(directory, uint32(b.Length))
		data = data[n:]
		if len(data) == 0 {
			return w.endRun(h, directory)
		}
	}
}

// CopyRun appends a run from another file without decompressing it, buffering one piece at a time.
func (w *Writer) CopyRun(run *Run) (Handle, error) {
	h, directory := Handle{Offset: w.offset}, []byte(nil)
	var buf []byte
	for i := range run.Pieces() {
		m, rawLen, stored, err := run.storedPiece(i, buf)
		if err != nil {
			return Handle{}, err
		}
		buf = stored
		b, err := w.appendBlock(m, rawLen, stored)
		if err != nil {
			return Handle{}, err
		}
		directory = binary.LittleEndian.AppendUint32(directory, uint32(b.Length))
	}
	return w.endRun(h, directory)
}

func (w *Writer) endRun(h Handle, directory []byte) (Handle, error) {
	if len(directory) > 4 {
		if _, err := w.AppendRaw(directory); err != nil {
			return Handle{}, err
		}
	}
	h.Length = w.offset - h.Offset
	return h, nil
}

// A Run provides random access to a run's data. It is immutable and safe for concurrent use.
type Run struct {
	r      *Reader
	size   uint64
	offset uint64
	ends   []uint64 // end of each piece, relative to offset
}

// OpenRun reads the directory of the run at h and validates the directory against h. size is the
// length of the run's data in bytes.
func (r *Reader) OpenRun(h Handle, size uint64) (*Run, error) {
	if err := r.checkHandle(h); err != nil {
		return nil, err
	}
	n, dir := pieceCount(size), directoryLen(size)
	if size > MaxRunBytes || h.Length < n*blockHeaderLen+dir {
		return nil, corruptError(r.Name(), int64(h.Offset), "run of %d bytes does not fit in %d stored bytes", size, h.Length)
	}
	run := &Run{r: r, size: size, offset: h.Offset}
	if n == 1 {
		run.ends = []uint64{h.Length}
		return run, nil
	}
	at := Handle{h.Offset + h.Length - dir, dir}
	b, err := r.Block(at, nil)
	if err != nil {
		return nil, err
	}
	if uint64(len(b)) != 4*n {
		return nil, corruptError(r.Name(), int64(at.Offset), "run directory has %d bytes for %d pieces", len(b), n)
	}
	run.ends = make([]uint64, n)
	end := uint64(0)
	for i := range run.ends {
		end += uint64(binary.LittleEndian.Uint32(b[4*i:]))
		run.ends[i] = end
	}
	if end != h.Length-dir {
		return nil, corruptError(r.Name(), int64(at.Offset), "run pieces end at %d, but the directory begins at %d",
			h.Offset+end, at.Offset)
	}
	return run, nil
}

// Pieces returns the number of pieces. All but the last hold PieceBytes.
func (run *Run) Pieces() int { return len(run.ends) }

// Size returns the length of the data.
func (run *Run) Size() uint64 { return run.size }

// Piece reads and verifies piece i. It reuses dst if it is large enough.
func (run *Run) Piece(i int, dst []byte) ([]byte, error) {
	h := run.pieceHandle(i)
	b, err := run.r.Block(h, dst)
	if err != nil {
		return nil, err
	}
	if uint64(len(b)) != run.pieceLen(i) {
		return nil, corruptError(run.r.Name(), int64(h.Offset), "piece %d of a run has %d bytes, not %d", i, len(b),
			run.pieceLen(i))
	}
	return b, nil
}

// All reads all of the data. It allocates as it reads instead of trusting the declared size.
func (run *Run) All() ([]byte, error) {
	if src, ok := run.r.src.(Prefetcher); ok && run.Pieces() > 2 {
		src.Prefetch(int64(run.offset), int64(run.ends[len(run.ends)-1]))
	}
	out := make([]byte, 0, min(run.size, run.ends[len(run.ends)-1]+PieceBytes))
	for i := range run.Pieces() {
		out = slices.Grow(out, int(run.pieceLen(i)))
		n := len(out)
		b, err := run.Piece(i, out[n:n:cap(out)])
		if err != nil {
			return nil, err
		}
		out = out[:n+len(b)]
	}
	return out, nil
}

func (run *Run) pieceHandle(i int) Handle {
	at := uint64(0)
	if i > 0 {
		at = run.ends[i-1]
	}
	return Handle{run.offset + at, run.ends[i] - at}
}

func (run *Run) pieceLen(i int) uint64 { return min(PieceBytes, run.size-uint64(i)*PieceBytes) }

// storedPiece reads and verifies piece i without decompressing it. It reuses dst if it is large
// enough.
func (run *Run) storedPiece(i int, dst []byte) (m method, rawLen int, stored []byte, err error) {
	h := run.pieceHandle(i)
	head, b, err := run.r.storedBlock(h, dst)
	if err != nil {
		return 0, 0, nil, err
	}
	if uint64(head.rawLen) != run.pieceLen(i) {
		return 0, 0, nil, corruptError(run.r.Name(), int64(h.Offset), "piece %d of a run has %d bytes, not %d", i,
			head.rawLen, run.pieceLen(i))
	}
	return head.method, int(head.rawLen), b, nil
}
