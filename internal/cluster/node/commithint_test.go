package node

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// killAll kills all nodes simultaneously. keep selects the unsynced data that survives.
func (c *cluster) killAll(keep vfs.Keep) {
	for _, m := range c.nodes {
		disk := m.fsys.CrashClone(vfs.CrashOptions{Keep: keep})
		c.kill(m.id)
		m.fsys = disk
	}
}

// TestCommitHintSurvivesRestart checks that a node that restarts alone, after all were killed, has
// applied everything that it had before, although the commit index in its log is older.
func TestCommitHintSurvivesRestart(t *testing.T) {
	for id := uint64(1); id <= 3; id++ {
		c := newCluster(t, 3, nil)
		c.awaitEqualLedgers()
		c.mustWrite(c.leader(), "last", "word")
		c.tick(10)
		c.killAll(vfs.KeepAll)
		c.restart(id)
		c.settle()
		n := c.node(id)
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
	c := newCluster(t, 3, nil)
	c.awaitEqualLedgers()
	c.mustWrite(c.leader(), "m/last", "word")
	c.tick(10)
	c.killAll(vfs.KeepNone)
	c.restart(1)
	c.settle()
	n := c.node(1)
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
	c.restart(2)
	c.restart(3)
	c.awaitCaughtUp()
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
	c := newCluster(t, 3, nil)
	c.awaitEqualLedgers()
	c.mustWrite(c.leader(), "last", "word")
	c.tick(10)
	c.killAll(vfs.KeepAll)
	m := c.member(1)
	name := "data/" + commitHintName
	b, err := vfs.ReadFile(m.fsys, name, commitHintBytes)
	if err != nil {
		t.Fatal(err)
	}
	cluster := raft.ClusterID(b[8:24])
	decoded, ok := decodeCommitHint(cluster, b)
	if !ok {
		t.Fatalf("%x does not decode", b)
	}
	beyond, another := decoded, decoded
	beyond.Index += 100
	another.Term++
	for what, content := range map[string][]byte{
		"past the end of the log": encodeCommitHint(cluster, beyond),
		"another term":            encodeCommitHint(cluster, another),
		"another cluster":         encodeCommitHint(raft.ClusterID{1}, decoded),
		"torn":                    append(bytes.Clone(b[:40]), make([]byte, 8)...),
		"short":                   b[:20],
		"long":                    append(bytes.Clone(b), 0),
		"empty":                   {},
	} {
		if err := vfs.WriteFileAtomic(m.fsys, "data", commitHintName, content); err != nil {
			t.Fatal(err)
		}
		c.restart(1)
		if _, err := m.node.Ledger().Get([]byte("last"), ledger.Selector{}); err == nil {
			t.Errorf("%s: the hint was used", what)
		}
		c.settle()
		if commit := m.node.raft.core.Status().Commit; commit >= decoded.Index {
			t.Errorf("%s: committed up to %d", what, commit)
		}
		disk := m.fsys.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
		c.kill(1)
		m.fsys = disk
	}
}

// TestTooManyUndecidedKeys checks that every key is undecided if the undecided writes have more keys
// than the node lists.
func TestTooManyUndecidedKeys(t *testing.T) {
	// A seal or a new log file would make the commit index durable.
	c := newCluster(t, 3, func(o *Options) { o.Ledger.SealBytes, o.WAL.FileBytes = 1<<30, 10<<20 })
	c.awaitEqualLedgers()
	var w ledger.Command
	for i := range maxUndecidedBytes/ledger.MaxKeyBytes + 1 {
		w.Ops = append(w.Ops, ledger.WriteOp{Op: tlog.OpPut, Key: fmt.Appendf(nil, "m/%0*d", ledger.MaxKeyBytes-2, i)})
	}
	if _, err := c.awaitOutcome(c.leader().Driver().Begin(&w, c.now.Add(time.Minute))); err != nil {
		t.Fatal(err)
	}
	c.tick(10)
	c.killAll(vfs.KeepNone)
	c.restart(1)
	c.settle()
	if _, err := c.node(1).Ledger().Get(w.Ops[0].Key, ledger.Selector{}); err == nil {
		t.Fatal("test setup: the write is already known to be committed")
	}
	if err := c.node(1).Undecided([]byte("a"), []byte("b")); !errors.As(err, new(*nodeapi.Unavailable)) {
		t.Errorf("a range without an undecided write: got %v, want unavailable", err)
	}
}
