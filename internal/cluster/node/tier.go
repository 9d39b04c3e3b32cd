package node

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tlog"
)

// Tier makes the leader upload every recorded segment that has no object yet, regardless of age,
// and publish the archive. If evict is set, this node then evicts every eligible file. Tier waits
// until that is complete or ctx is done.
//
// It returns ledger.ErrNoCold without Options.Tier, a *nodeapi.TierError, a *nodeapi.Unavailable,
// or an error from an eviction. After an error, the result describes the work completed so far, and
// work in progress continues.
func (n *Node) Tier(ctx context.Context, evict bool) (nodeapi.TierResult, error) {
	deadline, _ := ctx.Deadline()
	return n.Driver().BeginTier(evict, deadline).Wait(ctx)
}

// BeginTier is the non-blocking form of Tier, for manual mode. A zero deadline means no deadline.
func (d Driver) BeginTier(evict bool, deadline time.Time) *tier.Pending {
	if d.n.tier == nil {
		return tier.Rejected(ledger.ErrNoCold)
	}
	if err := d.n.health.checkDaemonsAvailable(); err != nil {
		return tier.Rejected(err)
	}
	return d.n.tier.Begin(evict, deadline)
}

// TierStatus returns this node's view of the cold tier, or the zero value without Options.Tier. It
// never blocks.
func (n *Node) TierStatus() nodeapi.TierStatus {
	if n.tier == nil {
		return nodeapi.TierStatus{}
	}
	return n.tier.Status(n.rebuilding.Load())
}

// readPublishedCheckpoint returns the size and root of the ledger's archive, or the zero checkpoint
// if there is no archive.
func readPublishedCheckpoint(ctx context.Context, opts *Options, ledgerID string) (c tlog.Checkpoint, err error) {
	if opts.Tier == nil {
		return c, nil
	}
	latest, err := archive.ReadLatest(ctx, opts.Tier.Store)
	if errors.Is(err, archive.ErrNothingPublished) || (err == nil && latest.LedgerID != ledgerID) {
		return c, nil
	}
	return tlog.Checkpoint{Size: latest.TreeSize, Root: latest.Root}, err
}

// tierMessenger exchanges the tier daemon's messages with other members. It runs on the raft loop
// and has no state of its own.
type tierMessenger struct {
	opts     *Options
	status   *atomic.Pointer[raft.Status]
	tier     *tier.Daemon
	tierHost *tier.Host
	net      *peerNetwork
	raft     *raftState
}

// handleRequest passes another node's request for a tiering round to the daemon.
func (t *tierMessenger) handleRequest(from uint64, payload []byte) error {
	return t.tier.ReceiveRequest(t.tierHost, from, payload, t.raft.core.SoftState().Role == raft.Leader)
}

// handlePublished records the leader's report on the archive.
func (t *tierMessenger) handlePublished(from uint64, payload []byte) error {
	if known := t.raft.core.SoftState(); t.tier == nil || known.Leader != from || known.Role == raft.Leader {
		return tier.CheckPublished(payload)
	}
	return t.tier.ReceivePublished(payload)
}

// broadcastPublished reports the published state of the archive to the other members, about once
// per election timeout.
func (t *tierMessenger) broadcastPublished() {
	st := t.status.Load()
	if st.Role != raft.Leader || t.raft.ticks%uint64(t.opts.ElectionTicks) != 0 {
		return
	}
	if message := t.tier.PublishedMessage(st.Term); message != nil {
		for _, p := range st.Peers {
			t.net.SendRequest(p.ID, message)
		}
	}
}
