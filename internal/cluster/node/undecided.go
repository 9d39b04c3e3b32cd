package node

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/wal"
)

const (
	// maxUndecidedBytes limits the size of the key list. Beyond it, every key is treated as
	// undecided.
	maxUndecidedBytes  = 8 << 20
	undecidedReadBytes = 1 << 20 // how much of the log is read at a time
)

// undecidedWrites tracks the keys of the writes that were in the log at startup and are not known
// to be committed. The previous process may have acknowledged them, so until the node has caught up
// with a leader, a local read of such a key must fail instead of returning an older value. It is
// safe for concurrent use.
type undecidedWrites struct {
	log       *wal.Log
	applied   *appliedPosition
	lifecycle *lifecycle

	through atomic.Uint64 // the last index in the log when the core was opened

	once sync.Once // loads keys and all on first use
	keys [][]byte  // sorted
	all  bool      // every key is undecided, because there are too many or the log is unreadable
}

// Undecided returns a *nodeapi.Unavailable if a key in [start, end) has an undecided write. A write
// is undecided if it entered the log before the last restart and the node does not know yet whether
// it is committed. A nil end means no upper bound.
func (n *Node) Undecided(start, end []byte) error { return n.undecided.checkRange(start, end) }

// checkRange implements [Node.Undecided].
func (u *undecidedWrites) checkRange(start, end []byte) error {
	if u.lifecycle.caughtUp.Load() || u.applied.index.Load() >= u.through.Load() {
		return nil
	}
	u.once.Do(u.loadKeys)
	i, _ := slices.BinarySearchFunc(u.keys, start, bytes.Compare)
	if !u.all && (i == len(u.keys) || (end != nil && bytes.Compare(u.keys[i], end) >= 0)) {
		return nil
	}
	return &nodeapi.Unavailable{Reason: nodeapi.NotReady,
		Detail: "this node has restarted and does not know yet whether the last writes in its log are " +
			"committed, and one of them may affect this read; retry once a majority of the members " +
			"is running"}
}

// loadKeys reads the keys of the undecided writes from the log.
func (u *undecidedWrites) loadKeys() {
	size := 0
	end := u.through.Load() + 1
	for next := u.applied.index.Load() + 1; next < end; {
		entries, err := u.log.Entries(next, min(end, u.log.LastIndex()+1), undecidedReadBytes)
		if err != nil || len(entries) == 0 {
			u.all = err != nil // a leader may have truncated the entries in the meantime
			break
		}
		for _, e := range entries {
			if e.Kind != raft.EntryNormal {
				continue
			}
			keys, err := command.Keys(e.Data)
			if err != nil {
				u.all = true
			}
			for _, key := range keys {
				u.keys = append(u.keys, bytes.Clone(key))
				size += len(key) + 32
			}
		}
		if size > maxUndecidedBytes {
			u.all = true
		}
		if u.all {
			u.keys = nil
			return
		}
		next = entries[len(entries)-1].Index + 1
	}
	slices.SortFunc(u.keys, bytes.Compare)
}
