package node

import (
	"slices"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/wal"
)

// appendGate drops the leader's appends while a follower has no space for them. It runs on the raft loop.
//
// The entries could wait in the log writer instead. The log is written in order, however, so the member's
// next vote would wait behind them, and a cluster that needs this member could elect no leader. Raft
// tolerates the loss of any message.
type appendGate struct {
	log  *wal.Log
	disk *diskMonitor

	// Owned by the raft loop.
	droppedIn uint64 // the term of the last append that was dropped for its entries, or 0
}

// admits reports whether the core may receive m.
func (g *appendGate) admits(m *raft.Message) bool {
	// The leader asks whether its entries have arrived, or sends those that follow them. Any response would
	// make it send the dropped entries again, over and over for as long as the disk is full.
	followsDropped := m.Kind == raft.MsgAppend && m.Term == g.droppedIn && (len(m.Entries) == 0 || m.Index > g.log.LastIndex())
	if followsDropped && g.disk.checkSpaceForFile(g.disk.droppedBytes.Load()) != nil {
		return false
	}
	return len(m.Entries) == 0 || g.admitEntries(m)
}

// admitEntries rejects client writes that need a new log file, if that file would leave too little space to
// flush the memtables and to evict segments. Those free space, so other entries are always admitted.
func (g *appendGate) admitEntries(m *raft.Message) bool {
	size := commandBytes(m.Entries)
	need := g.disk.logBytesNeeded(int(size), 0)
	isWrite := func(e raft.Entry) bool { return e.Kind == raft.EntryNormal && command.IsWrite(e.Data) }
	if need > g.log.Capacity() && slices.ContainsFunc(m.Entries, isWrite) {
		fileBytes := max(need, g.log.FileBytes())
		if err := g.disk.checkSpaceForFile(fileBytes); err != nil {
			g.droppedIn = m.Term
			g.disk.droppedBytes.Store(fileBytes)
			return false
		}
	}
	g.disk.proposedBytes.Add(size)
	g.reset()
	return true
}

// reset forgets the dropped entries, after others were admitted or once this node leads.
func (g *appendGate) reset() {
	if g.droppedIn != 0 {
		g.droppedIn = 0
		g.disk.droppedBytes.Store(0)
	}
}
