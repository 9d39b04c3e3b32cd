package segfile

import "slices"

// Pages holds a checksum for each page of a section, so that a page can be read alone although the
// file has only one checksum for the whole section. It is immutable, and is never stored.
type Pages struct {
	at        Handle
	pageBytes uint64
	sums      []uint64
}

// NewPages divides verified, which is the content of the file at offset, into pages of pageBytes. The
// last page may be shorter. It does not retain verified.
func NewPages(offset uint64, verified []byte, pageBytes int) Pages {
	p := Pages{at: Handle{offset, uint64(len(verified))}, pageBytes: uint64(pageBytes)}
	p.sums = make([]uint64, 0, (len(verified)+pageBytes-1)/pageBytes)
	for b := range slices.Chunk(verified, pageBytes) {
		p.sums = append(p.sums, seededSum(0, b))
	}
	return p
}

// Offset returns the offset of page i in the file.
func (p *Pages) Offset(i int) uint64 { return p.at.Offset + uint64(i)*p.pageBytes }

// Page reads and verifies page i. It handles corruption as Section does.
func (r *Reader) Page(p *Pages, i int) ([]byte, error) {
	offset := p.Offset(i)
	length := min(p.pageBytes, p.at.Offset+p.at.Length-offset)
	b, got, err := r.readSummed(Handle{offset, length}, 0, p.sums[i])
	if err != nil {
		return nil, err
	}
	if got != p.sums[i] {
		return nil, corruptError(r.Name(), int64(offset), "page of a section (%d bytes): checksum is %016x, computed %016x",
			length, p.sums[i], got)
	}
	return b, nil
}
