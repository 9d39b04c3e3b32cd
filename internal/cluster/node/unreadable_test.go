package node

import (
	"path"
	"slices"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

// badSector is a part of a segment's file that the disk does not give, until another file takes its place.
type badSector struct {
	file     string
	from, to int64
}

// spoil opens a node anew on a disk with bad sectors, and returns them: what is taken out can be read again.
func (c *tierCluster) spoil(id uint64, sectors ...badSector) (left *[]badSector, err error) {
	c.t.Helper()
	m := c.member(id)
	hook := m.hook
	left = &sectors
	m.hook = func(op vfs.Op) vfs.Decision {
		if op.Kind == vfs.OpRename {
			sectors = slices.DeleteFunc(sectors, func(s badSector) bool {
				return path.Clean(op.Name) == path.Clean(s.file) || path.Clean(op.NewName) == path.Clean(s.file)
			})
		}
		if op.Kind == vfs.OpReadAt && slices.ContainsFunc(sectors, func(s badSector) bool {
			return path.Clean(op.Name) == path.Clean(s.file) && op.Off < s.to && op.Off+op.Len > s.from
		}) {
			return vfs.Decision{Err: syscall.EIO}
		}
		return hook(op)
	}
	c.kill(id)
	return left, c.tryOpen(m)
}

// TestUnreadableSectorIsRepaired: the file comes from another member, as that of one with a flipped bit does.
func TestUnreadableSectorIsRepaired(t *testing.T) {
	c := newTierCluster(t, 3, nil, nil)
	c.leader()
	c.fill(3)
	n := c.follower()
	file := c.fileOf(n, 1)
	left, err := c.spoil(n.opts.NodeID, badSector{file, 100, 101})
	if err != nil {
		t.Fatal(err)
	}
	n = c.node(n.opts.NodeID)
	if f := c.found(n); f.File != file || f.Offset > 100 {
		t.Fatalf("%+v", f)
	}
	c.until("the repair", func() bool { return repairs(n, whatFile, "member") == 1 })
	if len(*left) > 0 {
		t.Fatal("the file is there yet")
	}
	c.clean()
	c.checkAll()
}

// TestStartsWithUnreadableIndex: a node that cannot open a segment reads its object instead, at once, and without one takes the
// segment from the others.
func TestStartsWithUnreadableIndex(t *testing.T) {
	for name, objects := range map[string]bool{"with an object": true, "without": false} {
		t.Run(name, func(t *testing.T) {
			c := newTierCluster(t, 3, nil, nil)
			c.leader()
			c.fill(3)
			n := c.follower()
			if objects {
				if _, err := c.round(c.leader(), false); err != nil {
					t.Fatal(err)
				}
				c.until("all segments have objects", c.tiered)
				if err := n.ledger.ListObject(n.ledger.Copies()[1].ID); err != nil {
					t.Fatal(err)
				}
			}
			size := int64(n.ledger.Copies()[1].Bytes)
			left, err := c.spoil(n.opts.NodeID, badSector{c.fileOf(n, 1), size - 600, size - 500})
			if err != nil {
				t.Fatal(err)
			}
			n = c.node(n.opts.NodeID)
			if n.rebuilding.Load() == objects {
				t.Fatalf("the whole state is rebuilt: %v", objects)
			}
			c.until("the state", func() bool { return !n.rebuilding.Load() })
			if len(*left) > 0 {
				t.Fatal("the file is there yet")
			}
			c.clean()
			c.checkAll()
		})
	}
}

// TestUploadsGoPastUnreadableFile: the leader uploads all segments but the one whose file it cannot read.
func TestUploadsGoPastUnreadableFile(t *testing.T) {
	c := newTierCluster(t, 1, nil, nil)
	c.leader()
	c.fill(4)
	left, err := c.spoil(1, badSector{c.fileOf(c.leader(), 0), 0, 100})
	if err != nil {
		t.Fatal(err)
	}
	n := c.leader()
	if _, err := c.round(n, false); err == nil {
		t.Fatal("a file that cannot be read was uploaded")
	}
	c.until("the other objects", func() bool { return len(n.ledger.Objects()) >= 3 })
	*left = nil // the disk has found the bytes after all
	c.until("all objects", c.tiered)
}

// TestRepairsTakeTurns: of two members each has a bad sector in the same segment, and one in another. What one has whole the
// other gets, though the segment that neither has comes first; both go on; and that one is repaired once a disk gives it.
func TestRepairsTakeTurns(t *testing.T) {
	c := newTierCluster(t, 2, nil, nil)
	c.leader()
	c.fill(3)
	a, err := c.spoil(1, badSector{c.fileOf(c.node(1), 0), 50, 60}, badSector{c.fileOf(c.node(1), 1), 50, 60})
	if err != nil {
		t.Fatal(err)
	}
	b, err := c.spoil(2, badSector{c.fileOf(c.node(2), 0), 500, 510}, badSector{c.fileOf(c.node(2), 2), 50, 60})
	if err != nil {
		t.Fatal(err)
	}
	c.leader()
	for _, m := range c.nodes {
		if r := c.scrub(m.node); len(r.Findings) != 2 {
			t.Fatalf("node %d: %+v", m.id, r.Findings)
		}
	}
	c.until("the repair of what the other has", func() bool { return len(*a) == 1 && len(*b) == 1 })
	c.tick(100)
	for _, m := range c.nodes {
		if err := m.node.Err(); err != nil {
			t.Fatalf("node %d has failed: %v", m.id, err)
		}
	}
	*a = nil
	c.until("all repairs", func() bool { return len(*b) == 0 && c.node(1).copier.FetchWait() == 0 })
	c.clean()
	c.checkAll()
}
