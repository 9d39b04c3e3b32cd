package tier_test

import (
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/vfs"
)

// A badSector is a range of a segment file that is unreadable until the file is replaced.
type badSector struct {
	file     string
	from, to int64
}

// reopenWithBadSectors reopens a node on a disk with bad sectors and returns their list. Removing a
// sector from the list makes it readable again.
func reopenWithBadSectors(c *nodetest.TierCluster, id uint64, sectors ...badSector) (left *[]badSector, err error) {
	c.T.Helper()
	m := c.Member(id)
	hook := m.Hook
	left = &sectors
	m.Hook = func(op vfs.Op) vfs.Decision {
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
	c.Kill(id)
	return left, c.TryOpen(m)
}

// TestUnreadableSectorIsRepaired checks that the file is fetched from another member, as it is for
// a flipped bit.
func TestUnreadableSectorIsRepaired(t *testing.T) {
	c := nodetest.NewTierCluster(t, 3, nil, nil)
	c.Leader()
	c.Fill(3)
	n := c.Follower()
	file := c.FileOf(n, 1)
	left, err := reopenWithBadSectors(c, n.ID(), badSector{file, 100, 101})
	if err != nil {
		t.Fatal(err)
	}
	n = c.Node(n.ID())
	if f := c.ScrubOneFinding(n); f.File != file || f.Offset > 100 {
		t.Fatalf("%+v", f)
	}
	c.Until("the repair", func() bool { return nodetest.RepairCount(n, nodetest.WhatFile, "member") == 1 })
	if len(*left) > 0 {
		t.Fatal("the bad file was not replaced")
	}
	c.ExpectCleanScrub()
	c.CheckAll()
}

// TestStartsWithUnreadableIndex checks that a node that cannot open a segment immediately uses its
// object instead, or fetches the segment from its peers if there is no object.
func TestStartsWithUnreadableIndex(t *testing.T) {
	for name, objects := range map[string]bool{"with an object": true, "without": false} {
		t.Run(name, func(t *testing.T) {
			c := nodetest.NewTierCluster(t, 3, nil, nil)
			c.Leader()
			c.Fill(3)
			n := c.Follower()
			if objects {
				if _, err := c.RunRound(c.Leader(), false); err != nil {
					t.Fatal(err)
				}
				c.Until("all segments have objects", c.AllUploaded)
				if err := n.Ledger().ListObject(n.Ledger().Copies()[1].ID); err != nil {
					t.Fatal(err)
				}
			}
			size := int64(n.Ledger().Copies()[1].Bytes)
			left, err := reopenWithBadSectors(c, n.ID(), badSector{c.FileOf(n, 1), size - 600, size - 500})
			if err != nil {
				t.Fatal(err)
			}
			n = c.Node(n.ID())
			isRebuilding := func() bool { return strings.Contains(n.Status().Fault, "rebuilding from peers") }
			if isRebuilding() == objects {
				t.Fatalf("the node must rebuild only without an object; has an object: %v", objects)
			}
			c.Until("the rebuild is complete", func() bool { return !isRebuilding() })
			if len(*left) > 0 {
				t.Fatal("the bad file was not replaced")
			}
			c.ExpectCleanScrub()
			c.CheckAll()
		})
	}
}

// TestUploadsSkipUnreadableFile checks that the leader uploads all segments except the one whose
// file it cannot read.
func TestUploadsSkipUnreadableFile(t *testing.T) {
	c := nodetest.NewTierCluster(t, 1, nil, nil)
	c.Leader()
	c.Fill(4)
	left, err := reopenWithBadSectors(c, 1, badSector{c.FileOf(c.Leader(), 0), 0, 100})
	if err != nil {
		t.Fatal(err)
	}
	n := c.Leader()
	if _, err := c.RunRound(n, false); err == nil {
		t.Fatal("a file that cannot be read was uploaded")
	}
	c.Until("the other objects", func() bool { return len(n.Ledger().Objects()) >= 3 })
	*left = nil // the sector becomes readable again
	c.Until("all objects", c.AllUploaded)
}

// TestRepairsTakeTurns gives two members a bad sector each in the same segment, and one each in
// different segments. Each must repair the segment that the other has intact, although the shared
// one comes first. Both keep running, and the shared segment is repaired once one disk can read it.
func TestRepairsTakeTurns(t *testing.T) {
	c := nodetest.NewTierCluster(t, 2, nil, nil)
	c.Leader()
	c.Fill(3)
	a, err := reopenWithBadSectors(c, 1, badSector{c.FileOf(c.Node(1), 0), 50, 60}, badSector{c.FileOf(c.Node(1), 1), 50, 60})
	if err != nil {
		t.Fatal(err)
	}
	b, err := reopenWithBadSectors(c, 2, badSector{c.FileOf(c.Node(2), 0), 500, 510}, badSector{c.FileOf(c.Node(2), 2), 50, 60})
	if err != nil {
		t.Fatal(err)
	}
	c.Leader()
	for _, m := range c.Machines {
		if r := c.Scrub(m.Node); len(r.Findings) != 2 {
			t.Fatalf("node %d: %+v", m.ID, r.Findings)
		}
	}
	c.Until("each member repairs the segment that the other has intact", func() bool { return len(*a) == 1 && len(*b) == 1 })
	c.Tick(100)
	for _, m := range c.Machines {
		if err := m.Node.Err(); err != nil {
			t.Fatalf("node %d has failed: %v", m.ID, err)
		}
	}
	*a = nil
	c.Until("all repairs", func() bool { return len(*b) == 0 && c.Node(1).Driver().Copier().FetchWait() == 0 })
	c.ExpectCleanScrub()
	c.CheckAll()
}
