package objstore

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
)

// SealedObject describes the verified copy of a segment in a store, as recorded in the log.
type SealedObject struct {
	Name       string // relative to the store's prefix; see SegmentName
	Bytes      int64
	SHA256     [sha256.Size]byte // zero for an object that its reader verifies in another way
	MetaOffset int64             // start of the segment's meta tail
}

// checkAttributes compares the attributes reported by the store with the record. If the store has
// no SHA-256 for the object, only the size is compared, and block checksums cover the rest. ETags
// are not compared because a repaired copy has a different one.
func (o *SealedObject) checkAttributes(store string, got Object) error {
	if got.Size != o.Bytes {
		return o.corruptError(store, min(got.Size, o.Bytes), "the object has %d bytes, expected %d", got.Size, o.Bytes)
	}
	isSumKnown := o.SHA256 != [sha256.Size]byte{}
	if isSumKnown && got.SHA256 != nil && !bytes.Equal(got.SHA256, o.SHA256[:]) {
		return o.corruptError(store, 0, "the object has SHA-256 %x, expected %x", got.SHA256, o.SHA256)
	}
	return nil
}

// corruptError returns the error for an object that is missing or differs from its record.
func (o *SealedObject) corruptError(store string, at int64, format string, args ...any) error {
	return &vfs.CorruptError{File: objectPath(store, o.Name), Offset: at, Reason: fmt.Sprintf(format, args...)}
}

// objectPath returns the name of an object as used in corruption errors.
func objectPath(store, name string) string { return store + "/" + name }

// Cold is a segfile.Source backed by a sealed object. The meta tail is read locally and everything
// before it by range. Each ReadAt makes one request for exactly the requested bytes, unless they
// are cached or prefetched. It is safe for concurrent use.
//
// Reads fail with a *vfs.CorruptError if the object is missing or differs from its record, and
// otherwise with an *UnavailableError. Cold does not verify content. The caller checks the block
// checksum and retries once with ReadFresh.
type Cold struct {
	ranges   *Ranges
	object   SealedObject
	uncached bool        // bypass the disk cache
	meta     io.ReaderAt // [MetaOffset, Bytes) of the object, at offset 0; nil if not local
	gate     quota.Gate  // nil for the node's own reads
}

// Open returns a source for an object without making a request. meta is the object's meta tail,
// which the caller owns and must keep open. If meta is nil, the tail is also read from the store.
func (r *Ranges) Open(o SealedObject, meta io.ReaderAt) (*Cold, error) {
	if err := CheckKey(o.Name); err != nil {
		return nil, err
	}
	if o.Bytes <= 0 || o.MetaOffset < 0 || o.MetaOffset > o.Bytes {
		return nil, fmt.Errorf("%w: object %s of %d bytes cannot have its meta tail at %d", ErrInvalid, o.Name, o.Bytes,
			o.MetaOffset)
	}
	return &Cold{ranges: r, object: o, meta: meta}, nil
}

// Uncached returns a source for the same object that bypasses the range cache, for verifying the
// object itself.
func (c *Cold) Uncached() *Cold {
	u := *c
	u.uncached = true
	return &u
}

// WithGate implements segfile.Gateable. A request that has passed the gate is not canceled, because
// other reads may have joined it.
func (c *Cold) WithGate(gate quota.Gate) segfile.Source {
	gated := *c
	gated.gate = gate
	return &gated
}

// Name returns the object's name, prefixed with the store's.
func (c *Cold) Name() string { return objectPath(c.ranges.store.Name(), c.object.Name) }

// Size returns the object's size.
func (c *Cold) Size() int64 { return c.object.Bytes }

// ReadAt implements io.ReaderAt.
func (c *Cold) ReadAt(p []byte, off int64) (int, error) {
	if c.uncached {
		return c.readAt(p, off, noCache)
	}
	return c.readAt(p, off, allCaches)
}

// Lend implements segfile.Lender. It returns the range if it is within a single prefetched chunk.
func (c *Cold) Lend(off, n int64) ([]byte, segfile.Loan) {
	if b, p := c.ranges.ahead.lendRange(&c.object, off, n); p != nil {
		return b, p
	}
	return nil, nil
}

// ReadFresh is like ReadAt but bypasses and invalidates all caches for the range. Use it after
// finding the bytes corrupt.
func (c *Cold) ReadFresh(p []byte, off int64) (int, error) { return c.readAt(p, off, fromStore) }

func (c *Cold) readAt(p []byte, off int64, from cachePolicy) (int, error) {
	if off < 0 {
		return 0, fmt.Errorf("negative offset in %s", c.object.Name)
	}
	if off >= c.object.Bytes {
		return 0, io.EOF
	}
	var end error
	if int64(len(p)) > c.object.Bytes-off {
		p, end = p[:c.object.Bytes-off], io.EOF
	}
	remote := p
	if c.meta != nil {
		remote = p[:max(0, min(int64(len(p)), c.object.MetaOffset-off))]
	}
	if len(remote) > 0 {
		if err := c.ranges.readRange(&c.object, remote, off, from, c.gate); err != nil {
			return 0, err
		}
	}
	if n := len(remote); n < len(p) {
		got, err := c.meta.ReadAt(p[n:], off+int64(n)-c.object.MetaOffset)
		got += n
		if got < len(p) {
			return got, err // from the local file; io.EOF means that it is truncated
		}
	}
	return len(p), end
}

// Prefetch announces that [off, off+n) will soon be read sequentially. It returns false if the
// whole range does not currently fit. It blocks only in the gate of WithGate.
func (c *Cold) Prefetch(off, n int64) bool {
	end := c.object.Bytes
	if c.meta != nil {
		end = c.object.MetaOffset
	}
	if off < 0 || n <= 0 || off >= end {
		return true
	}
	n = min(n, end-off)

	needsRequest := c.gate != nil && !(c.IsPrefetched(off) && c.IsPrefetched(off+n-1))
	if needsRequest && c.gate.Admit() != nil {
		return false // The read of the range gets the error.
	}
	return c.ranges.ahead.announce(quota.ContextOf(c.gate), &c.object, off, n)
}

// IsPrefetched implements segfile.Prefetcher. It reports whether the byte at off is buffered or in
// flight. It also returns true for bytes that are never prefetched.
func (c *Cold) IsPrefetched(off int64) bool {
	return (c.meta != nil && off >= c.object.MetaOffset) || c.ranges.ahead.contains(&c.object, off)
}
