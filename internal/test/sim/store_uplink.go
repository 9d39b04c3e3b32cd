package sim

import (
	"context"
	"errors"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// An uplink is the object store as seen by one incarnation of a node.
type uplink struct {
	b           *bucket
	r           *replica
	incarnation uint32
}

var (
	errPowerLost   = errors.New("power lost")
	errUnreachable = errors.New("no route to the object store")
)

// beforeRequest runs before every request. If the power is cut here, the request is never sent.
func (u *uplink) beforeRequest(op objstore.Op, key string) error {
	w := u.b.w
	w.mixHash(uint64(op)<<8|uint64(uint8(u.r.index)), xxhash.Sum64String(key))
	if u.r.incarnation != u.incarnation || !u.r.disk.hasPower() {
		return &objstore.Error{Op: op.String(), Key: key, Err: errPowerLost}
	}
	if w.now < u.r.storeUnreachableUntil && w.faults {
		return &objstore.Error{Op: op.String(), Key: key, Temporary: true, Err: errUnreachable}
	}
	w.stats.Requests++
	return nil
}

// afterRequest runs after every request that was sent.
func (u *uplink) afterRequest(op objstore.Op, key string, err error) error {
	if w := u.b.w; w.isTracing() {
		w.trace("node %d store request: %s %s: %v", u.r.id, op, key, err)
	}
	return err
}

// Put implements objstore.Store.
func (u *uplink) Put(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	if isRace(key) { // called concurrently
		return u.b.mem.Put(ctx, key, body, opts)
	}
	if err := u.beforeRequest(objstore.OpPut, key); err != nil {
		return objstore.Object{}, err
	}
	o, err := u.b.mem.Put(ctx, key, body, opts)
	if err == nil {
		u.b.maybeCorruptUpload(key)
	}
	u.b.watch.checkWrite(u.r, key)
	return o, u.afterRequest(objstore.OpPut, key, err)
}

// Replace implements objstore.Store.
func (u *uplink) Replace(ctx context.Context, key string, body objstore.Body, match string, opts objstore.PutOptions,
) (objstore.Object, error) {
	if err := u.beforeRequest(objstore.OpReplace, key); err != nil {
		return objstore.Object{}, err
	}
	o, err := u.b.mem.Replace(ctx, key, body, match, opts)
	u.b.watch.checkWrite(u.r, key)
	return o, u.afterRequest(objstore.OpReplace, key, err)
}

// Get implements objstore.Store.
func (u *uplink) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	if err := u.beforeRequest(objstore.OpGet, key); err != nil {
		return nil, err
	}
	r, err := u.b.mem.Get(ctx, key, off, n)
	return r, u.afterRequest(objstore.OpGet, key, err)
}

// Head implements objstore.Store.
func (u *uplink) Head(ctx context.Context, key string) (objstore.Object, error) {
	if err := u.beforeRequest(objstore.OpHead, key); err != nil {
		return objstore.Object{}, err
	}
	o, err := u.b.mem.Head(ctx, key)
	return o, u.afterRequest(objstore.OpHead, key, err)
}

// List implements objstore.Store.
func (u *uplink) List(ctx context.Context, prefix, after string, limit int) (objstore.Page, error) {
	if err := u.beforeRequest(objstore.OpList, prefix); err != nil {
		return objstore.Page{}, err
	}
	page, err := u.b.mem.List(ctx, prefix, after, limit)
	return page, u.afterRequest(objstore.OpList, prefix, err)
}

// Delete implements objstore.Store.
func (u *uplink) Delete(ctx context.Context, key string) error {
	if isRace(key) { // the order of racing requests is not deterministic
		return u.b.mem.Delete(ctx, key)
	}
	if err := u.beforeRequest(objstore.OpDelete, key); err != nil {
		return err
	}
	u.b.watch.checkDelete(u.r, key)
	return u.afterRequest(objstore.OpDelete, key, u.b.mem.Delete(ctx, key))
}

// Uploads implements objstore.Store.
func (u *uplink) Uploads(ctx context.Context, prefix string, after objstore.Upload, limit int) (objstore.UploadPage, error) {
	if err := u.beforeRequest(objstore.OpUploads, prefix); err != nil {
		return objstore.UploadPage{}, err
	}
	page, err := u.b.mem.Uploads(ctx, prefix, after, limit)
	return page, u.afterRequest(objstore.OpUploads, prefix, err)
}

// AbortUpload implements objstore.Store.
func (u *uplink) AbortUpload(ctx context.Context, up objstore.Upload) error {
	if err := u.beforeRequest(objstore.OpAbort, up.Key); err != nil {
		return err
	}
	return u.afterRequest(objstore.OpAbort, up.Key, u.b.mem.AbortUpload(ctx, up))
}

// LockAvailable implements objstore.Locking.
func (u *uplink) LockAvailable(ctx context.Context) (bool, error) { return u.b.mem.LockAvailable(ctx) }

// Name implements objstore.Store.
func (u *uplink) Name() string { return u.b.mem.Name() }
