package ledger

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
)

// Tails, digest lists and proof blocks are useless until they are complete. Any fixed deadline, here or
// in the store's client, would therefore make a slow link repeat their beginning forever. A download
// ends only when it stops making progress.

// A download copies a range of one object in the store.
type download struct {
	// fetch requests the bytes [off, off+n) of the object.
	fetch func(ctx context.Context, off, n uint64) (io.ReadCloser, error)
	// write receives the bytes in order. After a failure, it has all that have arrived.
	write func([]byte) (int, error)
	// wrap converts the errors of the store, but not those of write.
	wrap func(error) error
}

// runDownload copies the range h. If a response breaks off after some bytes, it requests the rest. It fails if a
// request yields no bytes, if none arrive for Options.ColdTimeout, or if the ledger closes.
func (s *segments) runDownload(ctx context.Context, d download, h segfile.Handle) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(s.closing, func() { cancel(nil) })()
	timeout := s.opts.ColdTimeout
	stall := time.AfterFunc(timeout, func() {
		cancel(fmt.Errorf("the object store has sent nothing for %v: %w", timeout, context.DeadlineExceeded))
	})
	defer stall.Stop()
	r := &resumingReader{ctx: ctx, fetch: d.fetch, left: h, onProgress: func() { stall.Reset(timeout) }}
	defer r.closeBody()

	buf := make([]byte, min(h.Length, flushBufferBytes))
	for r.left.Length > 0 {
		n, readErr := io.ReadFull(r, buf[:min(r.left.Length, flushBufferBytes)])
		stall.Stop() // A slow disk is no stall of the store.
		if n > 0 {
			if _, err := d.write(buf[:n]); err != nil {
				return err
			}
		}
		if readErr != nil {
			if cause := context.Cause(ctx); cause != ctx.Err() {
				readErr = cause // The store reports a stall only as a cancellation.
			}
			return d.wrap(readErr)
		}
		stall.Reset(timeout)
	}
	return nil
}

// A resumingReader reads a range of an object with as many requests as it takes, provided that each
// yields some bytes.
type resumingReader struct {
	ctx        context.Context
	fetch      func(ctx context.Context, off, n uint64) (io.ReadCloser, error)
	left       segfile.Handle
	onProgress func()

	body     io.ReadCloser // nil between requests
	hasMoved bool          // body has yielded bytes
}

// Read implements io.Reader. p must not exceed the rest of the range.
func (r *resumingReader) Read(p []byte) (int, error) {
	if r.body == nil {
		body, err := r.fetch(r.ctx, r.left.Offset, r.left.Length)
		if err != nil {
			return 0, err
		}
		r.body, r.hasMoved = body, false
	}
	n, err := r.body.Read(p)
	if n > 0 {
		r.left.Offset += uint64(n)
		r.left.Length -= uint64(n)
		r.hasMoved = true
		r.onProgress()
	}
	if err == nil {
		return n, nil
	}
	r.closeBody()
	if r.hasMoved && r.ctx.Err() == nil && !vfs.IsCorrupt(err) {
		return n, nil
	}
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

func (r *resumingReader) closeBody() {
	if r.body != nil {
		r.body.Close()
		r.body = nil
	}
}

// copyRange passes a range of a segment's object to write in chunks. It returns a *ColdError if the store
// fails.
func (s *segments) copyRange(ctx context.Context, g manifest.Segment, h segfile.Handle, write func([]byte) (int, error)) error {
	return s.runDownload(ctx, download{
		fetch: func(ctx context.Context, off, n uint64) (io.ReadCloser, error) {
			return s.opts.Cold.Fetch(ctx, g.Object, off, n)
		},
		write: write,
		wrap:  func(err error) error { return &ColdError{Segment: infoOf(g).ID, Object: g.Object.Name, Err: err} },
	}, h)
}

// copyTailRange is copyRange for a range that is written to a metadata tail. A tail may use the reserve,
// because it lets larger files go. If it cannot fit, it must not fill the disk in vain.
func (s *segments) copyTailRange(ctx context.Context, g manifest.Segment, h segfile.Handle, write func([]byte) (int, error)) error {
	space, err := s.opts.FS.Space(s.opts.Dir)
	if err == nil && space.Free < h.Length { // A disk that cannot be measured sets no limit.
		return fmt.Errorf("the metadata tail of segment %s needs %d bytes, but %d are free: %w", infoOf(g).ID, h.Length, space.Free,
			vfs.ErrReserved)
	}
	return s.copyRange(ctx, g, h, write)
}
