package node_test

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// killAll kills all nodes simultaneously. keep selects the unsynced data that survives.
func killAll(c *nodetest.Cluster, keep vfs.Keep) {
	for _, m := range c.Machines {
		disk := m.FS.CrashClone(vfs.CrashOptions{Keep: keep})
		c.Kill(m.ID)
		m.FS = disk
	}
}

// TestCommitHintSurvivesRestart checks that a node that restarts alone, after all were killed, has
// applied everything that it had before, although the commit index in its log is older.
func TestCommitHintSurvivesRestart(t *testing.T) {
	for id := uint64(1); id <= 3; id++ {
		c := nodetest.NewCluster(t, 3, nil)
		c.AwaitEqualLedgers()
		c.MustWrite(c.Leader(), "last", "word")
		c.Tick(10)
		killAll(c, vfs.KeepAll)
		c.Restart(id)
		c.Settle()
		n := c.Node(id)
		if e, err := n.Ledger().Get([]byte("last"), ledger.Selector{}); err != nil || string(e.Value) != "word" {
			t.Errorf("node %d reads %v, %v", id, e, err)
		}
		if err := n.Undecided(nil, nil); err != nil {
			t.Errorf("node %d: %v", id, err)
		}
	}
}

// TestUndecidedWritesAfterPowerLoss checks that after a power failure, which loses the hint, the
// writes after the log's commit index are neither visible nor reported as absent until a majority
// is running.
func TestUndecidedWritesAfterPowerLoss(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	c.AwaitEqualLedgers()
	c.MustWrite(c.Leader(), "m/last", "word")
	c.Tick(10)
	killAll(c, vfs.KeepNone)
	c.Restart(1)
	c.Settle()
	n := c.Node(1)
	if _, err := n.Ledger().Get([]byte("m/last"), ledger.Selector{}); err == nil {
		t.Fatal("test setup: the write is already known to be committed")
	}
	for _, x := range []struct {
		start, end string
		undecided  bool
	}{{"", "", true}, {"m/last", "m/last\x00", true}, {"m/", "m0", true}, {"a", "m/last", false}, {"m/last\x00", "", false}} {
		end := []byte(x.end)
		if x.end == "" {
			end = nil
		}
		var rejection *nodeapi.Unavailable
		if err := n.Undecided([]byte(x.start), end); errors.As(err, &rejection) != x.undecided {
			t.Errorf("[%q, %q): %v", x.start, x.end, err)
		}
	}
	c.Restart(2)
	c.Restart(3)
	awaitCaughtUp(c)
	if err := n.Undecided(nil, nil); err != nil {
		t.Errorf("with a majority running: %v", err)
	}
	if e, err := n.Ledger().Get([]byte("m/last"), ledger.Selector{}); err != nil || string(e.Value) != "word" {
		t.Errorf("read with a majority running: %v, %v", e, err)
	}
}

// TestInvalidCommitHintIsIgnored checks that the hint is used only if the log contains exactly the
// entry that it names.
func TestInvalidCommitHintIsIgnored(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	c.AwaitEqualLedgers()
	c.MustWrite(c.Leader(), "last", "word")
	c.Tick(10)
	killAll(c, vfs.KeepAll)
	m := c.Member(1)
	name := "data/" + node.CommitHintName
	b, err := vfs.ReadFile(m.FS, name, node.CommitHintBytes)
	if err != nil {
		t.Fatal(err)
	}
	cluster := raft.ClusterID(b[8:24])
	decoded, ok := node.DecodeCommitHint(cluster, b)
	if !ok {
		t.Fatalf("%x does not decode", b)
	}
	beyond, another := decoded, decoded
	beyond.Index += 100
	another.Term++
	for what, content := range map[string][]byte{
		"past the end of the log": node.EncodeCommitHint(cluster, beyond),
		"another term":            node.EncodeCommitHint(cluster, another),
		"another cluster":         node.EncodeCommitHint(raft.ClusterID{1}, decoded),
		"torn":                    append(bytes.Clone(b[:40]), make([]byte, 8)...),
		"short":                   b[:20],
		"long":                    append(bytes.Clone(b), 0),
		"empty":                   {},
	} {
		if err := vfs.WriteFileAtomic(m.FS, "data", node.CommitHintName, content); err != nil {
			t.Fatal(err)
		}
		c.Restart(1)
		if _, err := m.Node.Ledger().Get([]byte("last"), ledger.Selector{}); err == nil {
			t.Errorf("%s: the hint was used", what)
		}
		c.Settle()
		if commit := m.Node.Core().Status().Commit; commit >= decoded.Index {
			t.Errorf("%s: committed up to %d", what, commit)
		}
		disk := m.FS.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
		c.Kill(1)
		m.FS = disk
	}
}

// TestTooManyUndecidedKeys checks that every key is undecided if the undecided writes have more keys
// than the node lists.
func TestTooManyUndecidedKeys(t *testing.T) {
	// A seal or a new log file would make the commit index durable.
	c := nodetest.NewCluster(t, 3, func(o *node.Options) { o.Ledger.SealBytes, o.WAL.FileBytes = 1<<30, 10<<20 })
	c.AwaitEqualLedgers()
	var w ledger.Command
	for i := range node.MaxUndecidedBytes/ledger.MaxKeyBytes + 1 {
		w.Ops = append(w.Ops, ledger.WriteOp{Op: tlog.OpPut, Key: fmt.Appendf(nil, "m/%0*d", ledger.MaxKeyBytes-2, i)})
	}
	if _, err := c.AwaitOutcome(c.Leader().Driver().Begin(&w, c.Now.Add(time.Minute))); err != nil {
		t.Fatal(err)
	}
	c.Tick(10)
	killAll(c, vfs.KeepNone)
	c.Restart(1)
	c.Settle()
	if _, err := c.Node(1).Ledger().Get(w.Ops[0].Key, ledger.Selector{}); err == nil {
		t.Fatal("test setup: the write is already known to be committed")
	}
	if err := c.Node(1).Undecided([]byte("a"), []byte("b")); !errors.As(err, new(*nodeapi.Unavailable)) {
		t.Errorf("a range without an undecided write: got %v, want unavailable", err)
	}
}
