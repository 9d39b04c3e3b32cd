package node

import (
	"context"
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

// archiveReadTimeout limits reading the size of the archive during a stop.
const archiveReadTimeout = time.Second

// Remainder is what remains of a cluster when one member stops.
type Remainder uint8

const (
	// QuorumRemains means that the other voters continue.
	QuorumRemains Remainder = iota
	// QuorumEnds means that the cluster has a quorum, but only until the stop.
	QuorumEnds
	// QuorumLost means that the cluster has no quorum even now.
	QuorumLost
)

// remainder returns what remains of the cluster without this node. A change of leader makes the
// result unreliable for an election timeout.
func (n *Node) remainder() Remainder {
	st := n.status.Load()
	staying, running := make(map[uint64]bool), map[uint64]bool{n.opts.NodeID: true}
	peers, _ := n.reporter.leaderStatus.peerStatus(st)
	for _, p := range peers {
		if p.ID != n.opts.NodeID && p.Active {
			staying[p.ID], running[p.ID] = true, true
		}
	}
	switch {
	case st.Members.Tally(staying) == raft.VoteWon:
		return QuorumRemains
	case st.Members.Tally(running) == raft.VoteWon:
		return QuorumEnds
	}
	return QuorumLost
}

// PublishBeforeStop brings the archive up to date if no cluster remains to do so. It seals, uploads
// and publishes until ctx is done, and logs a warning with the entries that the archive then lacks.
// left is the result of Retire. Call it once clients can no longer write through this node. It must
// not be used in manual mode.
func (n *Node) PublishBeforeStop(ctx context.Context, left Remainder) {
	if left == QuorumRemains || n.tier == nil || n.rebuilding.Load() || n.health.removed.Load() {
		return
	}
	var err error
	switch {
	case n.opts.Tier.Private && n.TierStatus().Published == 0:
		return // there is no archive
	case n.opts.Tier.Private:
		err = errors.New("the store is in the data directory, so a stop does not publish; run scribe seal and scribe tier first")
	case n.opts.Tier.Backup:
		err = errors.New("the store is the backup from which this ledger was restored")
	case left == QuorumLost:
		err = errors.New("too few voters are running")
	default:
		err = n.publishWrites(ctx)
	}
	n.reportUnpublished(ctx, err)
}

// writesEnd returns the size that the archive needs to hold every write that this node has applied.
// Later entries are only records of the ledger's own maintenance.
func (n *Node) writesEnd() uint64 {
	unsealed := n.ledger.Unsealed(nil, nil) // read first, since a flush may finish meanwhile
	installed, _ := n.ledger.Installed()
	return max(unsealed, installed)
}

func (n *Node) publishWrites(ctx context.Context) error {
	if err := n.Barrier(ctx); err != nil || n.TierStatus().Published >= n.writesEnd() {
		return err
	}
	n.opts.Logger.Info("publishing the archive before the stop, because no cluster remains to do so", "store", n.opts.Tier.Store.Name())
	if err := n.SealWrites(ctx); err != nil {
		return err
	}
	// A round omits a segment that the leader has not recorded yet.
	for sealed, _ := n.ledger.Installed(); ; {
		if _, err := n.Tier(ctx, false); err != nil || n.publishedSize(ctx, sealed) >= sealed {
			return err
		}
		if err := n.lifecycle.sleepUntil(ctx, time.Now().Add(n.opts.Heartbeat)); err != nil {
			return err
		}
	}
}

// reportUnpublished logs the entries that the archive lacks, if any. cause may be nil.
func (n *Node) reportUnpublished(ctx context.Context, cause error) {
	end := n.writesEnd()
	published := n.publishedSize(ctx, end)
	if published >= end {
		return
	}
	problem := "the entries were written during the last publication"
	if cause != nil {
		problem = objstore.Describe(cause)
	}
	n.opts.Logger.Warn("the archive lacks entries; keep the data directory, or a restore will lose them",
		"store", n.opts.Tier.Store.Name(), "first_seq", published, "last_seq", end-1, "problem", problem)
}

// publishedSize returns how many of this ledger's entries the archive is known to hold. It reads the
// store if this node knows of fewer than wanted, because only a leader knows the newest publication.
func (n *Node) publishedSize(ctx context.Context, wanted uint64) uint64 {
	known := n.TierStatus().Published
	if known >= wanted {
		return known
	}
	ctx, cancel := context.WithTimeout(ctx, archiveReadTimeout)
	defer cancel()
	read := make(chan tlog.Checkpoint, 1)
	go func() { // a folder on a hung mount ignores ctx
		c, _ := readPublishedCheckpoint(ctx, &n.opts, n.LedgerID()) // zero after an error
		read <- c
	}()
	select {
	case c := <-read:
		if root, err := n.ledger.RootAt(c.Size); err == nil && root == c.Root {
			return max(known, c.Size)
		}
	case <-ctx.Done():
	}
	return known
}
