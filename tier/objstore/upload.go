package objstore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/vfs"
)

// SegmentFile is a segment to upload. The file must stay open and unchanged during the upload.
type SegmentFile struct {
	SegmentMetadata
	Bytes  io.ReaderAt
	Size   int64
	SHA256 *[sha256.Size]byte // hash of all Size bytes; if nil, computed with an extra read
}

// Limiter is a token bucket of bytes, such as a *rate.Limiter. No request exceeds LimiterBytes.
type Limiter interface {
	WaitN(ctx context.Context, n int) error
}

// LimiterBytes is the minimum burst that a Limiter must allow.
const LimiterBytes = 64 << 10

// UploaderOptions configures an Uploader. Zero values select the defaults.
type UploaderOptions struct {
	// Retry is the retry policy for uploads. Tries defaults to 6. A shared Budget keeps retries
	// from overloading the store.
	Retry Retry
	// Sent and Received, if set, limit the rate of bytes sent and read back.
	Sent, Received Limiter
	// CheckOther is called if the object already exists as a different file of the same segment,
	// once the object's content has been verified against its SHA-256. CheckOther must check that
	// the content is this segment by recomputing the root. If it is nil, such an upload fails with
	// ErrChanged.
	CheckOther func(ctx context.Context, o SealedObject, want SegmentMetadata) error
	// AllowOtherNames lets an upload use an alternate name when the first name holds a wrong object
	// that cannot be replaced. Otherwise such an upload fails.
	AllowOtherNames bool
}

// Uploader uploads segments and verifies them by reading them back. It is safe for concurrent use
// and starts no goroutines. The caller must limit concurrent uploads, each of which uses the memory
// of the store's Put plus a buffer of LimiterBytes.
type Uploader struct {
	store Store
	opts  UploaderOptions
}

// NewUploader returns an Uploader for store.
func NewUploader(store Store, opts UploaderOptions) *Uploader {
	opts.Retry.Tries = cmp.Or(opts.Retry.Tries, 6)
	return &Uploader{store, opts}
}

// Upload creates a segment's object if it does not exist, reads it back in full, and returns its
// record. made reports whether this call created it. If another uploader or an earlier attempt
// created it, the object may be a different file of the same segment.
//
// Upload replaces a corrupt existing object (see uploadrepair.go), so the caller must ensure that
// no object of the segment is recorded yet. A *vfs.CorruptError identifies a wrong object that
// remains in the store. If the error also matches ErrMismatch, the replacement was also corrupt
// when it was read back. Other errors come from the store, the file or the context. They imply
// nothing about the object, and the call may be retried.
func (u *Uploader) Upload(ctx context.Context, f SegmentFile) (o SealedObject, made bool, err error) {
	body, err := u.throttledBody(ctx, f)
	if err != nil {
		return SealedObject{}, false, err
	}
	for n := 0; ; n++ {
		name := SegmentNameN(f.FirstSeq, f.LastSeq, f.Root, n)
		o, made, err = u.putOrRepair(ctx, f, body, name)
		if err == nil {
			return o, made, nil
		}
		if !errors.Is(err, errNotReplaced) || n == MaxSegmentNames-1 || !u.opts.AllowOtherNames {
			return SealedObject{}, made, fmt.Errorf("upload %s: %w", name, err)
		}
	}
}

// Remake uploads a segment again under its recorded name. It returns the same errors as Upload.
func (u *Uploader) Remake(ctx context.Context, f SegmentFile, name string) (SealedObject, error) {
	body, err := u.throttledBody(ctx, f)
	if err != nil {
		return SealedObject{}, err
	}
	o, _, err := u.putOrRepair(ctx, f, body, name)
	return o, err
}

// putAndVerify creates or finds a segment's object and reads it back. If the parameter instead
// holds an ETag, the existing object with that ETag is replaced. It returns a *conflictError if the
// existing object is wrong.
func (u *Uploader) putAndVerify(ctx context.Context, f SegmentFile, body Body, name, instead string) (o SealedObject, made bool,
	err error) {
	o.Name = name
	other := false
	err = u.opts.Retry.Do(ctx, func(ctx context.Context) error {
		o.Bytes, o.SHA256, o.MetaOffset, other = body.Size, body.SHA256, f.MetaOffset, false
		_, err := u.store.Put(ctx, o.Name, body, PutOptions{Metadata: f.Metadata(), Sealed: true, Instead: instead})
		if err == nil {
			made = true
		}
		// created by an earlier attempt or another uploader
		if errors.Is(err, ErrExists) || (instead != "" && errors.Is(err, ErrChanged)) {
			other, err = u.inspectExisting(ctx, f, body, &o)
		}
		if err != nil {
			return err
		}
		return u.readBack(ctx, &o)
	})
	if err != nil || !other {
		return o, made, err
	}
	if u.opts.CheckOther == nil {
		return o, false, fmt.Errorf("a different file of the segment already exists: %w", ErrChanged)
	}
	if err := u.opts.CheckOther(ctx, o, f.SegmentMetadata); err != nil {
		err = fmt.Errorf("a different file of the segment already exists: %w", err)
		if errors.As(err, new(*vfs.CorruptError)) {
			err = &conflictError{intact: true, err: err}
		}
		return o, false, err
	}
	return o, false, nil
}

