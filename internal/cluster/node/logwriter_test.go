package node

import (
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestVoteIsSentAfterSync checks that a vote reply, which promises that the vote survives a crash,
// is sent only after the log writer has synced the vote, and never if the sync fails.
func TestVoteIsSentAfterSync(t *testing.T) {
	for _, fails := range []bool{false, true} {
		fault, armed := vfs.FailFrom(0, nil).Kinds(vfs.OpSync), false
		c := &cluster{t: t}
		opts := testOptions(vfs.NewInject(vfs.NewMem(), func(op vfs.Op) vfs.Decision {
			if !armed {
				return vfs.Decision{}
			}
			return fault.Hook(op)
		}))
		opts.Manual, opts.RaftAddr, opts.Network = true, raftAddr(1), &testNetwork{c: c, from: 1}
		opts.Initial = []Founder{{NodeID: 1, RaftAddr: raftAddr(1)}, {NodeID: 2, RaftAddr: raftAddr(2)}, {NodeID: 3, RaftAddr: raftAddr(3)}}
		writeAgreement(t, opts.FS, opts)
		n, err := Open(opts)
		if err != nil {
			t.Fatal(err)
		}
		id, err := raft.ParseClusterID(n.ClusterID())
		if err != nil {
			t.Fatal(err)
		}
		voted := func() bool {
			return slices.ContainsFunc(c.wire, func(p packet) bool {
				return p.message.Kind == raft.MsgVoteReply && !p.message.Reject
			})
		}
		armed = fails
		n.Receive(raft.Message{Kind: raft.MsgVote, ClusterID: id, From: 2, To: 1, Instance: initialInstance(opts.Seed, 2), Term: 7})
		if _, err := n.Driver().Turn(); err != nil || voted() {
			t.Fatalf("before the sync: voted %t, %v", voted(), err)
		}
		if _, err := n.Driver().PersistStep(); (err != nil) != fails || voted() == fails {
			t.Errorf("sync fails: %t, voted: %t, %v", fails, voted(), err)
		}
		n.Close()
	}
}
