package vfs

import (
	"math"
	"syscall"
)

const (
	// memMaxFileBytes limits the size of a Mem file, so that a wild offset causes an error instead
	// of a huge allocation.
	memMaxFileBytes = 4 << 30
	// memUnlimited is the total and free space reported when no limit is set.
	memUnlimited = 1 << 40
)

// SetLimit limits the disk to the given number of bytes, allocated in 4 KiB blocks. Zero removes
// the limit. A limit below the current usage makes the disk full. On a full disk, Create,
// Preallocate, and WriteAt outside allocated blocks fail.
func (m *Mem) SetLimit(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.limit = bytes
}

// Used returns the number of bytes allocated.
func (m *Mem) Used() int64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.used
}

// Space implements FS.
func (m *Mem) Space(dir string) (Space, error) {
	m.rlock()
	defer m.mu.RUnlock()
	if _, err := m.lookupDir(dir); err != nil {
		return Space{}, pathError("statfs", dir, err)
	}
	if m.limit == 0 {
		return Space{Free: memUnlimited, Total: memUnlimited}, nil
	}
	return Space{Free: uint64(max(0, m.limit-m.used)), Total: uint64(m.limit)}, nil
}

// allocateBlocks allocates blocks for the first upTo bytes of n, either all or none.
func (m *Mem) allocateBlocks(n *memNode, upTo int64) error {
	if upTo <= n.alloc {
		return nil
	}
	if upTo > memMaxFileBytes {
		return syscall.EFBIG
	}
	grow := roundUp(upTo, memBlockBytes) - n.alloc
	if m.limit > 0 && grow > m.limit-m.used {
		return syscall.ENOSPC
	}
	m.used += grow
	n.alloc += grow
	return nil
}

// maxWritableSize returns the size to which n can grow before the disk is full.
func (m *Mem) maxWritableSize(n *memNode) int64 {
	if m.limit == 0 {
		return math.MaxInt64
	}
	free := max(0, m.limit-m.used)
	return n.alloc + free - free%memBlockBytes
}

// freeIfUnused frees the blocks of a file that has neither a name nor a handle.
func (m *Mem) freeIfUnused(n *memNode) {
	if n.links == 0 && n.handles == 0 && n.dir == nil {
		m.used -= n.alloc
		n.alloc = 0
	}
}

func roundUp(n, unit int64) int64 { return (n + unit - 1) / unit * unit }

// DisableCopyOnWrite implements FS. A Mem always overwrites in place.
func (*Mem) DisableCopyOnWrite(string) bool { return true }
