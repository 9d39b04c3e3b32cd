package objstore

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/vfs"
)

// An object that was damaged on its way up, or has rotted since, keeps the name that the segment's is to have. Nobody relies on
// it before it is recorded, so it is replaced once it was read wrong in the same way each time: what is wrong in another way each
// time is damaged on the way here. Where the store keeps it, by a lock or because it cannot replace on a condition, the segment's
// object gets another name. That is also so where what stands there is whole, and something else.

// timesRead is how often an object is read before it counts as damaged.
const timesRead = 3

// errStays: what stands in a segment's place is wrong, and stays.
var errStays = errors.New("it stays as it is")

// standing is the error for an object that stands in a segment's place and is wrong.
type standing struct {
	etag  string // empty: not known, since its description is damaged, too
	whole bool   // it is what was put, and another object than the segment's
	err   error  // a *vfs.CorruptError, maybe wrapped
}

func (s *standing) Error() string { return s.err.Error() }
func (s *standing) Unwrap() error { return s.err }

// place makes the object of a segment under a name, also where a damaged one stands.
func (u *Uploader) place(ctx context.Context, f SegmentFile, body Body, name string) (o SealedObject, made bool, err error) {
	o, made, err = u.put(ctx, f, body, name, "")
	var there *standing
	if !errors.As(err, &there) {
		return o, made, err
	}
	if there.whole {
		return o, made, fmt.Errorf("%w (%w)", err, errStays)
	}
	if there.etag == "" {
		err = u.store.Delete(ctx, name)
	}
	if there.etag != "" || err == nil {
		o, made, err = u.put(ctx, f, body, name, there.etag)
	}
	if errors.As(err, new(*standing)) {
		return o, made, fmt.Errorf("it was put again, and is wrong again: %w: %w", ErrMismatch, err)
	}
	if _, again := Temporary(err); err != nil && !again && ctx.Err() == nil {
		err = fmt.Errorf("%w (%w: %w)", there, errStays, err)
	}
	return o, made, err
}

// readBack reads the object whole and holds it against o. Damage is a *standing, once it was the same each time.
func (u *Uploader) readBack(ctx context.Context, o *SealedObject) error {
	var before *vfs.CorruptError
	for n := 1; ; n++ {
		etag, damage, err := u.compare(ctx, o)
		switch {
		case err != nil || damage == nil:
			return err
		case before != nil && damage.Reason != before.Reason:
			return &Error{Op: "get", Key: o.Name, Temporary: true, Err: ErrMismatch}
		case n == timesRead:
			return &standing{etag: etag, err: damage}
		}
		before = damage
	}
}

// compare reads an object and says what is wrong with it, and its ETag.
func (u *Uploader) compare(ctx context.Context, o *SealedObject) (etag string, damage *vfs.CorruptError, err error) {
	r, err := u.store.Get(ctx, o.Name, 0, Rest)
	if errors.As(err, &damage) {
		return "", damage, nil
	}
	if err != nil {
		return "", nil, swept(err)
	}
	sum, err := u.hash(ctx, r, o)
	if err = errors.Join(err, r.Close()); errors.As(err, &damage) {
		return r.Object.ETag, damage, nil
	}
	if err == nil && sum != o.SHA256 {
		damage = o.damaged(u.store.Name(), 0, "its %d bytes have the SHA-256 %x, and not the %x that they were put with", o.Bytes,
			sum, o.SHA256).(*vfs.CorruptError)
	}
	return r.Object.ETag, damage, err
}

// hash reads what r gives in pieces. An object that is not described as o is a *vfs.CorruptError.
func (u *Uploader) hash(ctx context.Context, r *Reader, o *SealedObject) (sum [sha256.Size]byte, err error) {
	if err := o.check(u.store.Name(), r.Object); err != nil {
		return sum, err
	}
	h, buf := sha256.New(), make([]byte, LimiterBytes)
	for left := o.Bytes; left > 0; {
		n := int(min(left, int64(len(buf))))
		if err := wait(ctx, u.opts.Received, n); err != nil {
			return sum, err
		}
		if _, err := io.ReadFull(r, buf[:n]); err != nil {
			return sum, cut(o.Name, err)
		}
		h.Write(buf[:n])
		left -= int64(n)
	}
	return [sha256.Size]byte(h.Sum(nil)), nil
}
