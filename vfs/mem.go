package vfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
)

// Mem is an in-memory file system that models power failures.
//
// Every file has volatile and durable contents. The unsynced data is the set of 512-byte sectors in
// which they differ, so stores through a writable Mapping and WriteAt are treated alike. The file
// size is separate unsynced metadata. Every directory has durable entries and a list of pending
// changes, which SyncDir makes durable. CrashClone produces a state after a power failure, with no
// ordering between sectors. It cannot produce an older unsynced version of a sector; to cover
// those, clone at every operation (see Inject).
//
// Mem is deterministic: its results never depend on map order or the clock.
type Mem struct {
	ops atomic.Uint64

	mu    sync.RWMutex // guards the fields below and all nodes
	root  *memNode
	limit int64 // maximum bytes allocated; 0 means no limit
	used  int64 // bytes allocated to files that have a name or a handle
}

var _ FS = (*Mem)(nil)

// NewMem returns an empty file system with a root directory. A leading slash in names is optional.
func NewMem() *Mem {
	return &Mem{root: newMemDir()}
}

// Ops returns the number of FS, File and Mapping calls made, including failed ones. Name and Bytes
// are not counted.
func (m *Mem) Ops() uint64 { return m.ops.Load() }

// lock counts a call and takes the lock for writing.
func (m *Mem) lock() {
	m.ops.Add(1)
	m.mu.Lock()
}

// rlock counts a call and takes the lock for reading.
func (m *Mem) rlock() {
	m.ops.Add(1)
	m.mu.RLock()
}

// Create implements FS.
func (m *Mem) Create(name string) (File, error) {
	m.lock()
	defer m.mu.Unlock()
	n, err := m.createNode(name)
	if err != nil {
		return nil, pathError("create", name, err)
	}
	return m.newHandle(n, name, true), nil
}

func (m *Mem) createNode(name string) (*memNode, error) {
	dir, base, err := m.lookupParent(name)
	if err != nil {
		return nil, err
	}
	if dir.entries[base] != nil {
		return nil, syscall.EEXIST
	}
	if m.limit > 0 && m.used+memBlockBytes > m.limit {
		return nil, syscall.ENOSPC
	}
	n := &memNode{}
	m.changeDir(dir, &dirChange{set: base, node: n})
	return n, nil
}

// Open implements FS.
func (m *Mem) Open(name string) (File, error) { return m.openExisting(name, false) }

// OpenRW implements FS.
func (m *Mem) OpenRW(name string) (File, error) { return m.openExisting(name, true) }

func (m *Mem) openExisting(name string, writable bool) (File, error) {
	m.lock()
	defer m.mu.Unlock()
	n, err := m.lookup(name)
	if err != nil {
		return nil, pathError("open", name, err)
	}
	if n.dir != nil {
		return nil, pathError("open", name, syscall.EISDIR)
	}
	return m.newHandle(n, name, writable), nil
}

func (m *Mem) newHandle(n *memNode, name string, writable bool) *memFile {
	n.handles++
	return &memFile{mem: m, node: n, name: name, writable: writable}
}

// Remove implements FS.
func (m *Mem) Remove(name string) error {
	m.lock()
	defer m.mu.Unlock()
	dir, base, err := m.lookupParent(name)
	if err == nil {
		switch n := dir.entries[base]; {
		case n == nil:
			err = syscall.ENOENT
		case n.dir != nil:
			err = syscall.EISDIR
		default:
			m.changeDir(dir, &dirChange{del: base})
		}
	}
	return pathError("remove", name, err)
}

// Rename implements FS. It does not support directories.
func (m *Mem) Rename(oldName, newName string) error {
	m.lock()
	defer m.mu.Unlock()
	return pathError("rename", oldName, m.renameFile(oldName, newName))
}

