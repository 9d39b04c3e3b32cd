package archive

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// smallBytes is the size up to which an object is copied in memory, and not in a Scratch.
const smallBytes = 1 << 20

// errSwept is the error of an object that was listed, and that the archive's cluster has deleted since.
var errSwept = errors.New("it was swept meanwhile")

// copyObject copies one object, unless the target has it, and reads it back. made says that this call has put it.
func (c *copier) copyObject(ctx context.Context, name string) (made bool, err error) {
	c.mu.Lock()
	need, needed := c.need[name]
	c.mu.Unlock()
	err = c.Retry.Do(ctx, func(ctx context.Context) error {
		is, err := c.from.Head(ctx, name)
		if errors.Is(err, objstore.ErrNotFound) && !needed {
			return errSwept
		}
		if err != nil {
			return err
		}
		has, err := c.to.Head(ctx, name)
		if err != nil && !errors.Is(err, objstore.ErrNotFound) {
			return err
		}
		if err == nil && !made && has.Size == is.Size && has.SHA256 != nil && bytes.Equal(has.SHA256, is.SHA256) {
			return nil // an earlier copy has put it
		}
		body, done, err := c.fetch(ctx, name)
		if err != nil {
			return err
		}
		defer done()
		if needed && (uint64(body.Size) != need.Bytes || body.SHA256 != need.SHA256) {
			return damaged(c.from, name, "its %d bytes have SHA-256 %x, and %d bytes with %x are recorded; have a node repair it: scribe scrub",
				body.Size, body.SHA256, need.Bytes, need.SHA256)
		}
		sealed := strings.HasPrefix(name, objstore.SegmentPrefix)
		_, _, err = objstore.PutSame(ctx, c.to, name, body, objstore.PutOptions{Metadata: is.Metadata, Sealed: sealed})
		if errors.Is(err, objstore.ErrChanged) {
			return fmt.Errorf("another object stands in its place in %s; delete that, or copy to a new place: %w", c.to.Name(), err)
		}
		if err != nil {
			return err
		}
		made = true
		return c.verify(ctx, name, body)
	})
	return made, err
}

// fetch reads an object whole, and compares it with the SHA-256 that it was put with. The caller calls done when it no longer
// needs the body.
func (c *copier) fetch(ctx context.Context, name string) (body objstore.Body, done func(), err error) {
	r, err := c.from.Get(ctx, name, 0, objstore.Rest)
	if err != nil {
		return body, nil, err
	}
	body, done, err = c.buffer(r)
	if err = errors.Join(err, r.Close()); err == nil && r.Object.SHA256 != nil && !bytes.Equal(r.Object.SHA256, body.SHA256[:]) {
		err = damaged(c.from, name, "its bytes have SHA-256 %x, and it was put with %x; have a node repair it: scribe scrub", body.SHA256,
			r.Object.SHA256)
	}
	if err != nil {
		done()
	}
	return body, done, err
}

// buffer reads all bytes of an object, into memory or, if there are many, into a Scratch. done is never nil.
func (c *copier) buffer(r *objstore.Reader) (body objstore.Body, done func(), err error) {
	if r.Length <= smallBytes {
		b := make([]byte, r.Length)
		_, err := io.ReadFull(r, b)
		return objstore.BytesBody(b), func() {}, err
	}
	file, err := c.Scratch()
	if err != nil {
		return body, func() {}, fmt.Errorf("make room for it: %w", err)
	}
	if _, err = io.Copy(file, r); err == nil {
		body, err = objstore.NewBody(file, r.Length)
	}
	return body, func() { _ = file.Close() }, err // nothing of it is needed any more
}

// verify reads an object back that was put, and compares it with its body.
func (c *copier) verify(ctx context.Context, name string, body objstore.Body) error {
	r, err := c.to.Get(ctx, name, 0, objstore.Rest)
	if err != nil {
		return err
	}
	h := sha256.New()
	n, err := io.Copy(h, r)
	if err = errors.Join(err, r.Close()); err != nil {
		return err
	}
	if n != body.Size || !bytes.Equal(h.Sum(nil), body.SHA256[:]) {
		return damaged(c.to, name, "it does not come back as it was put; delete it, and copy again")
	}
	return nil
}
