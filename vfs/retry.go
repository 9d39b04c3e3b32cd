package vfs

// Wait pauses after a call that found no file descriptor, and says whether to repeat the call. A nil Wait repeats nothing.
type Wait func(error) (again bool)

// Retry repeats call while it fails for want of a file descriptor.
func (w Wait) Retry(call func() error) error {
	for {
		if err := call(); !IsNoDescriptor(err) || w == nil || !w(err) {
			return err
		}
	}
}

// RetrySyncs returns a file system whose syncs of directories wait for a file descriptor. Such a sync follows a change of names, which
// the caller can neither take back nor rely on.
func RetrySyncs(fsys FS, wait Wait) FS { return syncRetrier{fsys, wait} }

// RetryOpens is RetrySyncs, and its opens and listings wait too: for work that cannot be left half done.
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
