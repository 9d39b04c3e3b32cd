package vfs

// A Wait pauses after a call has run out of file descriptors and reports whether to retry. A nil
// Wait never retries.
type Wait func(error) (again bool)

// Retry retries call while it fails for lack of a file descriptor.
func (w Wait) Retry(call func() error) error {
	for {
		if err := call(); !IsNoDescriptor(err) || w == nil || !w(err) {
			return err
		}
	}
}

// RetrySyncs returns an FS whose directory syncs wait for a file descriptor. They wait because the
// caller can neither undo the preceding directory change nor rely on that change until the sync
// succeeds.
func RetrySyncs(fsys FS, wait Wait) FS { return syncRetrier{fsys, wait} }

// RetryOpens is like RetrySyncs, but opens and listings wait too. It is meant for work that cannot
// be left half done.
func RetryOpens(fsys FS, wait Wait) FS { return openRetrier{syncRetrier{fsys, wait}} }

type syncRetrier struct {
	FS
	wait Wait
}

func (r syncRetrier) SyncDir(dir string) error {
	return r.wait.Retry(func() error { return r.FS.SyncDir(dir) })
}

func (r syncRetrier) MkdirAll(dir string) error {
	return r.wait.Retry(func() error { return r.FS.MkdirAll(dir) })
}

type openRetrier struct{ syncRetrier }

func (r openRetrier) Create(name string) (File, error)  { return retryOpen(r.wait, r.FS.Create, name) }
func (r openRetrier) Open(name string) (File, error)    { return retryOpen(r.wait, r.FS.Open, name) }
func (r openRetrier) OpenRW(name string) (File, error)  { return retryOpen(r.wait, r.FS.OpenRW, name) }
func (r openRetrier) List(dir string) ([]string, error) { return retryOpen(r.wait, r.FS.List, dir) }

func retryOpen[T any](wait Wait, open func(string) (T, error), name string) (v T, err error) {
	err = wait.Retry(func() error {
		v, err = open(name)
		return err
	})
	return v, err
}
