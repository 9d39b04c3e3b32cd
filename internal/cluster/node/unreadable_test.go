package node

import (
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

// A badSector is a range of a segment file that is unreadable until the file is replaced.
type badSector struct {
	file     string
	from, to int64
}

// reopenWithBadSectors reopens a node on a disk with bad sectors and returns their list. Removing a
// sector from the list makes it readable again.
func (c *tierCluster) reopenWithBadSectors(id uint64, sectors ...badSector) (left *[]badSector, err error) {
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

// TestUnreadableSectorIsRepaired checks that the file is fetched from another member, as it is for
// a flipped bit.
func TestUnreadableSectorIsRepaired(t *testing.T) {
	c := newTierCluster(t, 3, nil, nil)
	c.leader()
	c.fill(3)
	n := c.follower()
	file := c.fileOf(n, 1)
	left, err := c.reopenWithBadSectors(n.opts.NodeID, badSector{file, 100, 101})
	if err != nil {
		t.Fatal(err)
	}
	n = c.node(n.opts.NodeID)
	if f := c.scrubOneFinding(n); f.File != file || f.Offset > 100 {
		t.Fatalf("%+v", f)
	}
	c.until("the repair", func() bool { return repairCount(n, whatFile, "member") == 1 })
	if len(*left) > 0 {
		t.Fatal("the bad file was not replaced")
	}
	c.expectCleanScrub()
	c.checkAll()
}

// TestStartsWithUnreadableIndex checks that a node that cannot open a segment immediately uses its
// object instead, or fetches the segment from its peers if there is no object.
func TestStartsWithUnreadableIndex(t *testing.T) {
	for name, objects := range map[string]bool{"with an object": true, "without": false} {
		t.Run(name, func(t *testing.T) {
			c := newTierCluster(t, 3, nil, nil)
			c.leader()
			c.fill(3)
			n := c.follower()
			if objects {
				if _, err := c.runRound(c.leader(), false); err != nil {
					t.Fatal(err)
				}
				c.until("all segments have objects", c.allUploaded)
				if err := n.ledger.ListObject(n.ledger.Copies()[1].ID); err != nil {
					t.Fatal(err)
				}
			}
			size := int64(n.ledger.Copies()[1].Bytes)
			left, err := c.reopenWithBadSectors(n.opts.NodeID, badSector{c.fileOf(n, 1), size - 600, size - 500})
			if err != nil {
				t.Fatal(err)
			}
			n = c.node(n.opts.NodeID)
			isRebuilding := func() bool { return strings.Contains(n.Status().Fault, "rebuilding from peers") }
			if isRebuilding() == objects {
				t.Fatalf("the node must rebuild only without an object; has an object: %v", objects)
			}
			c.until("the rebuild is complete", func() bool { return !isRebuilding() })
			if len(*left) > 0 {
				t.Fatal("the bad file was not replaced")
			}
			c.expectCleanScrub()
			c.checkAll()
		})
	}
}

// TestUploadsSkipUnreadableFile checks that the leader uploads all segments except the one whose
// file it cannot read.
func TestUploadsSkipUnreadableFile(t *testing.T) {
	c := newTierCluster(t, 1, nil, nil)
	c.leader()
	c.fill(4)
	left, err := c.reopenWithBadSectors(1, badSector{c.fileOf(c.leader(), 0), 0, 100})
	if err != nil {
		t.Fatal(err)
	}
	n := c.leader()
	if _, err := c.runRound(n, false); err == nil {
		t.Fatal("a file that cannot be read was uploaded")
	}
	c.until("the other objects", func() bool { return len(n.ledger.Objects()) >= 3 })
	*left = nil // the sector becomes readable again
	c.until("all objects", c.allUploaded)
}

// TestRepairsTakeTurns gives two members a bad sector each in the same segment, and one each in
// different segments. Each must repair the segment that the other has intact, although the shared
// one comes first. Both keep running, and the shared segment is repaired once one disk can read it.
func TestRepairsTakeTurns(t *testing.T) {
	c := newTierCluster(t, 2, nil, nil)
	c.leader()
	c.fill(3)
	a, err := c.reopenWithBadSectors(1, badSector{c.fileOf(c.node(1), 0), 50, 60}, badSector{c.fileOf(c.node(1), 1), 50, 60})
	if err != nil {
		t.Fatal(err)
	}
	b, err := c.reopenWithBadSectors(2, badSector{c.fileOf(c.node(2), 0), 500, 510}, badSector{c.fileOf(c.node(2), 2), 50, 60})
	if err != nil {
		t.Fatal(err)
	}
	c.leader()
	for _, m := range c.nodes {
		if r := c.scrub(m.node); len(r.Findings) != 2 {
			t.Fatalf("node %d: %+v", m.id, r.Findings)
		}
	}
	c.until("each member repairs the segment that the other has intact", func() bool { return len(*a) == 1 && len(*b) == 1 })
	c.tick(100)
	for _, m := range c.nodes {
		if err := m.node.Err(); err != nil {
			t.Fatalf("node %d has failed: %v", m.id, err)
		}
	}
	*a = nil
	c.until("all repairs", func() bool { return len(*b) == 0 && c.node(1).copier.FetchWait() == 0 })
	c.expectCleanScrub()
	c.checkAll()
}
