package vfs

import (
	"syscall"
	"unsafe"
)

const (
	memBlockBytes  = 4096 // unit of allocation and of Mapping.Sync
	memSectorBytes = 512  // unit of atomic writes
)

// A memPage is one sector, the smallest unit in which volatile and durable contents can differ.
// Small pages keep copying cheap.
type memPage [memSectorBytes]byte

const memPageBytes = memSectorBytes

var zeroPage memPage // read only

// A memNode is a directory (if dir is set) or a file. It is guarded by Mem.mu.
//
// A file has two page tables: vol for reads and dur for what survives a power failure. A nil page
// is all zeros. Pages are shared wherever the tables agree, and between a Mem and its crash clones,
// so a clone costs only two small slices.
//
//   - A page in dur is never modified, only replaced.
//   - An unpinned page in vol is either shared with dur, and then clean and read-only, or private
//     to the node, and then unsynced.
//   - A pinned page is in arena, where mappings can see it. It never moves and is never in dur.
//     Only a comparison reveals whether it is unsynced. The dirty field avoids that comparison for
//     pages that cannot have been written.
//
// The bytes of vol beyond size are zero.
type memNode struct {
	dir *memDir

	vol, dur         []*memPage
	size, durSize    int64
	alloc, durAlloc  int64 // bytes allocated, from offset 0
	links, handles   int   // names in the volatile view; open files, mappings and locks
	locked           bool
	arena            []byte // backs the first pages of vol once the file has been mapped
	dirty            []bool // per pinned page: written since it last equaled dur
	mappings, stores int    // number of live mappings, and of writable ones
}

func pagesFor(size int64) int { return int(roundUp(size, memPageBytes) / memPageBytes) }

// pageAt returns page i of a page table, for reading.
func pageAt(table []*memPage, i int) *memPage {
	if i < len(table) && table[i] != nil {
		return table[i]
	}
	return &zeroPage
}

// writablePage returns page i of vol, copying it first if it is shared.
func (n *memNode) writablePage(i int) *memPage {
	if i < len(n.dirty) {
		n.dirty[i] = true
		return n.vol[i]
	}
	if i >= len(n.vol) {
		n.vol = append(n.vol, make([]*memPage, i+1-len(n.vol))...)
	}
	p := n.vol[i]
	switch {
	case p == nil:
		p = new(memPage)
	case i < len(n.dur) && p == n.dur[i]:
		p = copyPage(p)
	default:
		return p
	}
	n.vol[i] = p
	return p
}

// allocPages allocates the missing pages in [lo, hi) with a single allocation.
func (n *memNode) allocPages(lo, hi int) {
	lo = max(lo, len(n.dirty))
	if hi > len(n.vol) {
		n.vol = append(n.vol, make([]*memPage, hi-len(n.vol))...)
	}
	missing := 0
	for i := lo; i < hi; i++ {
		if n.vol[i] == nil {
			missing++
		}
	}
	if missing == 0 {
		return
	}
	pages := make([]memPage, missing)
	for i := lo; i < hi; i++ {
		if n.vol[i] == nil {
			n.vol[i], pages = &pages[0], pages[1:]
		}
	}
}

// isUnsynced reports whether vol and dur differ at page i.
func (n *memNode) isUnsynced(i int) bool {
	v, d := pageAt(n.vol, i), pageAt(n.dur, i)
	if v == d {
		return false
	}
	if i < len(n.dirty) && !n.dirty[i] && n.stores == 0 {
		return false
	}
	return !samePage(v, d)
}

// syncPage makes page i of vol durable. A pinned page must still be compared while a writable
// mapping exists.
func (n *memNode) syncPage(i int) {
	if n.isUnsynced(i) {
		if i >= len(n.dur) {
			n.dur = append(n.dur, make([]*memPage, i+1-len(n.dur))...)
		}
		if i < len(n.dirty) {
			n.dur[i] = copyPage(n.vol[i])
		} else if i < len(n.vol) {
			n.dur[i] = n.vol[i]
		} else {
			n.dur[i] = nil
		}
	}
	if i < len(n.dirty) {
		n.dirty[i] = false
	}
}

