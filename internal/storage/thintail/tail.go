package thintail

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sort"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	magic = "SCRBTHN\n"
	// The footer is: length of the directory u32 · checksum of the directory u64 · magic.
	footerBytes       = 4 + 8 + len(magic)
	itemBytes         = 3 * 8 // of a range or a tile in the directory
	maxDirectoryBytes = 64 << 20
	tileBytes         = merkle.TileWidth * merkle.HashSize
)

// ErrOmitted means that the requested bytes are only in the object store.
var ErrOmitted = errors.New("the thin meta tail omits this part, which is in the object store")

// Leaves are the hashes of one complete leaf tile of the ledger tree.
type Leaves = [merkle.TileWidth]merkle.Hash

// A Tail is an open thin tail. It is a segfile.Source for the parts of the object that it has.
type Tail struct {
	file        vfs.File
	objectSum   [sha256.Size]byte
	objectBytes uint64
	fileBytes   uint64
	ranges      []storedRange         // ascending by offset in the object
	tiles       map[uint64]storedTile // by index in the ledger tree
}

type storedRange struct {
	segfile.Handle        // in the object
	at             uint64 // in the file
}

type storedTile struct{ at, checksum uint64 }

// Open reads the directory of a thin tail. It returns nil if the file does not end like one, and a
// *vfs.CorruptError if the directory is corrupt.
func Open(file vfs.File) (*Tail, error) {
	size, err := file.Size()
	if err != nil || size < int64(footerBytes) {
		return nil, err
	}
	t := &Tail{file: file, fileBytes: uint64(size)}
	footer, footerAt := make([]byte, footerBytes), t.fileBytes-uint64(footerBytes)
	if err := t.readFile(footer, footerAt); err != nil {
		return nil, err
	}
	if string(footer[footerBytes-len(magic):]) != magic {
		return nil, nil
	}
	length := uint64(binary.LittleEndian.Uint32(footer))
	if length > min(footerAt, maxDirectoryBytes) {
		return nil, t.corruptError(footerAt, "the directory is too long")
	}
	directory, directoryAt := make([]byte, length), footerAt-length
	if err := t.readFile(directory, directoryAt); err != nil {
		return nil, err
	}
	if xxhash.Sum64(directory) != binary.LittleEndian.Uint64(footer[4:]) {
		return nil, t.corruptError(directoryAt, "checksum mismatch in the directory")
	}
	if !t.parseDirectory(directory, directoryAt) {
		return nil, t.corruptError(directoryAt, "the directory is malformed")
	}
	return t, nil
}

// parseDirectory reports whether b is a valid directory for a body of bodyBytes.
func (t *Tail) parseDirectory(b []byte, bodyBytes uint64) bool {
	d := wire.NewDecoder(b)
	d.Copy(t.objectSum[:])
	t.objectBytes = d.LE64()
	var end uint64 // of the previous range
	for range d.Count(uint64(d.LE32()), itemBytes) {
		r := storedRange{segfile.Handle{Offset: d.LE64(), Length: d.LE64()}, d.LE64()}
		d.FailIf(r.Offset < end || !isWithin(r.Offset, r.Length, t.objectBytes) || !isWithin(r.at, r.Length, bodyBytes))
		end = r.Offset + r.Length
		t.ranges = append(t.ranges, r)
	}
	t.tiles = make(map[uint64]storedTile)
	for range d.Count(uint64(d.LE32()), itemBytes) {
		index := d.LE64()
		tile := storedTile{at: d.LE64(), checksum: d.LE64()}
		d.FailIf(!isWithin(tile.at, tileBytes, bodyBytes))
		t.tiles[index] = tile
	}
	return d.Done()
}

func isWithin(offset, length, size uint64) bool { return offset <= size && length <= size-offset }

// IsOf reports whether t belongs to the object with this size and SHA-256.
func (t *Tail) IsOf(bytes uint64, sum [sha256.Size]byte) bool {
	return t.objectBytes == bytes && t.objectSum == sum
}

// Name returns the name of the file.
func (t *Tail) Name() string { return t.file.Name() }

// Size returns the size of the whole object.
func (t *Tail) Size() int64 { return int64(t.objectBytes) }

// FileBytes returns the size of the file.
func (t *Tail) FileBytes() uint64 { return t.fileBytes }

// Has reports whether t has a range of the object.
func (t *Tail) Has(h segfile.Handle) bool {
	_, ok := t.Locate(h)
	return ok
}

// Locate returns the offset in the file of a range of the object, and whether t has that range.
func (t *Tail) Locate(h segfile.Handle) (at uint64, ok bool) {
	i := t.countRangesThrough(h.Offset)
	if i == 0 {
		return 0, false
	}
	r := t.ranges[i-1]
	if !isWithin(h.Offset-r.Offset, h.Length, r.Length) {
		return 0, false
	}
	return r.at + h.Offset - r.Offset, true
}

// countRangesThrough returns the number of ranges that start at or before offset.
func (t *Tail) countRangesThrough(offset uint64) int {
	return sort.Search(len(t.ranges), func(i int) bool { return t.ranges[i].Offset > offset })
}

// ReadAt reads at an offset of the object. It returns ErrOmitted unless t has all of p.
func (t *Tail) ReadAt(p []byte, off int64) (int, error) {
	at, ok := t.Locate(segfile.Handle{Offset: uint64(off), Length: uint64(len(p))})
	if !ok {
		return 0, ErrOmitted
	}
	if err := t.readFile(p, at); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Tiles returns the indexes of t's ledger tiles in ascending order.
func (t *Tail) Tiles() []uint64 { return slices.Sorted(maps.Keys(t.tiles)) }

// HasTile reports whether t has the ledger tile with this index.
func (t *Tail) HasTile(index uint64) bool {
	_, ok := t.tiles[index]
	return ok
}

// ReadTile returns a ledger tile, ErrOmitted or a *vfs.CorruptError.
func (t *Tail) ReadTile(index uint64) (*Leaves, error) {
	tile, ok := t.tiles[index]
	if !ok {
		return nil, ErrOmitted
	}
	b := make([]byte, tileBytes)
	if err := t.readFile(b, tile.at); err != nil {
		return nil, err
	}
	if xxhash.Sum64(b) != tile.checksum {
		return nil, t.corruptError(tile.at, fmt.Sprintf("checksum mismatch in ledger tile %d", index))
	}
	leaves := new(Leaves)
	for i := range leaves {
		leaves[i] = merkle.Hash(b[i*merkle.HashSize:])
	}
	return leaves, nil
}

func (t *Tail) readFile(p []byte, at uint64) error {
	n, err := t.file.ReadAt(p, int64(at))
	if n == len(p) {
		return nil
	}
	if errors.Is(err, io.EOF) {
		return t.corruptError(at+uint64(n), "the file is truncated")
	}
	return vfs.ClassifyReadError(t.Name(), int64(at)+int64(n), err)
}

func (t *Tail) corruptError(at uint64, reason string) error {
	return &vfs.CorruptError{File: t.Name(), Offset: int64(at), Reason: "thin meta tail: " + reason}
}
