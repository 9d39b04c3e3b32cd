package node_test

import (
	"errors"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/vfs"
)

// restartFailingOpens starts a machine that is down. Once it is running, its open calls fail
// whenever fails returns true.
func restartFailingOpens(c *nodetest.Cluster, id uint64, fails func() bool) {
	m := c.Member(id)
	m.Options.AwaitDescriptor = func(error) bool { return true }
	m.Hook = func(op vfs.Op) (d vfs.Decision) {
		if m.Node != nil && op.Kind.Opens() && fails() {
			d.Err = syscall.EMFILE
		}
		return d
	}
	c.Restart(id)
}

func TestDescriptorShortageRejectsWrites(t *testing.T) {
	c := nodetest.NewCluster(t, 1, nodetest.TrimEarly)
	c.Leader()
	c.Kill(1)
	short := false
	restartFailingOpens(c, 1, func() bool { return short })
	n := c.Leader()
	c.MustWrite(n, "key", "v")
	short = true
	var err error
	for err == nil {
		_, err = c.Write(n, "key", "v")
	}
	var rejected *nodeapi.Unavailable
	if !errors.As(err, &rejected) || rejected.Reason != nodeapi.Overloaded || !strings.Contains(rejected.Detail, "ulimit -n") {
		t.Fatalf("the write: %v", err)
	}
	c.Tick(30)
	if st := n.Status(); st.WritesFault != rejected.Detail || st.Warning != rejected.Detail || st.Fault != "" || n.IsLogFull() {
		t.Errorf("the status: %+v; disk full: %t", st, n.IsLogFull())
	}
	if got, err := c.Read(n, "key"); err != nil || got != "v" {
		t.Errorf("the read: %q, %v", got, err)
	}
	short = false
	c.MustWrite(n, "key", "again")
	c.Until("the fault is cleared", func() bool { return n.Status().WritesFault+n.Status().Warning == "" })
}

// TestIntermittentDescriptorShortage checks that a member installs a snapshot, creates log files,
// flushes and compacts while a third of its open calls fail.
func TestIntermittentDescriptorShortage(t *testing.T) {
	for seed := range uint64(6) {
		c, _ := newLaggingCluster(t)
		draw, short := rand.New(rand.NewPCG(seed, 0)), true
		restartFailingOpens(c, 3, func() bool { return short && draw.IntN(3) == 0 })
		n := c.Node(3)
		c.Before = func(*nodetest.Machine, string) {
			if n.Err() != nil || n.IsLogFull() {
				t.Fatalf("seed %d: the node has failed with %v; disk full: %t", seed, n.Err(), n.IsLogFull())
			}
		}
		for i := 0; n.Driver().Copier().Installed() == 0; i++ {
			if c.Tick(1); i == 10_000 {
				t.Fatalf("seed %d: no snapshot is installed", seed)
			}
		}
		c.FillSegments(2)
		short = false
		awaitCaughtUp(c)
	}
}