// sync makes the file's contents, size and allocation durable.
func (n *memNode) sync() {
	pages := pagesFor(n.size)
	for i := range pages {
		n.syncPage(i)
	}
	if len(n.dur) > pages {
		clear(n.dur[pages:])
		n.dur = n.dur[:pages]
	}
	n.durSize, n.durAlloc = n.size, n.alloc
}

// read copies from vol at off into p. The range must be within the file.
func (n *memNode) read(p []byte, off int64) {
	for len(p) > 0 {
		k := copy(p, pageAt(n.vol, int(off/memPageBytes))[off%memPageBytes:])
		p, off = p[k:], off+int64(k)
	}
}

// write copies p into vol at off, growing the file. The blocks must already be allocated.
func (n *memNode) write(p []byte, off int64) {
	n.allocPages(int(off/memPageBytes), pagesFor(off+int64(len(p))))
	for len(p) > 0 {
		k := copy(n.writablePage(int(off / memPageBytes))[off%memPageBytes:], p)
		p, off = p[k:], off+int64(k)
	}
	n.size = max(n.size, off)
}

// truncate sets the size. Growing creates a hole, and shrinking discards the pages beyond the end.
func (n *memNode) truncate(size int64) {
	if size < n.size {
		pages := pagesFor(size)
		if rest := size % memPageBytes; rest != 0 && pageAt(n.vol, pages-1) != &zeroPage {
			clear(n.writablePage(pages - 1)[rest:])
		}
		for i := pages; i < len(n.dirty); i++ {
			clear(n.writablePage(i)[:])
		}
		if keep := max(pages, len(n.dirty)); len(n.vol) > keep {
			clear(n.vol[keep:])
			n.vol = n.vol[:keep]
		}
	}
	n.size = size
}

// pinPages moves the first length bytes into contiguous memory that can back a mapping.
func (n *memNode) pinPages(length int64) error {
	if length <= int64(len(n.arena)) {
		return nil
	}
	if n.mappings > 0 {
		return syscall.EBUSY // the memory of live mappings cannot move
	}
	pages := pagesFor(max(length, n.size))
	arena := make([]byte, pages*memPageBytes)
	dirty := make([]bool, pages)
	vol := make([]*memPage, max(pages, len(n.vol)))
	copy(vol, n.vol)
	for i := range pages {
		dirty[i] = n.isUnsynced(i)
		vol[i] = (*memPage)(arena[i*memPageBytes:])
		if p := pageAt(n.vol, i); p != &zeroPage {
			*vol[i] = *p
		}
	}
	n.arena, n.dirty, n.vol = arena, dirty, vol
	return nil
}

// memWords is a page as machine words.
type memWords [memPageBytes / 8]uint64

// samePage compares two pages without race instrumentation. Another goroutine may write to a page
// through a memory mapping meanwhile. A real disk controller has the same race. Comparing the
// arrays with == would be instrumented despite the directive.
//
//go:norace
//go:noinline
func samePage(a, b *memPage) bool {
	x, y := (*memWords)(unsafe.Pointer(a)), (*memWords)(unsafe.Pointer(b))
	for i := 0; i < len(x); i += 4 {
		if (x[i]^y[i])|(x[i+1]^y[i+1])|(x[i+2]^y[i+2])|(x[i+3]^y[i+3]) != 0 {
			return false
		}
	}
	return true
}

// readPage copies a page without race instrumentation.
//
//go:norace
//go:noinline
func readPage(to, from *memPage) {
	x, y := (*memWords)(unsafe.Pointer(to)), (*memWords)(unsafe.Pointer(from))
	for i := 0; i < len(x); i += 4 {
		x[i], x[i+1], x[i+2], x[i+3] = y[i], y[i+1], y[i+2], y[i+3]
	}
}

func copyPage(p *memPage) *memPage {
	c := new(memPage)
	readPage(c, p)
	return c
}
