package cores

import (
	"cmp"
	"io"
	"log"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// Etcd returns a go.etcd.io/raft/v3 group that commits batches of entries of size bytes. It uses
// Scribe's default limits.
func Etcd(batch, size int) (*Group, error) {
	var nodes [members]*raft.RawNode
	var logs [members]etcdLog
	for i := range nodes {
		var err error
		nodes[i], err = raft.NewRawNode(&raft.Config{ID: uint64(i + 1), ElectionTick: 10, HeartbeatTick: 1, Storage: &logs[i],
			MaxSizePerMsg: 1 << 20, MaxCommittedSizePerReady: 4 << 20, MaxUncommittedEntriesSize: 64 << 20,
			MaxInflightMsgs: 128, MaxInflightBytes: 8 << 20, CheckQuorum: true, PreVote: true,
			Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}})
		if err != nil {
			return nil, err
		}
	}
	g := newGroup(batch, size)
	// RawNode.Propose accepts one entry, and would send a message for each.
	proposal := raftpb.Message{Type: raftpb.MsgProp, From: 1, Entries: slices.Repeat([]raftpb.Entry{{Data: make([]byte, size)}}, batch)}
	g.propose = func() error { return nodes[0].Step(proposal) }
	g.step = func(i int) (bool, error) {
		if !nodes[i].HasReady() {
			return false, nil
		}
		rd := nodes[i].Ready()
		logs[i].entries = append(logs[i].entries, rd.Entries...)
		for _, m := range rd.Messages {
			if err := nodes[m.To-1].Step(m); err != nil {
				return false, err
			}
		}
		for j := range rd.CommittedEntries {
			e := &rd.CommittedEntries[j]
			g.machines[i].apply(e.Index, e.Type == raftpb.EntryNormal, e.Data)
		}
		nodes[i].Advance(rd)
		return true, nil
	}
	g.compact = func(i int) error {
		logs[i].empty(logs[i].entries[len(logs[i].entries)-1].Term)
		return nil
	}
	return g, cmp.Or(nodes[0].Campaign(), g.settle())
}

// etcdLog is a raft.Storage.
type etcdLog struct{ memoryLog[raftpb.Entry] }

func (l *etcdLog) FirstIndex() (uint64, error)                      { return l.base + 1, nil }
func (l *etcdLog) LastIndex() (uint64, error)                       { return l.last(), nil }
func (l *etcdLog) Entries(lo, hi, _ uint64) ([]raftpb.Entry, error) { return l.slice(lo, hi), nil }

func (l *etcdLog) InitialState() (raftpb.HardState, raftpb.ConfState, error) {
	return raftpb.HardState{}, raftpb.ConfState{Voters: []uint64{1, 2, 3}}, nil
}

func (l *etcdLog) Snapshot() (raftpb.Snapshot, error) {
	return raftpb.Snapshot{}, raft.ErrSnapshotTemporarilyUnavailable
}

func (l *etcdLog) Term(i uint64) (uint64, error) {
	switch {
	case i < l.base:
		return 0, raft.ErrCompacted
	case i == l.base:
		return l.baseTerm, nil
	case i > l.last():
		return 0, raft.ErrUnavailable
	}
	return l.entries[i-l.base-1].Term, nil
}
