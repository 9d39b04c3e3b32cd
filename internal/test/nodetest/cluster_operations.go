package nodetest

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
)

// Write writes through a node and waits for the outcome.
func (c *Cluster) Write(n *node.Node, key, value string) (ledger.Receipt, error) {
	c.T.Helper()
	return c.AwaitOutcome(n.Driver().Begin(Put(key, value), c.Now.Add(10*time.Second)))
}

// AwaitOutcome advances the clock until a write or a read has an outcome, and returns it.
func (c *Cluster) AwaitOutcome(p *node.Pending) (ledger.Receipt, error) {
	c.T.Helper()
	c.Until("an outcome", func() bool { _, _, done := p.Outcome(); return done })
	r, err, _ := p.Outcome()
	return r, err
}

// MustWrite is like Write, but fails the test on an error.
func (c *Cluster) MustWrite(n *node.Node, key, value string) ledger.Receipt {
	c.T.Helper()
	r, err := c.Write(n, key, value)
	if err != nil {
		c.T.Fatalf("write %s through node %d: %v\n%s", key, n.ID(), err, c)
	}
	return r
}

// Read performs a linearizable read through n.
func (c *Cluster) Read(n *node.Node, key string) (string, error) {
	c.T.Helper()
	if _, err := c.AwaitOutcome(n.Driver().BeginBarrier(c.Now.Add(10 * time.Second))); err != nil {
		return "", err
	}
	e, err := n.Ledger().Get([]byte(key), ledger.Selector{})
	if err != nil {
		return "", err
	}
	return string(e.Value), nil
}

// AwaitChange waits for the outcome of a change.
func (c *Cluster) AwaitChange(p *node.PendingChange) error {
	c.T.Helper()
	c.Until("the outcome of the change", func() bool { _, done := p.Outcome(); return done })
	err, _ := p.Outcome()
	return err
}

// AwaitEqualLedgers waits until all running nodes have the same ledger.
func (c *Cluster) AwaitEqualLedgers() {
	c.T.Helper()
	c.Until("equal ledgers", func() bool {
		var size uint64
		var root any
		for _, m := range c.Machines {
			if m.Node == nil || m.Node.Driver().IsRemoved() {
				continue
			}
			s, r := m.Node.Ledger().Root()
			if root == nil {
				size, root = s, r
			}
			if s != size || r != root {
				return false
			}
		}
		return true
	})
}

// FillSegments writes until the given number of new segments is installed on every running node.
func (c *Cluster) FillSegments(segments int) {
	c.T.Helper()
	lead := c.Leader()
	through, _ := lead.Ledger().Installed()
	for i := 0; segments > 0; i++ {
		c.MustWrite(lead, fmt.Sprintf("k/%d", i%10), strings.Repeat(fmt.Sprint(through, i, "."), 200))
		// compactions may reduce the number of segments in the meantime
		if now, _ := lead.Ledger().Installed(); now > through {
			through = now
			segments--
		}
	}
	c.Tick(3)
}

// BeginCommand queues an encoded command on n, and fails the test if n rejects it immediately.
func (c *Cluster) BeginCommand(n *node.Node, data []byte) *node.Pending {
	p := n.Driver().BeginCommand(bytes.Clone(data), time.Time{})
	if _, err, _ := p.Outcome(); err != nil {
		c.T.Fatal(err)
	}
	return p
}

// ForceCompaction proposes the compaction of all segments, as a leader without a limit would.
func (c *TierCluster) ForceCompaction() {
	c.T.Helper()
	lead := c.Leader()
	recorded := lead.Ledger().Recorded()
	all := manifest.Range{LastSeq: recorded[len(recorded)-1].LastSeq}
	if err := lead.Driver().ProposeDirectly(command.EncodeMerge(all)); err != nil {
		c.T.Fatal(err)
	}
	c.Tick(1)
}

// Join adds a new node through the given member. Unless it is a learner, Join waits until it is a
// voter.
func (c *Cluster) Join(through *node.Node, id uint64, learner bool) *Machine {
	c.T.Helper()
	m := c.AddMachine(id)
	instance := uint64(identity.NewInstance(identity.SystemRand()))
	p := through.Driver().BeginJoin(nodeapi.JoinRequest{NodeID: id, Instance: instance, RaftAddr: RaftAddr(id), HTTPAddr: HTTPAddr(id),
		Learner: learner}, c.Now.Add(10*time.Second))
	if err := c.AwaitChange(p); err != nil {
		c.T.Fatalf("join of node %d: %v", id, err)
	}
	m.Options.Join = &datadir.JoinInfo{ClusterID: through.ClusterID(), LedgerID: through.LedgerID(), Members: through.Status().Members,
		Instance: instance}
	c.Open(m)
	c.Until(fmt.Sprintf("node %d has joined", id), func() bool {
		for _, x := range c.Leader().Status().Members {
			if x.NodeID == id {
				return x.Voter != learner && m.Node.Status().Ready
			}
		}
		return false
	})
	return m
}

// Put returns a command that writes one key.
func Put(key, value string) *ledger.Command {
	return &ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte(key), Value: []byte(value)}}}
}

// RecoverMember recovers the directory of a member that is down.
func (c *Cluster) RecoverMember(id uint64, members ...node.Founder) *recovery.Recovery {
	c.T.Helper()
	r, err := recovery.Prepare(recovery.Options{FS: c.Member(id).FS, Dir: "data", Members: members})
	if err != nil {
		c.T.Fatal(err)
	}
	if err := errors.Join(r.Do(), r.Close()); err != nil {
		c.T.Fatal(err)
	}
	return r
}

// SealAll proposes a seal through n, and waits until every running node has installed its segments.
func (c *Cluster) SealAll(n *node.Node) {
	c.T.Helper()
	c.BeginCommand(n, ledger.SealNow())
	c.Until("a seal", func() bool {
		for _, m := range c.Machines {
			if m.Node == nil {
				continue
			}
			if through, _ := m.Node.Ledger().Installed(); through == 0 || len(m.Node.Ledger().BuiltRoots()) > 0 {
				return false
			}
		}
		return true
	})
	c.Tick(3)
}
