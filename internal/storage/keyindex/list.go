package keyindex

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"hash"
	"hash/crc32"
	"io"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	listMagic   = "SCRDIG01"
	digestBytes = uint64(len(stateproof.KeyDigest{}))
	// chunkDigests is the number of digests that are sorted together. Sorting a whole list would take
	// 400 MB for a full segment, or several scans of it.
	chunkDigests = 1 << 20
	// readDigests is the number of digests per read.
	readDigests = 512
)

// ListBytes returns the size of the list of a segment with that many distinct keys.
func ListBytes(keys uint64) uint64 { return keys*digestBytes + sha256.Size }

// newListHash returns the hash that ends a list, and that ties the list to its segment.
func newListHash(segment tlog.Descriptor) hash.Hash {
	h := sha256.New()
	h.Write(appendSegment([]byte(listMagic), segment))
	return h
}

// WriteList writes the list of a segment. scan must call add once for each distinct key, in key order.
func WriteList(out io.Writer, segment tlog.Descriptor, scan func(add func(stateproof.KeyDigest)) error) error {
	return writeListInChunks(out, segment, scan, chunkDigests)
}

func writeListInChunks(out io.Writer, segment tlog.Descriptor, scan func(func(stateproof.KeyDigest)) error, width int) error {
	sum := newListHash(segment)
	w := bufio.NewWriterSize(io.MultiWriter(out, sum), 64<<10) // Flush returns the first error
	var chunk []stateproof.KeyDigest
	writeChunk := func() {
		slices.SortFunc(chunk, func(a, b stateproof.KeyDigest) int { return bytes.Compare(a[:], b[:]) })
		for i := range chunk {
			w.Write(chunk[i][:])
		}
		chunk = chunk[:0]
	}
	err := scan(func(d stateproof.KeyDigest) {
		chunk = append(chunk, d)
		if len(chunk) == width {
			writeChunk()
		}
	})
	if err != nil {
		return err
	}
	writeChunk()
	if err := w.Flush(); err != nil {
		return err
	}
	_, err = out.Write(sum.Sum(nil))
	return err
}

// CheckList reads a list of size bytes from r, and returns ErrCorrupt unless its hash is right for the
// segment. Unlike OpenList, it needs neither the segment's number of keys nor random access.
func CheckList(r io.Reader, size int64, segment tlog.Descriptor) error {
	digests := size - sha256.Size
	if digests < 0 || uint64(digests)%digestBytes != 0 {
		return ErrCorrupt
	}
	sum := newListHash(segment)
	if _, err := io.CopyN(sum, r, digests); err != nil {
		return err
	}
	var stored [sha256.Size]byte
	if _, err := io.ReadFull(r, stored[:]); err != nil {
		return err
	}
	if stored != [sha256.Size]byte(sum.Sum(nil)) {
		return ErrCorrupt
	}
	return nil
}

// A List reads the verified digest list of a segment.
type List struct {
	file    io.ReaderAt
	segment tlog.Descriptor
	runs    [Shards][]run
}

// A run is the part of a chunk that belongs to one shard.
type run struct {
	first, count uint64 // in digests
	checksum     uint32 // of the bytes that OpenList verified
}

// OpenList reads a whole list, and returns ErrCorrupt unless it is the list of this segment, which has
// that many distinct keys. The caller keeps file open while it uses the result.
func OpenList(file io.ReaderAt, segment tlog.Descriptor, keys uint64) (*List, error) {
	return openListInChunks(file, segment, keys, chunkDigests)
}

func openListInChunks(file io.ReaderAt, segment tlog.Descriptor, keys, width uint64) (*List, error) {
	l := &List{file: file, segment: segment}
	sum := newListHash(segment)
	buffer := make([]byte, readDigests*digestBytes)
	var previous stateproof.KeyDigest
	for i := uint64(0); i < keys; {
		batch := buffer[:min(keys-i, readDigests)*digestBytes]
		if err := readFull(file, batch, i*digestBytes); err != nil {
			return nil, err
		}
		sum.Write(batch)
		for b := range slices.Chunk(batch, int(digestBytes)) {
			startsChunk := i%width == 0
			if !startsChunk && bytes.Compare(b, previous[:]) < 0 {
				return nil, ErrCorrupt
			}
			shard := ShardOf((*stateproof.KeyDigest)(b))
			if startsChunk || shard != ShardOf(&previous) {
				l.runs[shard] = append(l.runs[shard], run{first: i})
			}
			r := &l.runs[shard][len(l.runs[shard])-1]
			r.count++
			r.checksum = crc32.Update(r.checksum, castagnoli, b)
			previous = stateproof.KeyDigest(b)
			i++
		}
	}
	stored := buffer[:sha256.Size]
	if err := readFull(file, stored, keys*digestBytes); err != nil {
		return nil, err
	}
	if !bytes.Equal(stored, sum.Sum(nil)) {
		return nil, ErrCorrupt
	}
	return l, nil
}

// Scan calls add with each digest. After an error, the caller must discard all of them.
func (l *List) Scan(add func(stateproof.KeyDigest)) error {
	for _, r := range slices.Concat(l.runs[:]...) {
		reader := runReader{file: l.file, rest: r}
		for reader.rest.count > 0 {
			if err := reader.readBatch(add); err != nil {
				return err
			}
		}
	}
	return nil
}

// A runReader reads a run in order.
type runReader struct {
	file     io.ReaderAt
	rest     run
	checksum uint32 // of the bytes read so far
	buffer   []byte
}

// readBatch calls add with the next digests. The last batch fails if the run has changed since OpenList.
func (r *runReader) readBatch(add func(stateproof.KeyDigest)) error {
	n := min(r.rest.count, readDigests)
	if r.buffer == nil {
		r.buffer = make([]byte, n*digestBytes)
	}
	batch := r.buffer[:n*digestBytes]
	if err := readFull(r.file, batch, r.rest.first*digestBytes); err != nil {
		return err
	}
	r.rest.first += n
	r.rest.count -= n
	r.checksum = crc32.Update(r.checksum, castagnoli, batch)
	if r.rest.count == 0 && r.checksum != r.rest.checksum {
		return ErrCorrupt
	}
	for b := range slices.Chunk(batch, int(digestBytes)) {
		add(stateproof.KeyDigest(b))
	}
	return nil
}
