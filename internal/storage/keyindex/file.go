package keyindex

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// ErrCorrupt indicates that a file is not the expected list or shard. It is not a *vfs.CorruptError,
// because no data is lost.
var ErrCorrupt = errors.New("the key index file or digest list is corrupt")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// readFull fills b. A file that is too short is corrupt.
func readFull(file io.ReaderAt, b []byte, offset uint64) error {
	n, err := file.ReadAt(b, int64(offset))
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if n < len(b) {
		return ErrCorrupt
	}
	return nil
}

const segmentBytes = 16 + merkle.HashSize

func appendSegment(b []byte, segment tlog.Descriptor) []byte {
	b = binary.BigEndian.AppendUint64(b, segment.FirstSeq)
	b = binary.BigEndian.AppendUint64(b, segment.LastSeq)
	return append(b, segment.Root[:]...)
}

func decodeSegment(b []byte) tlog.Descriptor {
	first, last := binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])
	return tlog.Descriptor{FirstSeq: first, LastSeq: last, Entries: last - first + 1, Root: merkle.Hash(b[16:])}
}
