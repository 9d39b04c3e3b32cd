package vfs

import "math/rand/v2"

// Keep selects how much unsynced data survives a power failure.
type Keep uint8

const (
	KeepNone Keep = iota // only synced data
	KeepAll              // everything, as after a process crash
	// any subset of sectors, a size between old and new, and a prefix of each directory's changes
	KeepRandom
)

// CrashOptions configures CrashClone.
type CrashOptions struct {
	Keep Keep
	Rand *rand.Rand // for KeepRandom; nil means a fixed seed
}

// CrashClone returns a state that the file system could be in after a power failure at this moment.
// The receiver, its open files and its mappings are unaffected and share no mutable state with the
// clone. Everything in the clone is durable. It has no open files or locks, and its operation count
// starts at 0.
func (m *Mem) CrashClone(opts CrashOptions) *Mem {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if opts.Keep == KeepRandom && opts.Rand == nil {
		opts.Rand = rand.New(rand.NewPCG(0, 0))
	}
	c := crash{keep: opts.Keep, rand: opts.Rand, survived: map[*dirChange]bool{}, clones: map[*memNode]*memNode{}}
	c.chooseDirChanges(m.root.dir)
	clone := &Mem{limit: m.limit}
	clone.root = c.cloneNode(m.root, clone)
	return clone
}

// A crash holds the state of one CrashClone call. It visits everything in a deterministic order.
type crash struct {
	keep     Keep
	rand     *rand.Rand
	dirs     []*memDir           // directories with pending changes
	survived map[*dirChange]bool // pending changes that survive
	clones   map[*memNode]*memNode
}

// chooseDirChanges selects the pending directory changes that survive. It keeps a prefix for each
// directory, shortened where a change depends on a lost change in another directory.
func (c *crash) chooseDirChanges(root *memDir) {
	if c.keep == KeepNone {
		return
	}
	c.collectDirs(root)
	kept := make([]int, len(c.dirs))
	for i, d := range c.dirs {
		kept[i] = len(d.pending)
		if c.keep == KeepRandom {
			kept[i] = c.rand.IntN(len(d.pending) + 1)
		}
		for _, ch := range d.pending[:kept[i]] {
			c.survived[ch] = true
		}
	}
	for changed := true; changed; { // shortening one prefix may remove a dependency of another
		changed = false
		for i, d := range c.dirs {
			for j, ch := range d.pending[:kept[i]] {
				if ch.needs == nil || ch.needs.durable || c.survived[ch.needs] {
					continue
				}
				for _, lost := range d.pending[j:kept[i]] {
					delete(c.survived, lost)
				}
				kept[i], changed = j, true
				break
			}
		}
	}
}

// collectDirs records d and its descendants that have pending changes. Directories are durable on
// creation, so the durable view contains all of them.
func (c *crash) collectDirs(d *memDir) {
	if len(d.pending) > 0 {
		c.dirs = append(c.dirs, d)
	}
	for _, name := range sortedNames(d.durable) {
		if child := d.durable[name]; child.dir != nil {
			c.collectDirs(child.dir)
		}
	}
}

// cloneNode returns the clone of n. A file with two names has one clone.
func (c *crash) cloneNode(n *memNode, into *Mem) *memNode {
	if clone := c.clones[n]; clone != nil {
		return clone
	}
	var clone *memNode
	if n.dir != nil {
		clone = &memNode{dir: c.cloneDir(n.dir, into)}
	} else {
		clone = c.cloneFile(n)
		into.used += clone.alloc
	}
	c.clones[n] = clone
	return clone
}

func (c *crash) cloneDir(d *memDir, into *Mem) *memDir {
	left := make(map[string]*memNode, len(d.durable))
	for name, n := range d.durable {
		left[name] = n
	}
	for _, ch := range d.pending {
		if c.survived[ch] {
			ch.apply(left)
		}
	}
	clone := newMemDir().dir
	for _, name := range sortedNames(left) {
		n := c.cloneNode(left[name], into)
		n.links++
		clone.entries[name] = n
		clone.durable[name] = n
	}
	return clone
}

func (c *crash) cloneFile(n *memNode) *memNode {
	size := c.chooseSize(n)
	pages := make([]*memPage, pagesFor(size))
	copy(pages, n.dur)
	if c.keep != KeepNone {
		c.chooseSectors(n, pages)
	}
	clone := &memNode{
		vol: make([]*memPage, len(pages)), dur: pages,
		size: size, durSize: size,
		alloc: c.allocatedBytes(n, size),
	}
	clone.durAlloc = clone.alloc
	if rest := size % memPageBytes; rest != 0 && pages[len(pages)-1] != nil {
		last := copyPage(pages[len(pages)-1])
		clear(last[rest:])
		pages[len(pages)-1] = last
	}
	copy(clone.vol, pages)
	return clone
}

// chooseSize picks the surviving size: the old one, the new one, or one in between, because a file
// grows as its pages are written back.
func (c *crash) chooseSize(n *memNode) int64 {
	switch {
	case c.keep == KeepNone || n.size == n.durSize:
		return n.durSize
	case c.keep == KeepAll:
		return n.size
	}
	switch c.rand.IntN(3) {
	case 0:
		return n.durSize
	case 1:
		return n.size
	}
	lo, hi := min(n.size, n.durSize), max(n.size, n.durSize)
	between := (lo + c.rand.Int64N(hi-lo+1)) / memSectorBytes * memSectorBytes
	return max(lo, between)
}

// allocatedBytes returns the disk space that n occupies after the crash, given the file size that
// chooseSize picked for it.
func (c *crash) allocatedBytes(n *memNode, size int64) int64 {
	switch {
	case c.keep == KeepAll, size == n.size && size != n.durSize:
		return n.alloc
	case size == n.durSize:
		return n.durAlloc
	}
	return min(max(n.alloc, n.durAlloc), roundUp(size, memBlockBytes))
}

// chooseSectors copies the surviving unsynced sectors into pages, the clone's page table. The
// survival rate is drawn per file, so that "all but one" is as likely as "half".
func (c *crash) chooseSectors(n *memNode, pages []*memPage) {
	share := 1.0
	if c.keep == KeepRandom {
		share = c.rand.Float64()
	}
	for i := range min(len(pages), pagesFor(n.size)) {
		if !n.isUnsynced(i) {
			continue
		}
		var v memPage
		readPage(&v, pageAt(n.vol, i)) // read once, because a mapping may store concurrently
		d := pageAt(n.dur, i)
		if v == *d || (c.keep == KeepRandom && c.rand.Float64() >= share) {
			continue
		}
		out := copyPage(d)
		// bytes beyond the size were truncated, not written
		end := min(memPageBytes, n.size-int64(i)*memPageBytes)
		copy(out[:end], v[:])
		pages[i] = out
	}
}