func (m *Mem) renameFile(oldName, newName string) error {
	from, oldBase, err := m.lookupParent(oldName)
	if err != nil {
		return err
	}
	to, newBase, err := m.lookupParent(newName)
	if err != nil {
		return err
	}
	n, replaced := from.entries[oldBase], to.entries[newBase]
	switch {
	case n == nil:
		return syscall.ENOENT
	case n.dir != nil:
		return fmt.Errorf("%w: renaming a directory", syscall.ENOTSUP)
	case replaced == n:
		return nil
	case replaced != nil && replaced.dir != nil:
		return syscall.EEXIST
	}
	if from == to {
		m.changeDir(from, &dirChange{del: oldBase, set: newBase, node: n})
		return nil
	}
	arrival := &dirChange{set: newBase, node: n, in: to}
	m.changeDir(to, arrival)
	m.changeDir(from, &dirChange{del: oldBase, needs: arrival})
	return nil
}

// Link implements FS. It does not support directories.
func (m *Mem) Link(oldName, newName string) error {
	m.lock()
	defer m.mu.Unlock()
	n, err := m.lookup(oldName)
	if err != nil {
		return pathError("link", oldName, err)
	}
	if n.dir != nil {
		return pathError("link", oldName, syscall.EPERM)
	}
	to, base, err := m.lookupParent(newName)
	if err == nil && to.entries[base] != nil {
		err = syscall.EEXIST
	}
	if err == nil {
		m.changeDir(to, &dirChange{set: base, node: n})
	}
	return pathError("link", newName, err)
}

// MkdirAll implements FS.
func (m *Mem) MkdirAll(dir string) error {
	m.lock()
	defer m.mu.Unlock()
	at := m.root.dir
	for _, base := range splitPath(dir) {
		n := at.entries[base]
		if n == nil {
			n = newMemDir()
			m.changeDir(at, &dirChange{set: base, node: n})
			at.sync()
		}
		if n.dir == nil {
			return pathError("mkdir", dir, syscall.ENOTDIR)
		}
		at = n.dir
	}
	return nil
}

// List implements FS.
func (m *Mem) List(dir string) ([]string, error) {
	m.rlock()
	defer m.mu.RUnlock()
	d, err := m.lookupDir(dir)
	if err != nil {
		return nil, pathError("list", dir, err)
	}
	return sortedNames(d.entries), nil
}

// Stat implements FS.
func (m *Mem) Stat(name string) (Info, error) {
	m.rlock()
	defer m.mu.RUnlock()
	n, err := m.lookup(name)
	if err != nil {
		return Info{}, pathError("stat", name, err)
	}
	if n.dir != nil {
		return Info{Size: n.size, IsDir: true}, nil
	}
	return Info{Size: n.size, Perm: fileMode}, nil
}

// SyncDir implements FS.
func (m *Mem) SyncDir(dir string) error {
	m.lock()
	defer m.mu.Unlock()
	d, err := m.lookupDir(dir)
	if err != nil {
		return pathError("syncdir", dir, err)
	}
	d.sync()
	return nil
}

// Lock implements FS. Locks apply within one Mem and are not inherited by a CrashClone.
func (m *Mem) Lock(name string) (io.Closer, error) {
	m.lock()
	defer m.mu.Unlock()
	n, err := m.lookup(name)
	if errors.Is(err, syscall.ENOENT) {
		n, err = m.createNode(name)
	}
	if err != nil {
		return nil, pathError("lock", name, err)
	}
	if n.dir != nil {
		return nil, pathError("lock", name, syscall.EISDIR)
	}
	if n.locked {
		return nil, fmt.Errorf("%w: %s", ErrLocked, name)
	}
	n.locked = true
	n.handles++
	return &memLock{mem: m, node: n, name: name}, nil
}

// memLock is a held lock.
type memLock struct {
	mem    *Mem
	node   *memNode
	name   string
	closed bool // guarded by mem.mu
}

func (l *memLock) Close() error {
	l.mem.lock()
	defer l.mem.mu.Unlock()
	if l.closed {
		return pathError("unlock", l.name, fs.ErrClosed)
	}
	l.closed = true
	l.node.locked = false
	l.node.handles--
	l.mem.freeIfUnused(l.node)
	return nil
}

func sortedNames[V any](entries map[string]V) []string {
	names := make([]string, 0, len(entries))
	for name := range entries {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}
