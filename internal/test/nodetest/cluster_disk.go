package nodetest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// misreportingFS reports a constant figure, so that the limit of a Mem is a quota.
type misreportingFS struct {
	vfs.FS
	space vfs.Space
}

func (f misreportingFS) Space(string) (vfs.Space, error) { return f.space, nil }

// IsDiskFull reports whether err is a rejection because of a full disk.
func IsDiskFull(err error) bool {
	var rejected *nodeapi.Unavailable
	return errors.As(err, &rejected) && rejected.Reason == nodeapi.DiskFull
}

// FreeDisk removes the size limit of node id's disk.
func (c *Cluster) FreeDisk(id uint64) { c.Member(id).FS.SetLimit(0) }

// A StrandedCluster has a follower whose disk has filled during an outage of the store, and that lags.
type StrandedCluster struct {
	*TierCluster
	Lead, Small, Other *Machine
}

// NewStrandedCluster fills the disk of one follower during an outage of the store, which
// continues until EndOutage.
func NewStrandedCluster(t *testing.T, keepLogBytes int64) *StrandedCluster {
	c := &StrandedCluster{TierCluster: NewWatermarkCluster(t, 4, func(o *tier.Options) { o.Interval = 2 * time.Second }, 0, 0, 0)}
	c.Lead, c.Small = c.Member(c.Leader().ID()), c.Member(c.Follower().ID())
	for _, m := range c.Machines {
		m.Options.KeepLogBytes, m.Node.Driver().Options().KeepLogBytes = keepLogBytes, keepLogBytes
		if m != c.Lead && m != c.Small {
			c.Other = m
		}
	}
	c.Small.FS.SetLimit(24 << 20)
	c.Faults = func(objstore.Request) objstore.Fault { return objstore.Fault{Kind: objstore.Overloaded} }
	for range 28 << 20 / LargeValueBytes {
		c.WriteLargeValue()
	}
	if c.Small.Node.Ledger().NextSeq() == c.Lead.Node.Ledger().NextSeq() {
		t.Fatal("the small disk did not fill")
	}
	return c
}

// EndOutage brings the store back, and requires the small member to catch up with its vote.
func (c *StrandedCluster) EndOutage() {
	c.T.Helper()
	instance := c.Small.Node.Instance()
	c.Faults = nil
	c.Tick(900) // the longest backoffs, and the store's lease
	c.MustWrite(c.Small.Node, "after", "the outage")
	c.CheckAll()
	if m, _ := c.Leader().Driver().Probe().Members.Get(c.Small.ID); m.Role != raft.Voter || m.Instance != instance {
		c.T.Errorf("the member is now %+v", m)
	}
}

// LargeValueBytes is the size of the values of WriteLarge.
const LargeValueBytes = 256 << 10

// NewWatermarkCluster returns a cluster with one node per disk size, where 0 means no limit. The age
// of a segment never causes its upload, and rounds are rare.
func NewWatermarkCluster(t *testing.T, fanIn int, tune func(*tier.Options), diskBytes ...int64) *TierCluster {
	t.Helper()
	c := NewTierCluster(t, len(diskBytes), func(o *tier.Options) {
		o.Watermark, o.MinAge, o.Interval = true, 100*time.Hour, time.Hour
		if tune != nil {
			tune(o)
		}
	}, func(o *node.Options) {
		o.Ledger.SealBytes, o.Ledger.CompactFanIn, o.WAL.FileBytes = 2*LargeValueBytes, fanIn, 1<<20
	})
	for i, m := range c.Machines {
		m.FS.SetLimit(diskBytes[i])
	}
	c.Leader()
	c.Tick(25) // the nodes measure their disks, and report them
	return c
}

// WriteLarge writes incompressible values, and fails the test if a disk counts as full meanwhile.
func (c *TierCluster) WriteLarge(totalBytes int) {
	c.T.Helper()
	for range totalBytes / LargeValueBytes {
		key := c.WriteLargeValue()
		for _, m := range c.Machines {
			if m.Node != nil && m.Node.Driver().IsDiskLow() {
				c.T.Fatalf("the disk of node %d is full after %s: %+v", m.ID, key, m.Node.Driver().DiskUsage())
			}
		}
	}
}

// WriteLargeValue writes one incompressible value, and returns its key.
func (c *TierCluster) WriteLargeValue() string {
	c.T.Helper()
	c.Serial++
	key, value := fmt.Sprintf("key-%05d", c.Serial), make([]byte, LargeValueBytes)
	rand.NewChaCha8([32]byte{byte(c.Serial), byte(c.Serial >> 8)}).Read(value)
	cmd := ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte(key), Value: value}}}
	if _, err := c.AwaitOutcome(c.Leader().Driver().Begin(&cmd, c.Now.Add(10*time.Second))); err != nil {
		c.T.Fatalf("write %s: %v", key, err)
	}
	c.Wrote[key] = string(value)
	c.Tick(2)
	return key
}

// LeaveSpare shrinks a disk until the given space is free beyond the reserve.
func LeaveSpare(m *Machine, bytes int64) {
	m.FS.SetLimit(m.FS.Used() + m.Node.Driver().BaseReserve(0) + bytes)
}
