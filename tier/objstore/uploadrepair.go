package objstore

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/vfs"
)

// An object corrupted in transit or at rest occupies the name that the segment needs. Nothing
// depends on an unrecorded object, so the uploader replaces it once repeated reads show the same
// corruption. Corruption that varies between reads comes from the download. The segment gets an
// alternate name in two cases: the object is intact but is not this segment, or the object cannot
// be replaced because it is locked or the store lacks conditional overwrites.

// corruptReadAttempts is the number of reads after which an object is considered corrupt.
const corruptReadAttempts = 3

// errNotReplaced means that a wrong object occupies the segment's name and is being left there.
var errNotReplaced = errors.New("the existing object was not replaced")

// conflictError reports a wrong object under a segment's name.
type conflictError struct {
	etag   string // empty if the object's attributes are also corrupt
	intact bool   // the object is intact but is not this segment
	err    error  // a *vfs.CorruptError, possibly wrapped
}

func (s *conflictError) Error() string { return s.err.Error() }
func (s *conflictError) Unwrap() error { return s.err }

// putOrRepair creates a segment's object under name, replacing a corrupt one if necessary.
func (u *Uploader) putOrRepair(ctx context.Context, f SegmentFile, body Body, name string) (o SealedObject, made bool, err error) {
	o, made, err = u.putAndVerify(ctx, f, body, name, "")
	var conflict *conflictError
	if !errors.As(err, &conflict) {
		return o, made, err
	}
	if conflict.intact {
		return o, made, fmt.Errorf("%w (%w)", err, errNotReplaced)
	}
	if conflict.etag == "" {
		err = u.store.Delete(ctx, name)
	}
	if conflict.etag != "" || err == nil {
		o, made, err = u.putAndVerify(ctx, f, body, name, conflict.etag)
	}
	if errors.As(err, new(*conflictError)) {
		return o, made, fmt.Errorf("the object is still corrupt after a second upload: %w: %w", ErrMismatch, err)
	}
	if _, again := Temporary(err); err != nil && !again && ctx.Err() == nil {
		err = fmt.Errorf("%w (%w: %w)", conflict, errNotReplaced, err)
	}
	return o, made, err
}

// readBack reads the whole object and compares it with o. It returns a *conflictError if every read
// shows the same corruption.
func (u *Uploader) readBack(ctx context.Context, o *SealedObject) error {
	var before *vfs.CorruptError
	for n := 1; ; n++ {
		etag, corruption, err := u.compareContent(ctx, o)
		switch {
		case err != nil || corruption == nil:
			return err
		case before != nil && corruption.Reason != before.Reason:
			return &Error{Op: "get", Key: o.Name, Temporary: true, Err: ErrMismatch}
		case n == corruptReadAttempts:
			return &conflictError{etag: etag, err: corruption}
		}
		before = corruption
	}
}

// compareContent reads an object once and returns its ETag and any corruption found.
func (u *Uploader) compareContent(ctx context.Context, o *SealedObject) (etag string, corruption *vfs.CorruptError, err error) {
	r, err := u.store.Get(ctx, o.Name, 0, Rest)
	if errors.As(err, &corruption) {
		return "", corruption, nil
	}
	if err != nil {
		return "", nil, retryIfDeleted(err)
	}
	sum, err := u.hashContent(ctx, r, o)
	if err = errors.Join(err, r.Close()); errors.As(err, &corruption) {
		return r.Object.ETag, corruption, nil
	}
	if err == nil && sum != o.SHA256 {
		corruption = o.corruptError(u.store.Name(), 0, "the object's %d bytes have SHA-256 %x, but were uploaded with %x", o.Bytes,
			sum, o.SHA256).(*vfs.CorruptError)
	}
	return r.Object.ETag, corruption, err
}

// hashContent returns the SHA-256 of r. It returns a *vfs.CorruptError if the object's attributes
// do not match o.
func (u *Uploader) hashContent(ctx context.Context, r *Reader, o *SealedObject) (sum [sha256.Size]byte, err error) {
	if err := o.checkAttributes(u.store.Name(), r.Object); err != nil {
		return sum, err
	}
	h, buf := sha256.New(), make([]byte, LimiterBytes)
	for left := o.Bytes; left > 0; {
		n := int(min(left, int64(len(buf))))
		if err := waitForTokens(ctx, u.opts.Received, n); err != nil {
			return sum, err
		}
		if _, err := io.ReadFull(r, buf[:n]); err != nil {
			return sum, bodyError(o.Name, err)
		}
		h.Write(buf[:n])
		left -= int64(n)
	}
	return [sha256.Size]byte(h.Sum(nil)), nil
}
