package objopen

import (
	"context"
	"sync"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A folder is an objstore.Dir that is opened on first use. If opening fails, the next use tries
// again. An unmounted disk therefore blocks neither node startup nor access to local files.
type folder struct {
	fs   vfs.FS
	root string
	opts objstore.DirOptions

	mu  sync.Mutex
	dir *objstore.Dir // guarded by mu; nil until opened
}

var _ objstore.Store = (*folder)(nil)

func (f *folder) open() (*objstore.Dir, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.dir == nil {
		d, err := objstore.NewDir(f.fs, f.root, f.opts)
		if err != nil {
			return nil, err
		}
		f.dir = d
	}
	return f.dir, nil
}

// Name implements objstore.Store.
func (f *folder) Name() string { return "dir:" + f.root }

// Put implements objstore.Store.
func (f *folder) Put(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	d, err := f.open()
	if err != nil {
		return objstore.Object{}, err
	}
	return d.Put(ctx, key, body, opts)
}

// Replace implements objstore.Store.
func (f *folder) Replace(ctx context.Context, key string, body objstore.Body, ifMatch string, opts objstore.PutOptions,
) (objstore.Object, error) {
	d, err := f.open()
	if err != nil {
		return objstore.Object{}, err
	}
	return d.Replace(ctx, key, body, ifMatch, opts)
}

// Get implements objstore.Store.
func (f *folder) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	d, err := f.open()
	if err != nil {
		return nil, err
	}
	return d.Get(ctx, key, off, n)
}

// Head implements objstore.Store.
func (f *folder) Head(ctx context.Context, key string) (objstore.Object, error) {
	d, err := f.open()
	if err != nil {
		return objstore.Object{}, err
	}
	return d.Head(ctx, key)
}

// List implements objstore.Store.
func (f *folder) List(ctx context.Context, prefix, after string, limit int) (objstore.Page, error) {
	d, err := f.open()
	if err != nil {
		return objstore.Page{}, err
	}
	return d.List(ctx, prefix, after, limit)
}

// Delete implements objstore.Store.
func (f *folder) Delete(ctx context.Context, key string) error {
	d, err := f.open()
	if err != nil {
		return err
	}
	return d.Delete(ctx, key)
}

// Uploads implements objstore.Store.
func (f *folder) Uploads(ctx context.Context, prefix string, after objstore.Upload, limit int) (objstore.UploadPage, error) {
	d, err := f.open()
	if err != nil {
		return objstore.UploadPage{}, err
	}
	return d.Uploads(ctx, prefix, after, limit)
}

// AbortUpload implements objstore.Store.
func (f *folder) AbortUpload(ctx context.Context, u objstore.Upload) error {
	d, err := f.open()
	if err != nil {
		return err
	}
	return d.AbortUpload(ctx, u)
}

// Sync implements objstore.Syncer.
func (f *folder) Sync(ctx context.Context, key string) error {
	d, err := f.open()
	if err != nil {
		return err
	}
	return d.Sync(ctx, key)
}
