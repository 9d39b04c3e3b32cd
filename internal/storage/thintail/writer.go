package thintail

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
)

// A Writer writes a thin tail. Its Tail reads what has been added so far, so the first ranges can
// decide which others to add. After an error, the file must be discarded.
type Writer struct {
	Tail
	out vfs.Appender
}

// NewWriter returns a writer to an empty file, for the object with this size and SHA-256.
func NewWriter(file vfs.File, objectBytes uint64, objectSum [sha256.Size]byte) *Writer {
	return &Writer{
		Tail: Tail{file: file, objectSum: objectSum, objectBytes: objectBytes, tiles: make(map[uint64]storedTile)},
		out:  vfs.Appender{File: file},
	}
}

// AddRange adds a range of the object, which must not overlap another. copyTo must pass exactly the
// bytes of that range to write.
func (w *Writer) AddRange(h segfile.Handle, copyTo func(write func([]byte) (int, error)) error) error {
	stored := storedRange{h, w.fileBytes}
	if err := copyTo(w.write); err != nil {
		return err
	}
	w.ranges = slices.Insert(w.ranges, w.countRangesThrough(h.Offset), stored)
	return nil
}

// AddTile adds the ledger tile with this index.
func (w *Writer) AddTile(index uint64, leaves *Leaves) error {
	b := make([]byte, 0, tileBytes)
	for i := range leaves {
		b = append(b, leaves[i][:]...)
	}
	w.tiles[index] = storedTile{at: w.fileBytes, checksum: xxhash.Sum64(b)}
	_, err := w.write(b)
	return err
}

// Finish writes the directory. The caller must sync the file.
func (w *Writer) Finish() error {
	b := appendNumbers(slices.Clone(w.objectSum[:]), w.objectBytes)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(w.ranges)))
	for _, r := range w.ranges {
		b = appendNumbers(b, r.Offset, r.Length, r.at)
	}
	b = binary.LittleEndian.AppendUint32(b, uint32(len(w.tiles)))
	for _, index := range w.Tiles() {
		b = appendNumbers(b, index, w.tiles[index].at, w.tiles[index].checksum)
	}
	_, err := w.write(appendFooter(b))
	return err
}

func appendFooter(directory []byte) []byte {
	b := binary.LittleEndian.AppendUint32(directory, uint32(len(directory)))
	b = appendNumbers(b, xxhash.Sum64(directory))
	return append(b, magic...)
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return b
}

func (w *Writer) write(p []byte) (int, error) {
	n, err := w.out.Write(p)
	w.fileBytes += uint64(n)
	return n, err
}
