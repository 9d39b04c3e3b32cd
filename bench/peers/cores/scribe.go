package cores

import (
	"cmp"
	"slices"

	"github.com/scribe-ledger/scribe/raft"
)

// Scribe returns a group of package raft that commits batches of entries of size bytes.
func Scribe(batch, size int) (*Group, error) {
	voters, err := raft.NewMembership(raft.Member{ID: 1, Role: raft.Voter}, raft.Member{ID: 2, Role: raft.Voter},
		raft.Member{ID: 3, Role: raft.Voter})
	if err != nil {
		return nil, err
	}
	var nodes [members]*raft.Core
	var logs [members]scribeLog
	for i := range nodes {
		config := raft.Config{ID: uint64(i + 1), ClusterID: raft.ClusterID{1}, Seed: uint64(i)}
		if nodes[i], err = raft.New(config, raft.HardState{}, raft.Snapshot{Members: voters}, &logs[i]); err != nil {
			return nil, err
		}
	}
	g := newGroup(batch, size)
	commands := slices.Repeat([][]byte{make([]byte, size)}, batch)
	g.propose = func() error {
		_, err := nodes[0].Propose(commands)
		return err
	}
	g.step = func(i int) (bool, error) {
		if !nodes[i].HasReady() {
			return false, nil
		}
		rd, err := nodes[i].Ready()
		if err != nil {
			return false, err
		}
		logs[i].entries = append(logs[i].entries, rd.Entries...)
		for _, messages := range [][]raft.Message{rd.Messages, rd.AfterSync} {
			for _, m := range messages {
				if err := nodes[m.To-1].Step(m); err != nil {
					return false, err
				}
			}
		}
		for j := range rd.Committed {
			e := &rd.Committed[j]
			g.machines[i].apply(e.Index, e.Kind == raft.EntryNormal, e.Data)
		}
		return true, nodes[i].Advance(raft.Progress{Persisted: rd.Number, Applied: g.machines[i].index})
	}
	g.compact = func(i int) error {
		last := logs[i].entries[len(logs[i].entries)-1]
		defer logs[i].empty(last.Term)
		return nodes[i].Compact(raft.Snapshot{Index: last.Index, Term: last.Term, Members: voters})
	}
	return g, cmp.Or(nodes[0].Campaign(), g.settle())
}

// scribeLog is a raft.LogReader.
type scribeLog struct{ memoryLog[raft.Entry] }

func (l *scribeLog) FirstIndex() uint64                             { return l.base + 1 }
func (l *scribeLog) LastIndex() uint64                              { return l.last() }
func (l *scribeLog) MembersEntries() ([]raft.Entry, error)          { return nil, nil }
func (l *scribeLog) Entries(lo, hi, _ uint64) ([]raft.Entry, error) { return l.slice(lo, hi), nil }

func (l *scribeLog) Term(i uint64) (uint64, error) {
	switch {
	case i <= l.base:
		return 0, raft.ErrCompacted
	case i > l.last():
		return 0, raft.ErrUnavailable
	}
	return l.entries[i-l.base-1].Term, nil
}
