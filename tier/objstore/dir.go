package objstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"time"

	"github.com/scribe-ledger/scribe/vfs"
)

// DirOptions configures a Dir. Zero values select the defaults.
type DirOptions struct {
	// Existing makes a missing directory an error instead of creating it.
	Existing bool
	// Now provides object timestamps. The default is the system clock.
	Now func() time.Time
	// LockPoll is the retry interval for a lock held by another process. The default is 10 ms.
	LockPoll time.Duration
}

// Dir is an object store backed by a directory. Each object is a file whose path is the key and
// whose content is followed by a 4 KiB trailer. Temporary files have names that start with a dot.
// Key elements never start with a dot. Multiple processes may share a directory, on one machine or
// over a network file system that supports flock.
//
// A file without a trailer is assumed to have been added by hand, and is treated as an object with
// no SHA-256 or metadata.
type Dir struct {
	fs   vfs.FS
	root string
	opts DirOptions
	sem  chan struct{} // held, along with the lock file, while an object is replaced or deleted
}

var _ Store = (*Dir)(nil)

// lockName is the name of the directory's lock file.
const lockName = ".lock"

// NewDir returns a store rooted at root. If opts.Existing is set and the directory does not exist,
// it returns ErrNoBucket.
func NewDir(fsys vfs.FS, root string, opts DirOptions) (*Dir, error) {
	opts.LockPoll = cmp.Or(opts.LockPoll, 10*time.Millisecond)
	if opts.Now == nil {
		opts.Now = time.Now
	}
	d := &Dir{fs: fsys, root: root, opts: opts, sem: make(chan struct{}, 1)}
	if !opts.Existing {
		if err := fsys.MkdirAll(root); err != nil {
			return nil, d.wrapError("open", "", err)
		}
	}
	info, err := fsys.Stat(root)
	if errors.Is(err, fs.ErrNotExist) || (err == nil && !info.IsDir) {
		err = ErrNoBucket
	}
	if err != nil {
		return nil, d.wrapError("open", "", err)
	}
	return d, nil
}

// Name implements Store.
func (d *Dir) Name() string { return "dir:" + d.root }

func (d *Dir) keyPath(key string) string { return path.Join(d.root, key) }

// wrapError converts a file system error to an *Error. Running out of space or file descriptors is
// temporary.
func (d *Dir) wrapError(op, key string, err error) error {
	switch {
	case errors.As(err, new(*Error)):
		return err
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return ContextError(op, key, err)
	case vfs.IsUnsupported(err):
		// The system may report a missing feature as a missing permission, which would mislead.
	case errors.Is(err, fs.ErrNotExist):
		err = fmt.Errorf("%w: %w", ErrNotFound, err)
	case errors.Is(err, fs.ErrPermission):
		err = fmt.Errorf("%w: %w", ErrAccessDenied, err)
	}
	return &Error{Op: op, Key: key, Temporary: vfs.IsShortage(err), Err: err}
}

// openObject opens an object's file and reads its trailer.
func (d *Dir) openObject(key string) (vfs.File, Object, error) {
	name := d.keyPath(key)
	if info, err := d.fs.Stat(name); err != nil {
		return nil, Object{}, mapNotDir(err)
	} else if info.IsDir {
		return nil, Object{}, ErrNotFound
	}
	f, err := d.fs.Open(name)
	if err != nil {
		return nil, Object{}, mapNotDir(err)
	}
	o, err := readObjectInfo(f, key)
	if err != nil {
		return nil, Object{}, errors.Join(err, f.Close())
	}
	return f, o, nil
}

// mapNotDir converts a "not a directory" error to ErrNotFound.
func mapNotDir(err error) error {
	if vfs.IsNotDir(err) {
		return ErrNotFound
	}
	return err
}

