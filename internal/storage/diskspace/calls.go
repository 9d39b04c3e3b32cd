package diskspace

import (
	"sync/atomic"

	"github.com/scribe-ledger/scribe/vfs"
)

// allocate runs a call that may need size more bytes for name, and records its failure. The call
// must be repeatable, because it runs again if a probe may have taken its space.
func (m *Meter) allocate(name string, size int64, call func() error) error {
	edges := m.probeEdges.Load()
	err := call()
	if !vfs.IsExhausted(err) || !m.covers(name) {
		return err
	}
	if m.hasProbedSince(edges) {
		m.probing.Lock()
		defer m.probing.Unlock()
		err = call()
	}
	if vfs.IsExhausted(err) {
		m.recordFailure(size, err)
	}
	return err
}

// flush runs a sync of name, and records its failure. Some file systems allocate only then. A
// failed sync must not be repeated.
func (m *Meter) flush(name string, call func() error) error {
	edges := m.probeEdges.Load()
	err := call()
	if vfs.IsExhausted(err) && m.covers(name) && !m.hasProbedSince(edges) {
		m.recordFailure(0, err)
	}
	return err
}

// hasProbedSince reports whether a probe has run at any time since probeEdges was edges.
func (m *Meter) hasProbedSince(edges uint64) bool {
	return edges%2 == 1 || m.probeEdges.Load() != edges
}

// countedSize returns the share of a file in used.
func (m *Meter) countedSize(name string) int64 {
	if !m.IsLimited() || !m.covers(name) {
		return 0
	}
	info, _ := m.FS.Stat(name) // A missing file has no size.
	return info.Size
}

// Create implements vfs.FS.
func (m *Meter) Create(name string) (vfs.File, error) {
	var f vfs.File
	err := m.allocate(name, 0, func() (err error) {
		f, err = m.FS.Create(name)
		return err
	})
	if err != nil || !m.covers(name) {
		return f, err
	}
	return &file{File: f, m: m, name: name}, nil
}

// OpenRW implements vfs.FS.
func (m *Meter) OpenRW(name string) (vfs.File, error) {
	f, err := m.FS.OpenRW(name)
	if err != nil || !m.covers(name) {
		return f, err
	}
	opened := &file{File: f, m: m, name: name}
	opened.size.Store(unknownSize)
	return opened, nil
}

// Remove implements vfs.FS.
func (m *Meter) Remove(name string) error {
	size := m.countedSize(name)
	if err := m.FS.Remove(name); err != nil {
		return err
	}
	m.addUsed(-size)
	return nil
}

// Rename implements vfs.FS.
func (m *Meter) Rename(oldName, newName string) error {
	replaced := m.countedSize(newName)
	if err := m.allocate(newName, 0, func() error { return m.FS.Rename(oldName, newName) }); err != nil {
		return err
	}
	m.addUsed(-replaced)
	return nil
}

// Link implements vfs.FS. A file counts once for each of its names.
func (m *Meter) Link(oldName, newName string) error {
	if err := m.allocate(newName, 0, func() error { return m.FS.Link(oldName, newName) }); err != nil {
		return err
	}
	m.addUsed(m.countedSize(newName))
	return nil
}

// MkdirAll implements vfs.FS.
func (m *Meter) MkdirAll(dir string) error {
	return m.flush(dir, func() error { return m.FS.MkdirAll(dir) })
}

// SyncDir implements vfs.FS.
func (m *Meter) SyncDir(dir string) error {
	return m.flush(dir, func() error { return m.FS.SyncDir(dir) })
}

// unknownSize is the size of an existing file until a limit makes it worth a call.
const unknownSize = -1

// A file is a writable file in the data directory.
type file struct {
	vfs.File
	m    *Meter
	name string
	size atomic.Int64
}

// knownSize returns the file's size, or unknownSize.
func (f *file) knownSize() int64 {
	if f.size.Load() == unknownSize && f.m.IsLimited() {
		if size, err := f.File.Size(); err == nil {
			f.size.CompareAndSwap(unknownSize, size)
		}
	}
	return f.size.Load()
}

// growTo records that the file has at least size bytes.
func (f *file) growTo(size int64) {
	for {
		old := f.size.Load()
		if old == unknownSize || old >= size {
			return
		}
		if f.size.CompareAndSwap(old, size) {
			f.m.addUsed(size - old)
			return
		}
	}
}

func (f *file) WriteAt(p []byte, off int64) (n int, err error) {
	f.knownSize()
	err = f.m.allocate(f.name, int64(len(p)), func() error {
		n, err = f.File.WriteAt(p, off)
		if n > 0 {
			f.growTo(off + int64(n))
		}
		return err
	})
	return n, err
}

func (f *file) Preallocate(size int64) error {
	growth := max(0, size-max(0, f.knownSize()))
	return f.m.allocate(f.name, growth, func() error {
		err := f.File.Preallocate(size)
		if err == nil {
			f.growTo(size)
		} else if reached, sizeErr := f.File.Size(); sizeErr == nil {
			f.growTo(reached) // A failed call can keep a part of the space.
		}
		return err
	})
}

func (f *file) Truncate(size int64) error {
	f.knownSize()
	if err := f.m.allocate(f.name, 0, func() error { return f.File.Truncate(size) }); err != nil {
		return err
	}
	if old := f.size.Swap(size); old != unknownSize {
		f.m.addUsed(size - old)
	}
	return nil
}

func (f *file) Sync() error { return f.m.flush(f.name, f.File.Sync) }

func (f *file) StartSync(off, n int64) error {
	return f.m.flush(f.name, func() error { return f.File.StartSync(off, n) })
}

// Close closes the file. NFS can report a full quota only then.
func (f *file) Close() error { return f.m.flush(f.name, f.File.Close) }

// CountNames lets vfs.CountNames reach the underlying file.
func (f *file) CountNames() (int, error) { return vfs.CountNames(f.File) }

// MayBeReplaced lets vfs.MayBeReplaced reach the underlying file.
func (f *file) MayBeReplaced(name string) (bool, error) { return vfs.MayBeReplaced(f.File, name) }
