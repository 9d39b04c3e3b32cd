package sim

import (
	"context"
	"errors"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// uplink is the object store as one life of a node reaches it.
type uplink struct {
	b    *bucket
	r    *replica
	life uint32
}

var (
	errDead   = errors.New("the power is gone")
	errParted = errors.New("no route to the object store")
)

// begin comes before every request. The power may be cut here: then nothing of the request leaves the machine.
func (u *uplink) begin(op objstore.Op, key string) error {
	w := u.b.w
	w.note(uint64(op)<<8|uint64(uint8(u.r.index)), xxhash.Sum64String(key))
	if u.r.life != u.life || !u.r.disk.powered() {
		return &objstore.Error{Op: op.String(), Key: key, Err: errDead}
	}
	if w.now < u.r.parted && w.faults {
		return &objstore.Error{Op: op.String(), Key: key, Temporary: true, Err: errParted}
	}
	w.stats.Requests++
	return nil
}

// end comes after every request that was made.
func (u *uplink) end(op objstore.Op, key string, err error) error {
	if w := u.b.w; w.tracing() {
		w.trace("node %d asks the store: %s %s: %v", u.r.id, op, key, err)
	}
	return err
}

// Put implements objstore.Store.
func (u *uplink) Put(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	if isRace(key) { // from several goroutines
		return u.b.mem.Put(ctx, key, body, opts)
	}
	if err := u.begin(objstore.OpPut, key); err != nil {
		return objstore.Object{}, err
	}
	o, err := u.b.mem.Put(ctx, key, body, opts)
	if err == nil {
		u.b.spoil(key)
	}
	u.b.watch.written(u.r, key)
	return o, u.end(objstore.OpPut, key, err)
}

// Replace implements objstore.Store.
func (u *uplink) Replace(ctx context.Context, key string, body objstore.Body, match string, opts objstore.PutOptions,
) (objstore.Object, error) {
	if err := u.begin(objstore.OpReplace, key); err != nil {
		return objstore.Object{}, err
	}
	o, err := u.b.mem.Replace(ctx, key, body, match, opts)
	u.b.watch.written(u.r, key)
	return o, u.end(objstore.OpReplace, key, err)
}

// Get implements objstore.Store.
func (u *uplink) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	if err := u.begin(objstore.OpGet, key); err != nil {
		return nil, err
	}
	r, err := u.b.mem.Get(ctx, key, off, n)
	return r, u.end(objstore.OpGet, key, err)
}

// Head implements objstore.Store.
func (u *uplink) Head(ctx context.Context, key string) (objstore.Object, error) {
	if err := u.begin(objstore.OpHead, key); err != nil {
		return objstore.Object{}, err
	}
	o, err := u.b.mem.Head(ctx, key)
	return o, u.end(objstore.OpHead, key, err)
}

// List implements objstore.Store.
func (u *uplink) List(ctx context.Context, prefix, after string, limit int) (objstore.Page, error) {
	if err := u.begin(objstore.OpList, prefix); err != nil {
		return objstore.Page{}, err
	}
	page, err := u.b.mem.List(ctx, prefix, after, limit)
	return page, u.end(objstore.OpList, prefix, err)
}

// Delete implements objstore.Store.
func (u *uplink) Delete(ctx context.Context, key string) error {
	if isRace(key) { // what came of a race is not in order
		return u.b.mem.Delete(ctx, key)
	}
	if err := u.begin(objstore.OpDelete, key); err != nil {
		return err
	}
	u.b.watch.deletes(u.r, key)
	return u.end(objstore.OpDelete, key, u.b.mem.Delete(ctx, key))
}

// Uploads implements objstore.Store.
func (u *uplink) Uploads(ctx context.Context, prefix string, after objstore.Upload, limit int) (objstore.UploadPage, error) {
	if err := u.begin(objstore.OpUploads, prefix); err != nil {
		return objstore.UploadPage{}, err
	}
	page, err := u.b.mem.Uploads(ctx, prefix, after, limit)
	return page, u.end(objstore.OpUploads, prefix, err)
}

// AbortUpload implements objstore.Store.
func (u *uplink) AbortUpload(ctx context.Context, up objstore.Upload) error {
	if err := u.begin(objstore.OpAbort, up.Key); err != nil {
		return err
	}
	return u.end(objstore.OpAbort, up.Key, u.b.mem.AbortUpload(ctx, up))
}

// LockAvailable implements objstore.Locking.
func (u *uplink) LockAvailable(ctx context.Context) (bool, error) { return u.b.mem.LockAvailable(ctx) }

// Name implements objstore.Store.
func (u *uplink) Name() string { return u.b.mem.Name() }
