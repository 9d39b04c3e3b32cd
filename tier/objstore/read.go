package objstore

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
)

// ReadAt fills all of p with the bytes of an object at off, using one request.
func ReadAt(ctx context.Context, s Store, key string, p []byte, off int64) error {
	if len(p) == 0 {
		return nil
	}
	r, err := s.Get(ctx, key, off, int64(len(p)))
	if err != nil {
		return err
	}
	_, err = io.ReadFull(r, p)
	return errors.Join(err, r.Close())
}

// ReasonMissing is the corruption reason for a recorded object that does not exist.
const ReasonMissing = "the object is recorded but missing from the store"

// GetSealed opens the range [off, off+n) of a recorded object, using one request. It returns a
// *vfs.CorruptError if the object is missing or differs from its record. Any other error comes from
// the store and implies nothing about the object.
func GetSealed(ctx context.Context, s Store, o *SealedObject, off, n int64) (*Reader, error) {
	r, err := s.Get(ctx, o.Name, off, n)
	switch {
	case errors.Is(err, ErrNotFound):
		return nil, o.corruptError(s.Name(), 0, ReasonMissing)
	case errors.Is(err, ErrRange):
		return nil, o.corruptError(s.Name(), off, "the object is shorter than the recorded %d bytes", o.Bytes)
	case err != nil:
		return nil, err
	}
	if err := o.checkAttributes(s.Name(), r.Object); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// errCorruptInTransit is not an ErrMismatch, because callers repair or skip a corrupt object.
var errCorruptInTransit = errors.New("the bytes were corrupted in transit")

// ReadAll returns an object's content and attributes, usually with one request. It returns ErrTooLarge
// if the object exceeds limit bytes, and ErrMismatch if the stored content does not match its SHA-256.
// Corruption in transit is a temporary error.
func ReadAll(ctx context.Context, s Store, key string, limit int64) ([]byte, Object, error) {
	first, o, err := readUnchecked(ctx, s, key, limit)
	if err != nil || matchesSHA256(first, o) {
		return first, o, err
	}

	// Only a corrupt object returns the same wrong bytes twice.
	second, o, err := readUnchecked(ctx, s, key, limit)
	switch {
	case err != nil || matchesSHA256(second, o):
		return second, o, err
	case bytes.Equal(first, second):
		return nil, o, permanentError("get", key, ErrMismatch)
	}
	return nil, o, &Error{Op: "get", Key: key, Temporary: true, Err: errCorruptInTransit}
}

// readUnchecked is one request of ReadAll.
func readUnchecked(ctx context.Context, s Store, key string, limit int64) ([]byte, Object, error) {
	r, err := s.Get(ctx, key, 0, Rest)
	if err != nil {
		return nil, Object{}, err
	}
	if r.Length > limit {
		return nil, r.Object, errors.Join(permanentError("get", key, ErrTooLarge), r.Close())
	}

	data := make([]byte, r.Length)
	_, err = io.ReadFull(r, data)
	if err = errors.Join(err, r.Close()); err != nil {
		return nil, r.Object, err
	}
	return data, r.Object, nil
}

// matchesSHA256 reports whether data has the SHA-256 of o, or o has none.
func matchesSHA256(data []byte, o Object) bool {
	sum := sha256.Sum256(data)
	return o.SHA256 == nil || bytes.Equal(sum[:], o.SHA256)
}

// PutSame is an idempotent Put: it also succeeds if an earlier attempt or another uploader already
// created an object with the same size and stored SHA-256. It returns the object, and made reports
// whether this call created it. It returns ErrChanged if the existing object has different
// contents. Callers that depend on the content must read it back.
func PutSame(ctx context.Context, s Store, key string, body Body, opts PutOptions) (o Object, made bool, err error) {
	o, err = s.Put(ctx, key, body, opts)
	if !errors.Is(err, ErrExists) {
		return o, err == nil, err
	}
	if o, err = s.Head(ctx, key); err != nil {
		return Object{}, false, err
	}
	if o.Size != body.Size || !bytes.Equal(o.SHA256, body.SHA256[:]) {
		return o, false, permanentError("put", key, ErrChanged)
	}
	return o, false, nil
}
