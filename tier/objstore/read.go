package objstore

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
)

// ReadAt fills p with the bytes of an object from off on, all of p or an error. It is one request.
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

// ReasonMissing is the damage of a recorded object that does not exist.
const ReasonMissing = "the object is recorded, and missing in the store"

// GetSealed opens the bytes [off, off+n) of a recorded object. It is one request. When the object is missing, or is another one
// than recorded, the error is a *vfs.CorruptError. Any other error is the store's, and says nothing about the object.
func GetSealed(ctx context.Context, s Store, o *SealedObject, off, n int64) (*Reader, error) {
	r, err := s.Get(ctx, o.Name, off, n)
	switch {
	case errors.Is(err, ErrNotFound):
		return nil, o.damaged(s.Name(), 0, ReasonMissing)
	case errors.Is(err, ErrRange):
		return nil, o.damaged(s.Name(), off, "the object is shorter than the %d bytes that are recorded", o.Bytes)
	case err != nil:
		return nil, err
	}
	if err := o.check(s.Name(), r.Object); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// ReadAll returns a whole object of at most limit bytes in one request, and what it is. ErrTooLarge when it is larger;
// ErrMismatch when its bytes do not have the SHA-256 it was put with.
func ReadAll(ctx context.Context, s Store, key string, limit int64) ([]byte, Object, error) {
	r, err := s.Get(ctx, key, 0, Rest)
	if err != nil {
		return nil, Object{}, err
	}
	data, err := readAll(r, key, limit)
	if err = errors.Join(err, r.Close()); err != nil {
		return nil, r.Object, err
	}
	return data, r.Object, nil
}

func readAll(r *Reader, key string, limit int64) ([]byte, error) {
	if r.Length > limit {
		return nil, failed("get", key, ErrTooLarge)
	}
	data := make([]byte, r.Length)
	if _, err := io.ReadFull(r, data); err != nil {
		return nil, err
	}
	if sum := sha256.Sum256(data); r.Object.SHA256 != nil && !bytes.Equal(sum[:], r.Object.SHA256) {
		return nil, failed("get", key, ErrMismatch)
	}
	return data, nil
}

// PutSame is Put where the same object may be there already, from an earlier try or another uploader: that is success.
// It tells them apart by size and recorded SHA-256, and returns the object that stands there and whether it was made
// now. When that is another object, the error is ErrChanged; whoever relies on its bytes reads them back.
func PutSame(ctx context.Context, s Store, key string, body Body, opts PutOptions) (o Object, made bool, err error) {
	o, err = s.Put(ctx, key, body, opts)
	if !errors.Is(err, ErrExists) {
		return o, err == nil, err
	}
	if o, err = s.Head(ctx, key); err != nil {
		return Object{}, false, err
	}
	if o.Size != body.Size || !bytes.Equal(o.SHA256, body.SHA256[:]) {
		return o, false, failed("put", key, ErrChanged)
	}
	return o, false, nil
}
