package objstore

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"iter"

	"github.com/cespare/xxhash/v2"
)

// Body is the content of an object to be uploaded. A store reads Bytes once, sequentially, from one
// goroutine, so a ReaderAt that counts, throttles or verifies sees each byte once. The put fails if
// the content changes during the upload.
type Body struct {
	Bytes io.ReaderAt
	// Again provides the same content for stores that read a part twice, to hash it and to send it,
	// instead of buffering it. It may be read concurrently. If nil, Bytes is used.
	Again  io.ReaderAt
	Size   int64
	SHA256 [sha256.Size]byte // hash of all Size bytes

	// sum is the xxhash64 of the content that NewBody read, whose SHA-256 is sumOf. With sum, a
	// later read that returns different bytes is detected at a tenth of the cost of SHA-256. sum is
	// valid only while SHA256 equals sumOf.
	sum   uint64
	sumOf [sha256.Size]byte
}

// BytesBody returns a Body for data.
func BytesBody(data []byte) Body {
	return Body{Bytes: bytes.NewReader(data), Size: int64(len(data)), SHA256: sha256.Sum256(data)}
}

// NewBody returns a Body for the first size bytes of r, reading them once to compute the SHA-256.
func NewBody(r io.ReaderAt, size int64) (Body, error) {
	h, x := sha256.New(), xxhash.New()
	n, err := io.Copy(io.MultiWriter(h, x), io.NewSectionReader(r, 0, size))
	if err != nil {
		return Body{}, fmt.Errorf("hash a body of %d bytes: %w", size, err)
	}
	if n != size {
		return Body{}, fmt.Errorf("hash a body of %d bytes: %w", size, io.ErrUnexpectedEOF)
	}
	sha := [sha256.Size]byte(h.Sum(nil))
	return Body{Bytes: r, Size: size, SHA256: sha, sum: x.Sum64(), sumOf: sha}, nil
}

// Section returns a reader for the n bytes at off, using Again if it is set.
func (b Body) Section(off, n int64) *io.SectionReader {
	if b.Again != nil {
		return io.NewSectionReader(b.Again, off, n)
	}
	return io.NewSectionReader(b.Bytes, off, n)
}

// BodyCheck verifies that the bytes a store read from a Body match the body's SHA-256. The bytes
// must be written to it in order.
type BodyCheck struct {
	hash.Hash
	want []byte
}

// Check returns a new BodyCheck for b.
func (b Body) Check() BodyCheck {
	if b.SHA256 == b.sumOf {
		return BodyCheck{xxhash.New(), binary.BigEndian.AppendUint64(nil, b.sum)}
	}
	return BodyCheck{sha256.New(), b.SHA256[:]}
}

// Passed reports whether the bytes written so far match the body.
func (c BodyCheck) Passed() bool { return bytes.Equal(c.Sum(nil), c.want) }

// ReadFull fills p with the body's bytes at off. It is for Store implementations.
func (b Body) ReadFull(p []byte, off int64) error {
	n, err := b.Bytes.ReadAt(p, off)
	if n == len(p) {
		return nil
	}
	if err == nil || errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("read the body at %d: %w", off, err)
}

// Chunks yields the n bytes at off sequentially, reusing buf for each chunk. It stops after
// yielding an error.
func (b Body) Chunks(buf []byte, off, n int64) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for end := off + n; off < end; off += int64(len(buf)) {
			buf = buf[:min(int64(len(buf)), end-off)]
			if err := b.ReadFull(buf, off); err != nil {
				yield(nil, err)
				return
			}
			if !yield(buf, nil) {
				return
			}
		}
	}
}
