package node

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// A node that has started again may hold writes of which it cannot tell whether they are committed, though the process before
// it had answered with them. Until it has heard of a leader it must not deny them: who reads the state as it is here, without
// asking anybody, is told that it is not known.

const (
	// maxUndecidedBytes bounds the keys that are kept. With more of them any key may be one.
	maxUndecidedBytes = 8 << 20
	undecidedPiece    = 1 << 20 // of the log, read at a time
)

type undecided struct {
	through atomic.Uint64 // the last entry in the log when the node was opened

	once sync.Once
	keys [][]byte // sorted
	any  bool     // they are too many, or could not be read
}

// Undecided says, of the keys from start up to but without end, that this node has writes to one of them that are in the log
// from before it was started, and may be committed or not. A nil end is no bound. The error is an *Unavailable, or nil.
func (n *Node) Undecided(start, end []byte) error {
	if n.failover.Fenced() != nil {
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: n.failover.Fault()}
	}
	u := &n.undecided
	if n.caughtUp.Load() || n.applier.applied.Load() >= u.through.Load() {
		return nil
	}
	u.once.Do(n.findUndecided)
	i, _ := slices.BinarySearchFunc(u.keys, start, bytes.Compare)
	if !u.any && (i == len(u.keys) || end != nil && bytes.Compare(u.keys[i], end) >= 0) {
		return nil
	}
	return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node has started again and does not know yet whether the last writes in " +
		"its log are committed, and one of them may belong here; it learns that from the other members, once a majority runs"}
}

// findUndecided reads the keys out of the log.
func (n *Node) findUndecided() {
	u, size := &n.undecided, 0
	end := u.through.Load() + 1
	for next := n.applier.applied.Load() + 1; next < end; {
		entries, err := n.log.Entries(next, min(end, n.log.LastIndex()+1), undecidedPiece)
		if err != nil || len(entries) == 0 {
			u.any = err != nil // a leader may have replaced them meanwhile
			break
		}
		for _, e := range entries {
			if e.Kind != raft.EntryNormal {
				continue
			}
			keys, err := command.Keys(e.Data)
			if err != nil {
				u.any = true
			}
			for _, key := range keys {
				u.keys = append(u.keys, bytes.Clone(key))
				size += len(key) + 32
			}
		}
		if size > maxUndecidedBytes {
			u.any = true
		}
		if u.any {
			u.keys = nil
			return
		}
		next = entries[len(entries)-1].Index + 1
	}
	slices.SortFunc(u.keys, bytes.Compare)
}