// readObjectInfo reads the trailer of an open file. It returns a *vfs.CorruptError if the trailer
// is corrupt.
func readObjectInfo(f vfs.File, key string) (Object, error) {
	size, err := f.Size()
	if err != nil {
		return Object{}, err
	}
	foreign := Object{Key: key, Size: size, ETag: fmt.Sprintf("foreign-%d", size)}
	if size < trailerBytes {
		return foreign, nil
	}
	b := make([]byte, trailerBytes)
	if n, err := f.ReadAt(b, size-trailerBytes); n < len(b) {
		return Object{}, fmt.Errorf("read the trailer: %w", vfs.ClassifyReadError(f.Name(), size-trailerBytes, err))
	}
	t, err := decodeTrailer(b)
	if err == nil && t.size != size-trailerBytes {
		err = fmt.Errorf("trailer records %d bytes, but %d precede it", t.size, size-trailerBytes)
	}
	switch {
	case errors.Is(err, errNoTrailer):
		return foreign, nil
	case err != nil:
		return Object{}, &vfs.CorruptError{File: f.Name(), Offset: size - trailerBytes, Reason: err.Error()}
	}
	return t.toObject(key), nil
}

func (t trailer) toObject(key string) Object {
	return Object{
		Key: key, Size: t.size, ETag: fmt.Sprintf("%x-%x", t.sha256[:16], t.modified.UnixMicro()),
		SHA256: t.sha256[:], Metadata: t.metadata, Modified: t.modified,
	}
}

// Get implements Store.
func (d *Dir) Get(ctx context.Context, key string, off, n int64) (*Reader, error) {
	if err := errors.Join(CheckKey(key), ctx.Err()); err != nil {
		return nil, d.wrapError("get", key, err)
	}
	f, o, err := d.openObject(key)
	if err != nil {
		return nil, d.wrapError("get", key, err)
	}
	length, err := Span(o.Size, off, n)
	if err != nil {
		return nil, d.wrapError("get", key, errors.Join(err, f.Close()))
	}
	return NewReader(o, length, &dirBody{ctx, io.NewSectionReader(f, off, length), f, d, key, off}), nil
}

// dirBody reads a range of a file.
type dirBody struct {
	ctx  context.Context
	r    io.Reader
	file vfs.File
	d    *Dir
	key  string
	off  int64 // offset of the next read
}

func (b *dirBody) Read(p []byte) (int, error) {
	if err := b.ctx.Err(); err != nil {
		return 0, ContextError("get", b.key, err)
	}
	n, err := b.r.Read(p)
	b.off += int64(n)
	if err != nil && !errors.Is(err, io.EOF) {
		err = b.d.wrapError("get", b.key, vfs.ClassifyReadError(b.file.Name(), b.off, err))
	}
	return n, err
}

func (b *dirBody) Close() error { return b.file.Close() }

// Head implements Store.
func (d *Dir) Head(ctx context.Context, key string) (Object, error) {
	if err := errors.Join(CheckKey(key), ctx.Err()); err != nil {
		return Object{}, d.wrapError("head", key, err)
	}
	f, o, err := d.openObject(key)
	if err != nil {
		return Object{}, d.wrapError("head", key, err)
	}
	if err := f.Close(); err != nil {
		return Object{}, d.wrapError("head", key, err)
	}
	return o, nil
}

// Delete implements Store.
func (d *Dir) Delete(ctx context.Context, key string) error {
	if err := CheckKey(key); err != nil {
		return d.wrapError("delete", key, err)
	}
	unlock, err := d.acquireLock(ctx)
	if err != nil {
		return d.wrapError("delete", key, err)
	}
	err = d.removeObject(key)
	if err = errors.Join(err, unlock()); err != nil {
		return d.wrapError("delete", key, err)
	}
	return nil
}

func (d *Dir) removeObject(key string) error {
	name := d.keyPath(key)
	info, err := d.fs.Stat(name)
	if errors.Is(err, fs.ErrNotExist) || vfs.IsNotDir(err) || (err == nil && info.IsDir) {
		return nil
	}
	if err == nil {
		err = d.fs.Remove(name)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return d.fs.SyncDir(path.Dir(name))
}

// acquireLock takes the in-process lock and then the directory's lock file.
func (d *Dir) acquireLock(ctx context.Context) (unlock func() error, err error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	select {
	case d.sem <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	for {
		held, err := d.fs.Lock(path.Join(d.root, lockName))
		if err == nil {
			return func() error {
				defer func() { <-d.sem }()
				return held.Close()
			}, nil
		}
		if errors.Is(err, vfs.ErrLocked) {
			err = sleep(ctx, d.opts.LockPoll)
		}
		if err != nil {
			<-d.sem
			return nil, err
		}
	}
}
