// Package diskspace corrects the free space that a file system reports for a data directory.
//
// The reported figure is a hint. Most quotas do not show in it, so an allocation can fail while
// gigabytes appear to be free. A [Meter] is a vfs.FS that watches for such failures. After one, it
// takes the size of the directory's files as the directory's limit, and its Space describes a disk
// of that size. The reserve, the watermark and every other user of the figure then work as they do
// on a small disk, and need no code for quotas.
//
// The rules are:
//
//   - Only ENOSPC and EDQUOT set a limit, and only if the reported figure does not explain them.
//   - Only an allocation beyond the limit raises it. An allocation that succeeds in the space of an
//     evicted file proves nothing. If it lifted the limit, the node would download what it has just
//     evicted, and reject writes again.
//   - A node stays within its limit, so [Meter.Refresh] attempts that allocation with a probe.
//   - A file system with a total size of 0 has no figure. Space then fails, unless there is a limit.
//
// The limit is not stored, so a new process finds it again. Without a limit, a Meter makes no calls
// of its own until an allocation fails.
//
// [Neighbor] finds out whether another directory draws on the same free space.
//
// The package starts no goroutines. Meter.refreshing is acquired before Meter.probing, and that
// before Meter.mu, which is never held during a file system call.
package diskspace
