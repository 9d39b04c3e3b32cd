package node

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// Access returns this node's copy of the access key table, or nil if the ledger is unprotected. It
// returns a *nodeapi.Unavailable if the copy may be too old to authorize requests.
func (n *Node) Access() (*access.Table, error) {
	keys := n.LastAccess()
	if reason := n.auth.checkFresh(keys); reason != nil {
		return nil, reason
	}
	return keys, nil
}

// LastAccess returns this node's copy of the access key table, however old it is. On a fenced node,
// the admins are those that the survivors last reported.
func (n *Node) LastAccess() *access.Table {
	keys, _ := n.failover.FencedKeys()
	return keys
}

// CheckAdmins returns a *nodeapi.Unavailable if this node is fenced and may have missed the
// revocation of an admin access key.
func (n *Node) CheckAdmins() error {
	_, confirmedAt := n.failover.FencedKeys()
	if n.failover.Fenced() == nil || (!confirmedAt.IsZero() && n.opts.Now().Sub(confirmedAt) <= n.opts.OfflineGrace) {
		return nil
	}
	return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node is fenced and reaches no survivor that can confirm " +
		"the admin access keys; repair the link, or stop the node and read its directory with scribe reconcile --from"}
}

// AwaitLeader gives a newly started node a short time to find its leader and obtain the newest
// access keys.
func (n *Node) AwaitLeader(ctx context.Context) {
	if n.opts.Manual || n.rebuilding.Load() {
		return
	}
	if n.lifecycle.caughtUp.Load() {
		return
	}
	if left := startGrace - n.opts.Now().Sub(n.auth.opened); left > 0 {
		n.health.awaitReadyFor(ctx, min(left, startGrace))
	}
}

// maxKeyLag is how long a node keeps using its access keys after it learns that newer ones are
// committed. It normally applies them within that time.
const maxKeyLag = 500 * time.Millisecond

// authState decides whether this node's access keys are recent enough to use. Every member
// authorizes requests against its own copy of the key table, which can be outdated in four ways:
//
//   - A node without a leader may have missed a revocation. It rejects all clients after
//     Options.OfflineGrace.
//   - A node that is fenced, removed or rejected by its cluster receives no further changes.
//   - A node with a leader may lag. The leader's status carries the newest revision of the table.
//   - A node without keys may have an unprotected ledger, or may not have caught up. The ledger is
//     not treated as unprotected while the directory or the leader indicates that there are keys,
//     or while the node has only just joined.
//
// Times are nanoseconds since opened on the monotonic clock, so changes to the wall clock do not
// affect them.
type authState struct {
	opts      *Options
	ledger    *ledger.Ledger
	failover  *failover.Agent
	lifecycle *lifecycle
	raft      *raftState
	identity  *datadir.Dir
	health    *health

	opened time.Time // set by Open

	// Owned by the raft loop.
	ticked       time.Time // the time of the last tick
	suspectUntil uint64    // the tick until which the known leader is unverified

	// Published by the raft loop for any goroutine.
	leaderSeen     atomic.Int64  // the last contact with a leader that had a quorum; 0 if none
	newestRevision atomic.Uint64 // the newest revision that a leader has reported
	laggingSince   atomic.Int64  // when the local table fell behind newestRevision, or 0
	// The node joined with an empty ledger and has no leader status yet.
	justJoined atomic.Bool
}

// elapsed converts now to nanoseconds since opened. The result is at least 1.
func (a *authState) elapsed(now time.Time) int64 { return max(1, int64(now.Sub(a.opened))) }

// tick records whether a leader is known.
func (a *authState) tick(known raft.SoftState) {
	now := a.opts.Now()
	timeout := time.Duration(a.opts.ElectionMaxTicks) * a.opts.Heartbeat
	if now.Sub(a.ticked) > timeout {
		// The process was paused. The leader that it remembers may have been replaced.
		a.suspectUntil = a.raft.ticks + uint64(a.opts.ElectionMaxTicks)
	}
	a.ticked = now
	if known.Leader != 0 && a.raft.ticks >= a.suspectUntil {
		a.leaderSeen.Store(a.elapsed(now))
	}
	a.updateLag(now)
}

// recordNewLeader records contact with a newly discovered leader.
func (a *authState) recordNewLeader() {
	a.suspectUntil = 0
	a.leaderSeen.Store(a.elapsed(a.opts.Now()))
}

// recordLeaderRevision records the revision of the leader's key table, which is 0 for an
// unprotected ledger.
func (a *authState) recordLeaderRevision(revision uint64) {
	a.newestRevision.Store(max(a.newestRevision.Load(), revision))
	a.justJoined.Store(false)
	a.updateLag(a.opts.Now())
}

// updateLag updates laggingSince.
func (a *authState) updateLag(now time.Time) {
	switch lags := a.ledger.Access().Revision() < a.newestRevision.Load(); {
	case !lags:
		a.laggingSince.Store(0)
	case a.laggingSince.Load() == 0:
		a.laggingSince.Store(a.elapsed(now))
	}
}

// checkFresh returns a *nodeapi.Unavailable if this node's view of the access keys may be too old
// to authorize requests. keys is nil if the node has no key table. If the view is recent enough,
// checkFresh returns an untyped nil.
func (a *authState) checkFresh(keys *access.Table) error {
	reject := func(reason nodeapi.Reason, format string, args ...any) error {
		return &nodeapi.Unavailable{Reason: reason, Detail: fmt.Sprintf(format, args...)}
	}
	if !keys.Protected() {
		switch {
		case a.newestRevision.Load() > 0, a.identity.MayHoldKeys() && !a.lifecycle.caughtUp.Load():
			return reject(nodeapi.NotReady, "the ledger is protected, but this node does not have its access keys yet")
		case a.justJoined.Load() && !a.lifecycle.caughtUp.Load():
			return reject(nodeapi.NotReady,
				"this node has just joined and does not know yet whether the ledger is protected")
		}
		return nil
	}
	now, leaderSeen, laggingSince := a.elapsed(a.opts.Now()), a.leaderSeen.Load(), a.laggingSince.Load()
	lags := keys.Revision() < a.newestRevision.Load()
	switch {
	case a.failover.Fenced() != nil:
		return reject(nodeapi.NotReady,
			"this node is fenced: the ledger has continued on other members; see /health")
	case a.health.removed.Load(), a.health.rejection.Load() != nil:
		return reject(nodeapi.NotReady, "this node is no longer a member of the cluster, so its access keys may be outdated")
	case leaderSeen == 0:
		return reject(nodeapi.NoLeader,
			"this node has had no contact with a leader since it started, so its access keys may be outdated")
	case now-leaderSeen > int64(a.opts.OfflineGrace):
		return reject(nodeapi.NoLeader,
			"this node has had no contact with a leader for %s, so its access keys may be outdated",
			time.Duration(now-leaderSeen).Round(time.Second))
	case lags && (!a.lifecycle.caughtUp.Load() || (laggingSince != 0 && now-laggingSince > int64(maxKeyLag))):
		return reject(nodeapi.NotReady, "this node is lagging and does not have the newest access keys yet")
	}
	return nil
}
