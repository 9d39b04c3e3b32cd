package node

import (
	"fmt"
	"sync/atomic"
	"time"
)

const (
	// spaceLook is how old the figure of free space may get before the keeper looks again.
	spaceLook = time.Second
	// minLookBytes and maxLookBytes bound how much the log may grow before it does so.
	minLookBytes, maxLookBytes = 1 << 20, 16 << 20
	// autoShare and autoMost make the reserve of a node that was told none: a hundredth of the file system, at most.
	autoShare, autoMost = 100, 1 << 30
)

// space is what this node knows of its disk. The keeper looks, everybody reads, and so no write asks the file system.
//
// The reserve is what clients leave alone: it is for the segments of what is in memory, for the log files of a new term
// and of a restart, and for merges. The node falls short when less is free than that, and has space again when an eighth
// of the reserve is free beyond it. Before it falls short the log gives back what it does not need.
type space struct {
	known   atomic.Bool // the file system has told its free space
	free    atomic.Int64
	reserve atomic.Int64
	short   atomic.Bool
	written atomic.Int64 // bytes that the log took since the last look

	// Owned by the keeper; by Open before it runs.
	lookedAt time.Time
	looked   bool
}

// due says whether the figures are too old to go by.
func (s *space) due(now time.Time) bool {
	return !s.looked || now.Sub(s.lookedAt) >= spaceLook || now.Before(s.lookedAt) || s.outgrown()
}

// outgrown says whether the log has taken so much since the last look that another is due.
func (s *space) outgrown() bool {
	margin := (s.free.Load() - s.reserve.Load()) / 4
	return s.written.Load() >= min(max(margin, minLookBytes), maxLookBytes)
}

// spare is the free space beyond the reserve. A disk that has not told is not taken for a full one, which would lose its files.
func (s *space) spare() uint64 {
	if !s.known.Load() {
		return ^uint64(0)
	}
	return uint64(max(0, s.free.Load()-s.reserve.Load()))
}

// look asks the file system for its free space, when that is due, and notes whether this node is short of it. A file
// system that does not tell is taken for one with space: what fails then is tried again.
func (n *Node) look() {
	s, now := &n.space, n.opts.Now()
	if !s.due(now) {
		return
	}
	s.written.Store(0)
	s.lookedAt, s.looked = now, true
	n.noteDescriptors(n.probeDescriptors())
	free, need, more, err := n.measure()
	if err == nil && free < need+more && n.giveBack() {
		free, need, more, err = n.measure()
	}
	if err != nil {
		return
	}
	s.free.Store(free)
	s.reserve.Store(need)
	s.known.Store(true)
	short := free < need+more
	if s.short.Swap(short) == short {
		return
	}
	wake(n.wake) // to tell the leader
	if short {
		n.opts.Logger.Error("this node is short of disk space", "dir", n.opts.Dir, "free_bytes", free,
			"reserve_bytes", need)
	} else {
		n.opts.Logger.Info("this node has disk space again", "dir", n.opts.Dir, "free_bytes", free, "reserve_bytes", need)
	}
}

// measure asks the file system what is free, and says what must be, and how much more for a node that is short of it.
func (n *Node) measure() (free, need, more int64, err error) {
	is, err := n.opts.FS.Space(n.opts.Dir)
	if err != nil {
		return 0, 0, 0, err
	}
	reserve := n.reserveOf(is.Total)
	if n.space.short.Load() {
		more = reserve / 8
	}
	return int64(min(is.Free, 1<<62)), reserve + n.ledger.UnflushedBytes(), more, nil
}

// giveBack frees what the log takes and does not need, and says whether there was anything: log files whose entries are in
// segments, which are kept for members that lag, and spare ones. For the keeper.
func (n *Node) giveBack() bool {
	dropped := n.drop(margin{}.goes(n.compacted.Load(), n.log.Spans()))
	return n.log.GiveBack() > 0 || dropped
}

// reserveOf is the reserve on a file system of that size, without what the segments of the entries in memory will take.
// One that the node chooses leaves room for a log file: without it a node could not get through an election.
func (n *Node) reserveOf(total uint64) int64 {
	if n.opts.DiskReserveBytes > 0 {
		return n.opts.DiskReserveBytes
	}
	return max(int64(min(total/autoShare, autoMost)), minFreeBytes+n.log.FileBytes())
}

// shortOfSpace says what this node lacks; empty when it has enough.
func (n *Node) shortOfSpace() string {
	if !n.space.short.Load() {
		return ""
	}
	return fmt.Sprintf("%d bytes are free on the disk of node %d, which keeps %d for segments and its log",
		n.space.free.Load(), n.opts.NodeID, n.space.reserve.Load())
}
