package vfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
)

// FS is the set of file system calls that the project makes. Names are slash-separated paths. All
// methods are safe for concurrent use. A directory change (Create, Remove, Rename, Link) is durable
// only after SyncDir of that directory.
type FS interface {
	// Create creates an empty file for reading and writing. It returns fs.ErrExist if the name
	// exists.
	Create(name string) (File, error)
	// Open opens a file read-only. It returns fs.ErrNotExist if the file does not exist.
	Open(name string) (File, error)
	// OpenRW opens an existing file for reading and writing.
	OpenRW(name string) (File, error)
	// Remove deletes a file.
	Remove(name string) error
	// Rename renames a file, replacing any file at newName.
	Rename(oldName, newName string) error
	// Link atomically creates a hard link. It returns fs.ErrExist if newName exists.
	Link(oldName, newName string) error
	// MkdirAll durably creates a directory and its parents.
	MkdirAll(dir string) error
	// List returns the base names in dir, sorted.
	List(dir string) ([]string, error)
	// Stat describes a file. It returns fs.ErrNotExist if the file does not exist.
	Stat(name string) (Info, error)
	// SyncDir makes the directory's entries durable.
	SyncDir(dir string) error
	// Lock takes an exclusive lock on the named file, creating it if needed. It returns ErrLocked
	// if the lock is held.
	Lock(name string) (io.Closer, error)
	// DisableCopyOnWrite requests in-place overwrites for a file, or for files later created in a
	// directory. It returns false if that is known to be impossible, in which case a write to a
	// preallocated range can fail for lack of space.
	DisableCopyOnWrite(name string) bool
	// Space returns the free and total space of dir's file system. The result is a hint, because
	// most quotas do not show in it. After an error, callers must assume that there is space.
	Space(dir string) (Space, error)
}

// Space is the size of a file system in bytes.
type Space struct {
	Free  uint64 // available to this process
	Total uint64
}

// Info describes a file.
type Info struct {
	Size  int64
	IsDir bool
	Perm  fs.FileMode // permission bits; 0 for directories and on systems that do not use them
}

// File is an open file. Reads and writes are positional; concurrent use follows pread and pwrite.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Name() string
	Size() (int64, error)
	Truncate(size int64) error
	// Preallocate allocates blocks for [0, size) and grows the file to at least size, so that later
	// stores to its mapping cannot fail for lack of space. After an error that satisfies IsNoSpace,
	// the file is usable but may have grown.
	Preallocate(size int64) error
	// Sync makes the file's data and size durable (fdatasync). After an error, the state of
	// unsynced data is unknown.
	Sync() error
	// Map creates a shared mapping of [0, length). The file must be at least that long. Stores are
	// allowed only if writable is set.
	Map(length int64, writable bool) (Mapping, error)
	// StartSync starts writeback of [off, off+n), so that a later Sync has less to do. It
	// guarantees nothing. After an error, the file's contents are unknown.
	StartSync(off, n int64) error
	// DropCache requests that later reads come from the device instead of the page cache.
	DropCache() error
}

// A Mapping is a memory-mapped file. Bytes stays valid until Close, even if the File is closed
// first. Accessing it afterward faults.
type Mapping interface {
	Bytes() []byte
	// Sync makes stores to [off, off+n) durable with a synchronous msync. The range is rounded out
	// to whole pages.
	Sync(off, n int64) error
	Close() error
}

// ErrLocked is returned by Lock when another process or holder has the lock.
var ErrLocked = errors.New("vfs: lock is held by another process")

// A CorruptError reports on-disk bytes that fail their checksum or violate their format. It is the
// project's only corruption error type; match it with errors.As.
type CorruptError struct {
	File   string // path as opened
	Offset int64  // byte offset in the file
	Reason string // the problem, the expected state, the lost data and the remedy
}

func (e *CorruptError) Error() string {
	return fmt.Sprintf("corrupt: %s at offset %d: %s", e.File, e.Offset, e.Reason)
}
