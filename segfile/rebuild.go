package segfile

import (
	"io"
	"slices"
)

// DataBlocks returns the locations of all blocks before the meta tail. It reads only their headers,
// which are verified when the blocks are read.
func (r *Reader) DataBlocks() ([]Handle, error) {
	var blocks []Handle
	var buf []byte
	for at := uint64(0); at < r.foot.metaOffset; {
		b, err := r.readRangeInto(&buf, at, blockHeaderLen)
		if err != nil {
			return nil, err
		}
		h := Handle{at, blockHeaderLen + uint64(parseBlockHeader(b).storedLen)}
		if h.Length == blockHeaderLen || h.Length > r.foot.metaOffset-at {
			return nil, corruptError(r.Name(), int64(at), "block of %d bytes is empty or extends into the meta tail", h.Length)
		}
		blocks, at = append(blocks, h), at+h.Length
	}
	return blocks, nil
}

// sectorBytes is the unit in which RestoreTail compares and writes.
const sectorBytes = 4096

// RestoreTail overwrites the bytes of r's meta tail that are unreadable or differ from those of
// rebuilt, and reports whether there were any. rebuilt is a file with the same data blocks, and out
// writes to r's file. The caller must sync that file.
//
// Only bytes that the file is known to have had are written. A section is restored if r's section
// table records the rebuilt section's location and checksum. The blocks of the meta tail are
// restored if that is true of the first section, which must locate them.
func (r *Reader) RestoreTail(rebuilt *Reader, out io.WriterAt) (changed bool, err error) {
	var ranges []Handle
	for i, s := range r.sections {
		if !slices.Contains(rebuilt.sections, s) || r.foot.metaOffset != rebuilt.foot.metaOffset {
			continue
		}
		if i == 0 {
			ranges = append(ranges, Handle{r.foot.metaOffset, r.blocksEnd - r.foot.metaOffset})
		}
		ranges = append(ranges, Handle{s.offset, s.length})
	}
	var wantBuf, gotBuf []byte
	for _, h := range ranges {
		for at, end := h.Offset, h.Offset+h.Length; at < end; {
			n := min(end-at, sectorBytes-at%sectorBytes)
			want, err := rebuilt.readRangeInto(&wantBuf, at, n)
			if err != nil {
				return changed, err
			}
			if got, err := r.readRangeInto(&gotBuf, at, n); err != nil || !slices.Equal(got, want) {
				if _, err := out.WriteAt(want, int64(at)); err != nil {
					return changed, err
				}
				changed = true
			}
			at += n
		}
	}
	return changed, nil
}
