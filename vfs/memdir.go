package vfs

import (
	"path"
	"strings"
	"syscall"
)

// A memDir is a directory: its current entries, its durable entries, and the pending changes
// between them, oldest first.
type memDir struct {
	entries map[string]*memNode
	durable map[string]*memNode
	pending []*dirChange
}

// A dirChange is an atomic change to a directory. del names an entry to remove, and set names an
// entry to create or replace with node. A rename within a directory has both.
//
// A rename between directories is two changes, and the removal depends on the addition. A crash may
// leave the file under both names but never loses it.
type dirChange struct {
	del, set string
	node     *memNode
	needs    *dirChange
	in       *memDir // the directory being changed; set if another change may depend on this one
	durable  bool
}

func newMemDir() *memNode {
	return &memNode{dir: &memDir{entries: map[string]*memNode{}, durable: map[string]*memNode{}}}
}

// apply applies the change to the volatile or durable entries.
func (c *dirChange) apply(entries map[string]*memNode) {
	if c.del != "" {
		delete(entries, c.del)
	}
	if c.set != "" {
		entries[c.set] = c.node
	}
}

// changeDir applies c to d's volatile view, records it as pending, and updates the link counts.
func (m *Mem) changeDir(d *memDir, c *dirChange) {
	var gone []*memNode
	for _, base := range []string{c.del, c.set} {
		if n := d.entries[base]; base != "" && n != nil {
			n.links--
			gone = append(gone, n)
		}
	}
	if c.node != nil {
		c.node.links++
	}
	c.apply(d.entries)
	d.pending = append(d.pending, c)
	for _, n := range gone {
		m.freeIfUnused(n)
	}
}

// sync makes the pending changes durable, after any changes in other directories that they depend
// on.
func (d *memDir) sync() {
	pending := d.pending
	d.pending = nil // cleared before recursing, which may return here, so that each change is applied once
	for _, c := range pending {
		if c.needs != nil && !c.needs.durable {
			c.needs.in.sync()
		}
		c.apply(d.durable)
		c.durable = true
	}
}

// splitPath returns the components of a name, relative to the root.
func splitPath(name string) []string {
	name = strings.TrimPrefix(path.Clean("/"+name), "/")
	if name == "" {
		return nil
	}
	return strings.Split(name, "/")
}

// lookup finds the node at name in the volatile view.
func (m *Mem) lookup(name string) (*memNode, error) {
	n := m.root
	for _, base := range splitPath(name) {
		if n.dir == nil {
			return nil, syscall.ENOTDIR
		}
		if n = n.dir.entries[base]; n == nil {
			return nil, syscall.ENOENT
		}
	}
	return n, nil
}

func (m *Mem) lookupDir(name string) (*memDir, error) {
	n, err := m.lookup(name)
	if err != nil {
		return nil, err
	}
	if n.dir == nil {
		return nil, syscall.ENOTDIR
	}
	return n.dir, nil
}

// lookupParent returns the directory that contains, or would contain, name.
func (m *Mem) lookupParent(name string) (*memDir, string, error) {
	elements := splitPath(name)
	if len(elements) == 0 {
		return nil, "", syscall.EISDIR
	}
	last := len(elements) - 1
	d, err := m.lookupDir(strings.Join(elements[:last], "/"))
	return d, elements[last], err
}