// throttledBody returns a rate-limited Body for f.
func (u *Uploader) throttledBody(ctx context.Context, f SegmentFile) (body Body, err error) {
	if f.Size <= 0 || f.MetaOffset < 0 || f.MetaOffset > f.Size {
		return Body{}, fmt.Errorf("%w: a segment of %d bytes cannot have its meta tail at %d", ErrInvalid, f.Size, f.MetaOffset)
	}
	if f.SHA256 != nil {
		body = Body{Size: f.Size, SHA256: *f.SHA256}
	} else if body, err = NewBody(f.Bytes, f.Size); err != nil {
		return Body{}, err
	}
	body.Bytes, body.Again = &limitedReader{ctx: ctx, r: f.Bytes, limit: u.opts.Sent}, f.Bytes
	return body, nil
}

// inspectExisting fills in o from the existing object. other reports whether the object differs
// from f.
func (u *Uploader) inspectExisting(ctx context.Context, f SegmentFile, body Body, o *SealedObject) (other bool, err error) {
	info, err := u.store.Head(ctx, o.Name)
	if errors.As(err, new(*vfs.CorruptError)) {
		return false, &conflictError{err: err}
	}
	if err != nil {
		return false, retryIfDeleted(err)
	}
	store := u.store.Name()
	if len(info.SHA256) != sha256.Size {
		return false, &conflictError{etag: info.ETag, err: o.corruptError(store, 0, "an object without a SHA-256 exists under the segment's name")}
	}
	o.Bytes, o.SHA256 = info.Size, [sha256.Size]byte(info.SHA256)
	if o.Bytes == body.Size && o.SHA256 == body.SHA256 {
		o.MetaOffset = f.MetaOffset
		return false, nil
	}
	m, err := ParseSegmentMetadata(info.Metadata)
	switch {
	case err != nil:
		err = o.corruptError(store, 0, "the object under the segment's name has invalid metadata: %v", err)
	case m.FirstSeq != f.FirstSeq || m.LastSeq != f.LastSeq || m.Entries != f.Entries || m.Root != f.Root:
		err = o.corruptError(store, 0, "the object's metadata describes segment %d-%d with %d entries and root %s, not %d-%d with %d and %s", m.FirstSeq, m.LastSeq, m.Entries, m.Root, f.FirstSeq, f.LastSeq, f.Entries, f.Root)
	case m.MetaOffset > o.Bytes:
		err = o.corruptError(store, 0, "the object has %d bytes, but its metadata puts the meta tail at %d", o.Bytes, m.MetaOffset)
	default:
		o.MetaOffset = m.MetaOffset
		return true, nil
	}
	// corrupt content takes precedence over wrong metadata
	if corruption := u.readBack(ctx, o); corruption != nil {
		return false, corruption
	}
	return false, &conflictError{intact: true, err: err}
}

// retryIfDeleted marks ErrNotFound as a temporary error, since an object that was just deleted can
// be uploaded again.
func retryIfDeleted(err error) error {
	if e, ok := errors.AsType[*Error](err); ok && errors.Is(err, ErrNotFound) {
		return &Error{Op: e.Op, Key: e.Key, Temporary: true, Err: ErrNotFound}
	}
	return err
}

// limitedReader is a ReaderAt throttled by a Limiter.
type limitedReader struct {
	ctx   context.Context
	r     io.ReaderAt
	limit Limiter
}

func (l *limitedReader) ReadAt(p []byte, off int64) (n int, err error) {
	if l.limit == nil {
		return l.r.ReadAt(p, off)
	}
	for n < len(p) && err == nil {
		chunk := min(len(p)-n, LimiterBytes)
		if err := waitForTokens(l.ctx, l.limit, chunk); err != nil {
			return n, err
		}
		var got int
		got, err = l.r.ReadAt(p[n:n+chunk], off+int64(n))
		n += got
	}
	return n, err
}

func waitForTokens(ctx context.Context, l Limiter, n int) error {
	if l == nil {
		return nil
	}
	return l.WaitN(ctx, n)
}
