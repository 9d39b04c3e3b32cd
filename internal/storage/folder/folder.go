package folder

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/base/watchdog"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A folder is an objstore.Dir that is opened on first use, and whose operations have deadlines. If
// opening fails, the next use tries again. An unmounted or hung disk therefore blocks neither node
// startup nor access to local files.
type folder struct {
	fs       vfs.FS
	root     string
	opts     objstore.DirOptions
	watchdog watchdog.Watchdog

	dir atomic.Pointer[objstore.Dir] // nil until opened
}

var _ objstore.Store = (*folder)(nil)

// New returns the store in the directory root, without accessing the directory.
func New(fsys vfs.FS, root string, opts objstore.DirOptions) objstore.Store {
	return &folder{fs: fsys, root: root, opts: opts}
}

// Open is like New, but opens the directory immediately, and fails as objstore.NewDir does.
func Open(ctx context.Context, fsys vfs.FS, root string, opts objstore.DirOptions) (objstore.Store, error) {
	f := &folder{fs: fsys, root: root, opts: opts}
	if err := f.run(ctx, operation{name: "open"}, func(context.Context, *objstore.Dir) error { return nil }); err != nil {
		return nil, fmt.Errorf("folder %s: %w", root, err)
	}
	return f, nil
}

func (f *folder) open() (*objstore.Dir, error) {
	if f.dir.Load() == nil {
		d, err := objstore.NewDir(f.fs, f.root, f.opts)
		if err != nil {
			return nil, err
		}
		f.dir.CompareAndSwap(nil, d)
	}
	return f.dir.Load(), nil
}

// query opens the folder and calls do, both within the deadline of op.
func query[T any](ctx context.Context, f *folder, op operation, do func(context.Context, *objstore.Dir) (T, error), discard func(T)) (T, error) {
	return runBounded(ctx, &f.watchdog, op, func(ctx context.Context) (none T, _ error) {
		d, err := f.open()
		if err != nil {
			return none, err
		}
		return do(ctx, d)
	}, discard)
}

// run is like query, for an operation without a result.
func (f *folder) run(ctx context.Context, op operation, do func(context.Context, *objstore.Dir) error) error {
	_, err := query(ctx, f, op, func(ctx context.Context, d *objstore.Dir) (struct{}, error) { return struct{}{}, do(ctx, d) }, nil)
	return err
}

// Name implements objstore.Store.
func (f *folder) Name() string { return "dir:" + f.root }

// Put implements objstore.Store.
func (f *folder) Put(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	return query(ctx, f, operation{"put", key, body.Size}, func(ctx context.Context, d *objstore.Dir) (objstore.Object, error) {
		return d.Put(ctx, key, body, opts)
	}, nil)
}

// Replace implements objstore.Store.
func (f *folder) Replace(ctx context.Context, key string, body objstore.Body, ifMatch string, opts objstore.PutOptions,
) (objstore.Object, error) {
	return query(ctx, f, operation{"replace", key, body.Size}, func(ctx context.Context, d *objstore.Dir) (objstore.Object, error) {
		return d.Replace(ctx, key, body, ifMatch, opts)
	}, nil)
}

// Get implements objstore.Store.
func (f *folder) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	r, err := query(ctx, f, operation{"get", key, 0}, func(_ context.Context, d *objstore.Dir) (*objstore.Reader, error) {
		return d.Get(ctx, key, off, n) // the body outlives the operation's context
	}, func(r *objstore.Reader) { _ = r.Close() })
	if err != nil {
		return r, err
	}
	r.ReadCloser = &watchedBody{ctx: ctx, watchdog: &f.watchdog, key: key, body: r.ReadCloser}
	return r, nil
}

// Head implements objstore.Store.
func (f *folder) Head(ctx context.Context, key string) (objstore.Object, error) {
	return query(ctx, f, operation{"head", key, 0}, func(ctx context.Context, d *objstore.Dir) (objstore.Object, error) {
		return d.Head(ctx, key)
	}, nil)
}

// listBytes gives a listing, which may visit many files, the time of a transfer of this size.
const listBytes = 64 << 20

// List implements objstore.Store.
func (f *folder) List(ctx context.Context, prefix, after string, limit int) (objstore.Page, error) {
	return query(ctx, f, operation{"list", prefix, listBytes}, func(ctx context.Context, d *objstore.Dir) (objstore.Page, error) {
		return d.List(ctx, prefix, after, limit)
	}, nil)
}

// Delete implements objstore.Store.
func (f *folder) Delete(ctx context.Context, key string) error {
	return f.run(ctx, operation{"delete", key, 0}, func(ctx context.Context, d *objstore.Dir) error { return d.Delete(ctx, key) })
}

// Uploads implements objstore.Store.
func (f *folder) Uploads(ctx context.Context, prefix string, after objstore.Upload, limit int) (objstore.UploadPage, error) {
	return query(ctx, f, operation{"list uploads", prefix, listBytes}, func(ctx context.Context, d *objstore.Dir) (objstore.UploadPage, error) {
		return d.Uploads(ctx, prefix, after, limit)
	}, nil)
}

// AbortUpload implements objstore.Store.
func (f *folder) AbortUpload(ctx context.Context, u objstore.Upload) error {
	return f.run(ctx, operation{"abort upload", u.Key, 0}, func(ctx context.Context, d *objstore.Dir) error { return d.AbortUpload(ctx, u) })
}

// Sync implements objstore.Syncer.
func (f *folder) Sync(ctx context.Context, key string) error {
	return f.run(ctx, operation{"sync", key, 0}, func(ctx context.Context, d *objstore.Dir) error { return d.Sync(ctx, key) })
}
