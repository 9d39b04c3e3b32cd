package segfile

import "github.com/cespare/xxhash/v2"

// AddBlockSection appends a section that consists of the blocks that fill appends. Such a section
// can be larger than memory, because Reader.SectionBlock verifies one block at a time. A reader
// that does not know the kind treats it like any other section.
func (w *Writer) AddBlockSection(kind uint32, fill func() error) error {
	if err := w.AddSection(kind, nil); err != nil {
		return err
	}
	w.sectionSum = xxhash.NewWithSeed(w.salt ^ uint64(kind))
	if err := fill(); err != nil {
		return w.fail(err)
	}
	s := &w.sections[len(w.sections)-1]
	s.length, s.checksum, w.sectionSum = w.offset-s.offset, w.sectionSum.Sum64(), nil
	return w.err
}

// SectionBlock is like Block, for a block in a section that AddBlockSection wrote.
func (r *Reader) SectionBlock(kind uint32, h Handle, dst []byte) ([]byte, error) {
	s, _ := r.SectionAt(kind)
	if end := s.Offset + s.Length; h.Length < blockHeaderLen || h.Offset < s.Offset || h.Offset > end || h.Length > end-h.Offset {
		return nil, corruptError(r.Name(), int64(s.Offset),
			"reference to a block at %d, %d bytes, is outside section %d", h.Offset, h.Length, kind)
	}
	return r.readBlock(h, dst)
}
