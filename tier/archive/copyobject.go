package archive

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/scribe-ledger/scribe/internal/storage/keyindex"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// maxInMemoryBytes is the largest object that is buffered in memory instead of in a Scratch.
const maxInMemoryBytes = 1 << 20

// errDeleted means that the source cluster deleted an object after it was listed.
var errDeleted = errors.New("the object was deleted during the copy")

// copyObject copies one object to the target and reads it back to verify it. It skips the upload if
// the target already has the object. made reports whether this call uploaded the object.
func (c *copier) copyObject(ctx context.Context, name string) (made bool, err error) {
	c.mu.Lock()
	need, needed := c.need[name]
	c.mu.Unlock()

	// A sweep or a prune may delete an object after the listing, and the copy then skips it. A
	// segment that the copied state needs must not be skipped. Neither must a full tile or a
	// checkpoint, because no sweep or prune deletes those: if one is missing, the source has lost
	// it.
	isDispensable := !needed && (isSweepable(name) || objstore.IsDigestListName(name))
	explainMissing := func(err error) error {
		if isDispensable {
			return errDeleted
		}
		return fmt.Errorf("%w (%w)", c.lostError(name), err)
	}

	err = c.Retry.Do(ctx, func(ctx context.Context) error {
		src, err := c.from.Head(ctx, name)
		if errors.Is(err, objstore.ErrNotFound) {
			return explainMissing(err)
		}
		if err != nil {
			return err
		}

		dst, err := c.to.Head(ctx, name)
		if err != nil && !errors.Is(err, objstore.ErrNotFound) {
			return err
		}
		// After an upload by this call, a retry must not take this shortcut: the upload is not
		// verified yet.
		if err == nil && !made && dst.Size == src.Size && dst.SHA256 != nil && bytes.Equal(dst.SHA256, src.SHA256) {
			return nil // copied earlier
		}

		body, done, err := c.downloadObject(ctx, name)
		if errors.Is(err, objstore.ErrNotFound) {
			return explainMissing(err) // after the Head
		}
		if err != nil {
			return err
		}
		defer done()

		// A corrupt source must fail the copy, or the target would look like a good backup.
		if needed && (uint64(body.Size) != need.Bytes || body.SHA256 != need.SHA256) {
			return corruptError(c.from, name, "the object's %d bytes have SHA-256 %x, but the manifest records %d "+
				"bytes with %x; have a node repair it: scribe scrub",
				body.Size, body.SHA256, need.Bytes, need.SHA256)
		}
		if err := c.checkDigestList(name, body); err != nil {
			return err
		}

		sealed := strings.HasPrefix(name, objstore.SegmentPrefix)
		_, _, err = objstore.PutSame(ctx, c.to, name, body, objstore.PutOptions{Metadata: src.Metadata, Sealed: sealed})
		if errors.Is(err, objstore.ErrChanged) {
			return fmt.Errorf("a different object with this name exists in %s; delete it, or copy to a new location: %w", c.to.Name(), err)
		}
		if err != nil {
			return err
		}
		made = true
		return c.verifyUpload(ctx, name, body)
	})
	return made, err
}

// checkDigestList verifies an object if it is the digest list of a published segment. The manifest
// records no SHA-256 of a list, so only the list's own hash reveals one that was overwritten.
func (c *copier) checkDigestList(name string, body objstore.Body) error {
	segment, isList := c.lists[name]
	if !isList {
		return nil
	}
	err := keyindex.CheckList(io.NewSectionReader(body.Bytes, 0, body.Size), body.Size, segment)
	if errors.Is(err, keyindex.ErrCorrupt) {
		return corruptError(c.from, name, "the list's hash does not match its segment; have a node repair it: scribe scrub")
	}
	return err
}

// downloadObject reads a whole object and verifies its stored SHA-256. The caller must call done
// when finished with the body.
func (c *copier) downloadObject(ctx context.Context, name string) (body objstore.Body, done func(), err error) {
	r, err := c.from.Get(ctx, name, 0, objstore.Rest)
	if err != nil {
		return body, nil, err
	}
	body, done, err = c.bufferBody(r)
	if err = errors.Join(err, r.Close()); err == nil && r.Object.SHA256 != nil && !bytes.Equal(r.Object.SHA256, body.SHA256[:]) {
		err = corruptError(c.from, name, "the object has SHA-256 %x, but was uploaded with %x; "+
			"have a node repair it: scribe scrub", body.SHA256,
			r.Object.SHA256)
	}
	if err != nil {
		done()
	}
	return body, done, err
}

// bufferBody reads an object into memory, or into a Scratch if it is large. done is never nil.
func (c *copier) bufferBody(r *objstore.Reader) (body objstore.Body, done func(), err error) {
	if r.Length <= maxInMemoryBytes {
		b := make([]byte, r.Length)
		_, err := io.ReadFull(r, b)
		return objstore.BytesBody(b), func() {}, err
	}
	file, err := c.Scratch()
	if err != nil {
		return body, func() {}, fmt.Errorf("create scratch file: %w", err)
	}
	if _, err = io.Copy(file, r); err == nil {
		body, err = objstore.NewBody(file, r.Length)
	}
	return body, func() { _ = file.Close() }, err // the content is no longer needed
}

// verifyUpload reads back an uploaded object and compares it with body.
func (c *copier) verifyUpload(ctx context.Context, name string, body objstore.Body) error {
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
		return corruptError(c.to, name, "the object read back differs from what was uploaded; delete it and copy again")
	}
	return nil
}
