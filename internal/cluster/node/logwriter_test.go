package node_test

import (
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap/bootstraptest"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestVoteIsSentAfterSync checks that a vote reply, which promises that the vote survives a crash,
// is sent only after the log writer has synced the vote, and never if the sync fails.
func TestVoteIsSentAfterSync(t *testing.T) {
	for _, fails := range []bool{false, true} {
		fault, armed := vfs.FailFrom(0, nil).Kinds(vfs.OpSync), false
		c := &nodetest.Cluster{T: t}
		opts := node.SmallOptions(vfs.NewInject(vfs.NewMem(), func(op vfs.Op) vfs.Decision {
			if !armed {
				return vfs.Decision{}
			}
			return fault.Hook(op)
		}))
		opts.Manual, opts.RaftAddr, opts.Network = true, nodetest.RaftAddr(1), c.NetworkOf(1)
		opts.Initial = []node.Founder{{NodeID: 1, RaftAddr: nodetest.RaftAddr(1)}, {NodeID: 2, RaftAddr: nodetest.RaftAddr(2)},
			{NodeID: 3, RaftAddr: nodetest.RaftAddr(3)}}
		nodetest.WriteAgreement(t, opts.FS, opts)
		n, err := node.Open(opts)
		if err != nil {
			t.Fatal(err)
		}
		id, err := raft.ParseClusterID(n.ClusterID())
		if err != nil {
			t.Fatal(err)
		}
		voted := func() bool {
			return slices.ContainsFunc(c.Wire, func(p nodetest.Packet) bool {
				return p.Message.Kind == raft.MsgVoteReply && !p.Message.Reject
			})
		}
		armed = fails
		n.Receive(raft.Message{Kind: raft.MsgVote, ClusterID: id, From: 2, To: 1, Instance: bootstraptest.Instance(opts.Seed, 2), Term: 7})
		if _, err := n.Driver().Turn(); err != nil || voted() {
			t.Fatalf("before the sync: voted %t, %v", voted(), err)
		}
		if _, err := n.Driver().PersistStep(); (err != nil) != fails || voted() == fails {
			t.Errorf("sync fails: %t, voted: %t, %v", fails, voted(), err)
		}
		n.Close()
	}
}
