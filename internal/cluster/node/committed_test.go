package node

import (
	"bytes"
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// endAll ends every node at once and leaves of each disk what keep says.
func (c *cluster) endAll(keep vfs.Keep) {
	for _, m := range c.nodes {
		disk := m.fsys.CrashClone(vfs.CrashOptions{Keep: keep})
		c.kill(m.id)
		m.fsys = disk
	}
}

// TestSurvivorKnowsWhatWasCommitted: whoever is started again alone, after all were killed, has what it had before, though the
// log's last record is older.
func TestSurvivorKnowsWhatWasCommitted(t *testing.T) {
	for id := uint64(1); id <= 3; id++ {
		c := newCluster(t, 3, nil)
		c.agree()
		c.mustWrite(c.leader(), "last", "word")
		c.tick(10)
		c.endAll(vfs.KeepAll)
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

// TestSurvivorDoesNotDenyWhatItCannotKnow: after a power cut the log's last record is all there is, and what follows it is
// neither read nor denied, until a majority runs.
func TestSurvivorDoesNotDenyWhatItCannotKnow(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.agree()
	c.mustWrite(c.leader(), "m/last", "word")
	c.tick(10)
	c.endAll(vfs.KeepNone)
	c.restart(1)
	c.settle()
	n := c.node(1)
	if _, err := n.Ledger().Get([]byte("m/last"), ledger.Selector{}); err == nil {
		t.Fatal("the write is known as committed, so this tests nothing")
	}
	for _, x := range []struct {
		start, end string
		undecided  bool
	}{{"", "", true}, {"m/last", "m/last\x00", true}, {"m/", "m0", true}, {"a", "m/last", false}, {"m/last\x00", "", false}} {
		end := []byte(x.end)
		if x.end == "" {
			end = nil
		}
		var refusal *nodeapi.Unavailable
		if err := n.Undecided([]byte(x.start), end); errors.As(err, &refusal) != x.undecided {
			t.Errorf("[%q, %q): %v", x.start, x.end, err)
		}
	}
	c.restart(2)
	c.restart(3)
	c.caughtUp()
	if err := n.Undecided(nil, nil); err != nil {
		t.Errorf("a majority runs: %v", err)
	}
	if e, err := n.Ledger().Get([]byte("m/last"), ledger.Selector{}); err != nil || string(e.Value) != "word" {
		t.Errorf("a majority runs, and the read gives %v, %v", e, err)
	}
}

// TestCommittedIsNotBelievedBlindly: the file counts only where the log has the very entry that it names.
func TestCommittedIsNotBelievedBlindly(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.agree()
	c.mustWrite(c.leader(), "last", "word")
	c.tick(10)
	c.endAll(vfs.KeepAll)
	m := c.member(1)
	name := "data/" + commitHintName
	b, err := vfs.ReadFile(m.fsys, name, commitHintBytes)
	if err != nil {
		t.Fatal(err)
	}
	cluster := raft.ClusterID(b[8:24])
	said, ok := decodeCommitHint(cluster, b)
	if !ok {
		t.Fatalf("%x does not decode", b)
	}
	beyond, another := said, said
	beyond.Index += 100
	another.Term++
	for what, content := range map[string][]byte{
		"the end of the log is passed": encodeCommitHint(cluster, beyond),
		"another term":                 encodeCommitHint(cluster, another),
		"another cluster":              encodeCommitHint(raft.ClusterID{1}, said),
		"torn":                         append(bytes.Clone(b[:40]), make([]byte, 8)...),
		"short":                        b[:20],
		"long":                         append(bytes.Clone(b), 0),
		"empty":                        {},
	} {
		if err := vfs.WriteFileAtomic(m.fsys, "data", commitHintName, content); err != nil {
			t.Fatal(err)
		}
		c.restart(1)
		if _, err := m.node.Ledger().Get([]byte("last"), ledger.Selector{}); err == nil {
			t.Errorf("%s: it is believed", what)
		}
		c.settle()
		if commit := m.node.raft.core.Status().Commit; commit >= said.Index {
			t.Errorf("%s: committed up to %d", what, commit)
		}
		disk := m.fsys.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
		c.kill(1)
		m.fsys = disk
	}
}
