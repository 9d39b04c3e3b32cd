package node

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// initialLevel delays the first requests to a new cluster. Such a cluster is ready shortly before
// its leader has raised the feature level. A write in that interval would lose its idempotency
// key's retention and the mark that groups its entries as a batch, and a write with checks would be
// rejected. It is safe for concurrent use.
type initialLevel struct {
	status    *atomic.Pointer[raft.Status]
	net       *peerNetwork
	lifecycle *lifecycle

	expired atomic.Bool // the level did not rise in time, as when an initial member is absent
}

// isPending reports whether the cluster's feature level is expected to rise without an operator.
func (il *initialLevel) isPending() bool {
	return !il.expired.Load() && il.net.levels().StaysNew(il.status.Load().Members)
}

// await waits for the level to rise, if the node has caught up. It waits for at most startGrace,
// and once a wait has timed out, later calls do not wait.
func (il *initialLevel) await(ctx context.Context) {
	const pollInterval = 2 * time.Millisecond
	for waited := time.Duration(0); il.isPending() && il.lifecycle.caughtUp.Load(); waited += pollInterval {
		if waited >= startGrace {
			il.expired.Store(true)
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-il.lifecycle.ended:
			return
		case <-time.After(pollInterval):
		}
	}
}

// isUnusedLog reports whether a log may be that of a new ledger. Such a log ends at the seal point,
// which is not 0 after a restore. If the first start after a bootstrap was interrupted, the log
// has entries, but no commands. A log that cannot be read counts as used.
func isUnusedLog(log raft.LogReader, sealIndex uint64) bool {
	if sealIndex > 0 {
		return log.LastIndex() == sealIndex
	}
	for index := uint64(1); index <= log.LastIndex(); index++ {
		if entries, err := log.Entries(index, index+1, 0); err != nil || entries[0].Kind == raft.EntryNormal {
			return false
		}
	}
	return true
}
