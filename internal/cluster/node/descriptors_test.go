package node

import (
	"errors"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/vfs"
)

// restartFailingOpens starts a machine that is down. Once it is running, its open calls fail
// whenever fails returns true.
func (c *cluster) restartFailingOpens(id uint64, fails func() bool) {
	m := c.member(id)
	m.opts.AwaitDescriptor = func(error) bool { return true }
	m.hook = func(op vfs.Op) (d vfs.Decision) {
		if m.node != nil && op.Kind.Opens() && fails() {
			d.Err = syscall.EMFILE
		}
		return d
	}
	c.restart(id)
}

func TestDescriptorShortageRejectsWrites(t *testing.T) {
	c := newCluster(t, 1, trimEarly)
	c.leader()
	c.kill(1)
	short := false
	c.restartFailingOpens(1, func() bool { return short })
	n := c.leader()
	c.mustWrite(n, "key", "v")
	short = true
	var err error
	for err == nil {
		_, err = c.write(n, "key", "v")
	}
	var rejected *nodeapi.Unavailable
	if !errors.As(err, &rejected) || rejected.Reason != nodeapi.Overloaded || !strings.Contains(rejected.Detail, "ulimit -n") {
		t.Fatalf("the write: %v", err)
	}
	c.tick(30)
	if st := n.Status(); st.WritesFault != rejected.Detail || st.Warning != rejected.Detail || st.Fault != "" || n.disk.logFull.Load() {
		t.Errorf("the status: %+v; disk full: %t", st, n.disk.logFull.Load())
	}
	if got, err := c.read(n, "key"); err != nil || got != "v" {
		t.Errorf("the read: %q, %v", got, err)
	}
	short = false
	c.mustWrite(n, "key", "again")
	c.until("the fault is cleared", func() bool { return n.Status().WritesFault+n.Status().Warning == "" })
}

// TestIntermittentDescriptorShortage checks that a member installs a snapshot, creates log files,
// flushes and compacts while a third of its open calls fail.
func TestIntermittentDescriptorShortage(t *testing.T) {
	for seed := range uint64(6) {
		c, _ := newLaggingCluster(t)
		draw, short := rand.New(rand.NewPCG(seed, 0)), true
		c.restartFailingOpens(3, func() bool { return short && draw.IntN(3) == 0 })
		n := c.node(3)
		c.before = func(*machine, string) {
			if n.Err() != nil || n.disk.logFull.Load() {
				t.Fatalf("seed %d: the node has failed with %v; disk full: %t", seed, n.Err(), n.disk.logFull.Load())
			}
		}
		for i := 0; n.copier.Installed() == 0; i++ {
			if c.tick(1); i == 10_000 {
				t.Fatalf("seed %d: no snapshot is installed", seed)
			}
		}
		c.fillSegments(2)
		short = false
		c.awaitCaughtUp()
	}
}
