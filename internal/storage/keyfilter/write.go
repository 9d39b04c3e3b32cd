package keyfilter

import (
	"bufio"
	"bytes"
	"errors"
	"hash/crc32"
	"io"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxPassBlocks limits the memory of Write to 128 MiB. It is a multiple of pageBlocks.
const maxPassBlocks = 2 << 20

// A Scan calls add with the digest of each key of a segment, including the deleted keys.
type Scan func(add func(stateproof.KeyDigest)) error

// FileBytes returns the size of the filter file of a segment with that many entries.
func FileBytes(entries uint64) uint64 {
	return pageCount(stateproof.FilterBlocks(entries))*(pageBytes+merkle.HashSize) + merkle.HashSize + crc32.Size
}

// Write writes the filter file of a segment. It calls scan once for every 67 million entries.
func Write(out io.Writer, segment tlog.Descriptor, scan Scan) error {
	return writeInPasses(out, segment, scan, maxPassBlocks)
}

func writeInPasses(out io.Writer, segment tlog.Descriptor, scan Scan, passBlocks uint64) error {
	total := stateproof.FilterBlocks(segment.Entries)
	w := bufio.NewWriterSize(out, 64<<10) // Flush returns the first error
	buffer := make([]stateproof.Block, min(total, passBlocks))
	var trailer []byte
	var p page
	for first := uint64(0); first < total; first += passBlocks {
		blocks := buffer[:min(total-first, passBlocks)]
		clear(blocks)
		err := scan(func(d stateproof.KeyDigest) {
			if i := d.BlockIndex(total); i >= first && i-first < passBlocks {
				blocks[i-first].Add(&d)
			}
		})
		if err != nil {
			return err
		}
		for chunk := range slices.Chunk(blocks, pageBlocks) {
			p = page{blocks: uint64(len(chunk))}
			for i := range p.blocks {
				*p.block(i) = chunk[i]
			}
			root := p.finish()
			trailer = append(trailer, root[:]...)
			w.Write(p.data[:])
		}
	}
	trailer = slices.Concat(trailer, segment.Root[:], make([]byte, crc32.Size))
	setChecksum(trailer)
	w.Write(trailer)
	return w.Flush()
}

// Verify returns ErrCorrupt unless the file is readable and is the one that Write produces from
// scan. It also returns the errors of scan.
func (f *Filter) Verify(segment tlog.Descriptor, scan Scan) error {
	return Write(&comparer{file: f.file}, segment, scan)
}

// A comparer is a writer that fails unless a file already has the written bytes.
type comparer struct {
	file   io.ReaderAt
	offset uint64
}

func (c *comparer) Write(want []byte) (int, error) {
	got := make([]byte, len(want))
	if err := readFull(c.file, got, c.offset); err != nil {
		return 0, errors.Join(ErrCorrupt, err)
	}
	if !bytes.Equal(got, want) {
		return 0, ErrCorrupt
	}
	c.offset += uint64(len(want))
	return len(want), nil
}
