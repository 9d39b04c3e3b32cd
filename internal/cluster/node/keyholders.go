package node

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// keySpreadTime is how long a signing key may take to reach the other members, and their reports to
// reach this node. A shortage of key holders is ignored until it has lasted that long.
const keySpreadTime = 3 * time.Second

// keyHolders tracks which members hold the ledger's newest signing key. It runs on the raft loop,
// except that any goroutine may call status.
type keyHolders struct {
	opts     *Options
	ledger   *ledger.Ledger
	detector *membership.Detector
	signer   *signer.Daemon
	identity *datadir.Dir

	shortTicks int                                // consecutive ticks with too few holders
	published  atomic.Pointer[nodeapi.KeyHolders] // nil while the holders are unknown
}

// holding implements membership.Holdings.
func (k *keyHolders) holding(id uint64) membership.Holding {
	switch {
	case id != k.opts.NodeID:
		return k.detector.Holding(id)
	case k.signer.HasNewestKey():
		return membership.Holds
	}
	return membership.Lacks
}

// isTracked reports whether the cluster has a signing key of its own.
func (k *keyHolders) isTracked() bool {
	state := k.ledger.Signing()
	return state != nil && !state.Inherited(k.identity.Record.ClusterID)
}

// tick counts the holders.
func (k *keyHolders) tick(st *raft.Status) {
	if st.Leader == 0 || st.Removed || !k.isTracked() {
		k.shortTicks = 0
		k.published.Store(nil)
		return
	}
	var now nodeapi.KeyHolders
	now.Voters, now.Quorum = membership.Holdings(k.holding).CountVoters(st.Members)
	k.shortTicks++
	if now.Voters >= now.Quorum {
		k.shortTicks = 0
	}
	if time.Duration(k.shortTicks)*k.opts.Heartbeat > keySpreadTime {
		now.Problem = fmt.Sprintf("the signing key is on %d of the running voters, fewer than a quorum of %d: "+
			"signing can stop while writes continue", now.Voters, now.Quorum)
	}
	if now != k.status() {
		k.published.Store(new(now))
	}
}

// status returns the result of the last tick.
func (k *keyHolders) status() nodeapi.KeyHolders {
	if s := k.published.Load(); s != nil {
		return *s
	}
	return nodeapi.KeyHolders{}
}

// checkRemoval returns a *nodeapi.ChangeError if target may remove the last holder.
func (k *keyHolders) checkRemoval(st *raft.Status, target raft.Membership) error {
	if !k.isTracked() {
		return nil
	}
	return membership.Holdings(k.holding).CheckRemoval(st, target)
}
