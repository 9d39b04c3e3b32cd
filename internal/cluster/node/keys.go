package node

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// Every member applies the keys of clients, and judges by those that it has. So it must know how good its own are:
//
//   - One that hears of no leader may have missed that a key was revoked. After Options.OfflineGrace it serves nobody.
//   - One that hears of a leader, and lags, is told by the leader how new the keys are (outlook.go).
//   - One that has no keys may be of an open ledger, or may not have caught up. It is not taken for open as long as its directory or
//     the leader says that there are keys, nor while it has just begun to learn.

// staleKeys is how long a node serves by keys of which it knows that newer ones are committed. It is about to apply them.
const staleKeys = 500 * time.Millisecond

// keyring is what a node knows of the age of its keys. The raft loop writes it. Times count from when the node was opened, by its
// own clock: so they go on where the wall clock is set.
type keyring struct {
	opened time.Time
	ticked time.Time     // of the last tick; the raft loop's
	doubt  uint64        // the tick until which a leader does not count as heard of; the raft loop's
	heard  atomic.Int64  // when a leader was last heard of, which had its quorum; 0 not since the node was opened
	newest atomic.Uint64 // the basis of the newest keys that a leader has told of
	behind atomic.Int64  // since when this node's are older; 0 when they are not
	fresh  atomic.Bool   // the node has joined with an empty ledger, and no leader has told it anything
}

func (k *keyring) since(now time.Time) int64 { return max(1, int64(now.Sub(k.opened))) }

// tickKeys notes whether there is a leader. For the raft loop.
func (n *Node) tickKeys(known raft.SoftState) {
	k, now := &n.keyring, n.opts.Now()
	timeout := time.Duration(n.opts.ElectionMaxTicks) * n.opts.Heartbeat
	if now.Sub(k.ticked) > timeout {
		// The process stood still. It still knows the leader of that time, which may be no more.
		k.doubt = n.ticks + uint64(n.opts.ElectionMaxTicks)
	}
	k.ticked = now
	if known.Leader != 0 && n.ticks >= k.doubt {
		k.heard.Store(k.since(now))
	}
	n.compareKeys(now)
}

// hearLeader notes that this node has just heard of a leader that it did not know. For the raft loop.
func (n *Node) hearLeader() {
	n.keyring.doubt = 0
	n.keyring.heard.Store(n.keyring.since(n.opts.Now()))
}

// compareKeys notes since when this node's keys are older than those that a leader has told of.
func (n *Node) compareKeys(now time.Time) {
	k := &n.keyring
	switch late := n.ledger.Access().Basis() < k.newest.Load(); {
	case !late:
		k.behind.Store(0)
	case k.behind.Load() == 0:
		k.behind.Store(k.since(now))
	}
}

// takeBasis learns from the leader how new its keys are; 0 in an open ledger.
func (n *Node) takeBasis(basis uint64) {
	n.keyring.newest.Store(max(n.keyring.newest.Load(), basis))
	n.keyring.fresh.Store(false)
	n.compareKeys(n.opts.Now())
}

// Access returns the ledger's keys as this node knows them; nil for an open ledger. Errors: *Unavailable, when what the node knows
// may be too old to judge by.
func (n *Node) Access() (*access.Table, error) {
	keys := n.ledger.Access()
	if why := n.doubtKeys(keys); why != nil {
		return nil, why
	}
	return keys, nil
}

// LastAccess returns the keys that this node has, however old they are.
func (n *Node) LastAccess() *access.Table { return n.ledger.Access() }

// AwaitLeader gives a node that has just started the moment that it needs to find its leader, and so the newest keys.
func (n *Node) AwaitLeader(ctx context.Context) {
	if n.caughtUp.Load() || n.opts.Manual || n.restoring.Load() {
		return
	}
	if left := startGrace - n.opts.Now().Sub(n.keyring.opened); left > 0 {
		n.awaitReadyFor(ctx, min(left, startGrace))
	}
}

// doubtKeys says why these keys of this node, or that it has none, is nothing to judge by. It returns nil, and no nil *Unavailable.
func (n *Node) doubtKeys(keys *access.Table) error {
	k := &n.keyring
	refuse := func(reason nodeapi.Reason, format string, args ...any) error {
		return &nodeapi.Unavailable{Reason: reason, Detail: fmt.Sprintf(format, args...)}
	}
	if !keys.Protected() {
		switch {
		case k.newest.Load() > 0, n.marks.keys.Load() && !n.caughtUp.Load():
			return refuse(nodeapi.NotReady, "the ledger is protected, and this node does not have its keys yet")
		case k.fresh.Load() && !n.caughtUp.Load():
			return refuse(nodeapi.NotReady, "this node has joined, and does not know yet whether the ledger is protected")
		}
		return nil
	}
	now, heard, behind := k.since(n.opts.Now()), k.heard.Load(), k.behind.Load()
	lags := keys.Basis() < k.newest.Load()
	switch {
	case n.failover.Fenced() != nil:
		return refuse(nodeapi.NotReady, "this node is fenced: the ledger went on without it; /health tells an operator where")
	case heard == 0:
		return refuse(nodeapi.NoLeader, "this node has heard of no leader since it was started, and does not know which keys still hold")
	case now-heard > int64(n.opts.OfflineGrace):
		return refuse(nodeapi.NoLeader, "this node has heard of no leader for %s, and does not know which keys still hold",
			time.Duration(now-heard).Round(time.Second))
	case lags && (!n.caughtUp.Load() || behind != 0 && now-behind > int64(staleKeys)):
		return refuse(nodeapi.NotReady, "this node lags, and does not have the newest keys yet")
	}
	return nil
}

// markKeys makes the directory say that its ledger may be protected, before the first key is in it: whatever becomes of the state
// beside it, the node is never taken for one of an open ledger.
func (n *Node) markKeys() error {
	if n.marks.keys.Load() {
		return nil
	}
	if err := identity.MarkKeys(n.opts.FS, n.opts.Dir); err != nil {
		return err
	}
	n.marks.keys.Store(true)
	return nil
}
