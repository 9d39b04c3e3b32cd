package vfs

import (
	"io"
	"io/fs"
	"sync"
)

// Inject is an FS that consults a hook before forwarding each operation. Close operations are
// always performed, even if the hook fails them, just as close(2) always frees the descriptor.
// Stores into a mapping are plain memory writes that no hook sees, but Mapping.Sync is an
// operation.
type Inject struct {
	inner FS
	hook  Hook

	mu sync.Mutex // held while the hook runs, so that operations are totally ordered
	n  int64      // number of operations so far
}

var _ FS = (*Inject)(nil)

// NewInject wraps inner. A nil hook lets every operation proceed and only counts them.
func NewInject(inner FS, hook Hook) *Inject {
	return &Inject{inner: inner, hook: hook}
}

// Ops returns the number of operations started.
func (x *Inject) Ops() int64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.n
}

// callHook numbers the operation and returns the hook's decision, with its error wrapped.
func (x *Inject) callHook(op Op) Decision {
	x.mu.Lock()
	defer x.mu.Unlock()
	op.N = x.n
	x.n++
	if x.hook == nil {
		return Decision{}
	}
	d := x.hook(op)
	if d.Err != nil {
		d.Err = &fs.PathError{Op: op.Kind.String(), Path: op.Name, Err: d.Err}
	}
	return d
}

// runOp consults the hook and performs an operation that returns only an error.
func (x *Inject) runOp(op Op, call func() error) error {
	d := x.callHook(op)
	if d.Err != nil && !d.Done {
		return d.Err
	}
	if err := call(); d.Err == nil {
		return err
	}
	return d.Err
}

// runValueOp consults the hook and performs an operation that returns a value. If the value is
// discarded and is an io.Closer, it is closed.
func runValueOp[T any](x *Inject, op Op, call func() (T, error)) (T, error) {
	var zero T
	d := x.callHook(op)
	if d.Err != nil && !d.Done {
		return zero, d.Err
	}
	v, err := call()
	if d.Err == nil {
		return v, err
	}
	if c, ok := any(v).(io.Closer); ok && err == nil {
		_ = c.Close() // report the injected error instead
	}
	return zero, d.Err
}

// openFile performs an open operation and wraps the file.
func (x *Inject) openFile(kind OpKind, name string, open func(string) (File, error)) (File, error) {
	f, err := runValueOp(x, Op{Kind: kind, Name: name}, func() (File, error) { return open(name) })
	if err != nil {
		return nil, err
	}
	return &injectFile{x: x, f: f}, nil
}

// Create implements FS.
func (x *Inject) Create(name string) (File, error) { return x.openFile(OpCreate, name, x.inner.Create) }

// Open implements FS.
func (x *Inject) Open(name string) (File, error) { return x.openFile(OpOpen, name, x.inner.Open) }

// OpenRW implements FS.
func (x *Inject) OpenRW(name string) (File, error) { return x.openFile(OpOpenRW, name, x.inner.OpenRW) }

// Remove implements FS.
func (x *Inject) Remove(name string) error {
	return x.runOp(Op{Kind: OpRemove, Name: name}, func() error { return x.inner.Remove(name) })
}

// Rename implements FS.
func (x *Inject) Rename(oldName, newName string) error {
	op := Op{Kind: OpRename, Name: oldName, NewName: newName}
	return x.runOp(op, func() error { return x.inner.Rename(oldName, newName) })
}

// Link implements FS.
func (x *Inject) Link(oldName, newName string) error {
	op := Op{Kind: OpLink, Name: oldName, NewName: newName}
	return x.runOp(op, func() error { return x.inner.Link(oldName, newName) })
}

// MkdirAll implements FS.
func (x *Inject) MkdirAll(dir string) error {
	return x.runOp(Op{Kind: OpMkdirAll, Name: dir}, func() error { return x.inner.MkdirAll(dir) })
}

// List implements FS.
func (x *Inject) List(dir string) ([]string, error) {
	return runValueOp(x, Op{Kind: OpList, Name: dir}, func() ([]string, error) { return x.inner.List(dir) })
}

// Stat implements FS.
func (x *Inject) Stat(name string) (Info, error) {
	return runValueOp(x, Op{Kind: OpStat, Name: name}, func() (Info, error) { return x.inner.Stat(name) })
}

// SyncDir implements FS.
func (x *Inject) SyncDir(dir string) error {
	return x.runOp(Op{Kind: OpSyncDir, Name: dir}, func() error { return x.inner.SyncDir(dir) })
}

// DisableCopyOnWrite implements FS. It cannot fail, so no hook sees it.
func (x *Inject) DisableCopyOnWrite(name string) bool { return x.inner.DisableCopyOnWrite(name) }

// Space implements FS.
func (x *Inject) Space(dir string) (Space, error) {
	return runValueOp(x, Op{Kind: OpSpace, Name: dir}, func() (Space, error) { return x.inner.Space(dir) })
}

// Lock implements FS.
func (x *Inject) Lock(name string) (io.Closer, error) {
	l, err := runValueOp(x, Op{Kind: OpLock, Name: name}, func() (io.Closer, error) { return x.inner.Lock(name) })
	if err != nil {
		return nil, err
	}
	return &injectLock{x: x, l: l, name: name}, nil
}

// injectLock is a lock taken through Inject.
type injectLock struct {
	x    *Inject
	l    io.Closer
	name string
}

func (l *injectLock) Close() error { return l.x.runCloseOp(Op{Kind: OpUnlock, Name: l.name}, l.l) }

// runCloseOp consults the hook and closes c regardless of the decision.
func (x *Inject) runCloseOp(op Op, c io.Closer) error {
	d := x.callHook(op)
	if err := c.Close(); d.Err == nil {
		return err
	}
	return d.Err
}
