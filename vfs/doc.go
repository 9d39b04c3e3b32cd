// Package vfs abstracts the file system and is the only package that makes file system calls. The
// FS interface has three implementations:
//
//   - OS makes the real calls: fdatasync, fallocate, mmap, msync and flock.
//   - Mem keeps files in memory and tracks which bytes a power failure could lose. CrashClone
//     returns a possible state after such a failure.
//   - Inject wraps another FS so that a test can fail any call or inspect the state just before it.
//
// Portable adapts an FS to a file system without hard links or directory sync.
//
// Callers can rely on the following:
//
//   - Durability is explicit. Data is durable once File.Sync or Mapping.Sync returns nil, and a
//     name is durable once SyncDir of its directory returns nil. Mem can discard everything else,
//     so it is stricter than ext4, which often keeps more than it guarantees.
//   - Space is explicit. Once Preallocate returns nil, a store into a mapping of that range cannot
//     fail for lack of space, unless the file system is copy-on-write (see DisableCopyOnWrite).
//   - Mapping.Sync makes bytes durable, but not the file's size. A file that has grown needs one
//     File.Sync before it is mapped.
//
// Callers must not:
//
//   - retry a failed Sync and trust the result, because the kernel may have dropped the dirty
//     pages;
//   - access a Mapping's bytes after closing it;
//   - truncate a file below a live mapping;
//   - write to a file while Preallocate is running on it.
//
// The package starts no goroutines. A File is safe for concurrent use and is closed by its opener.
package vfs
