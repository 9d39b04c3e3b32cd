package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

// archiveReadTimeout limits reading the size of the archive during a stop.
const archiveReadTimeout = time.Second

// hasQuorumWithoutSelf reports whether a quorum of voters continues once this node has stopped. For
// an election timeout after a change of leader, a follower may wrongly report false.
func (n *Node) hasQuorumWithoutSelf() bool {
	st, staying := n.status.Load(), make(map[uint64]bool)
	peers, _ := n.reporter.leaderStatus.peerStatus(st)
	draining := n.reporter.detector.Draining()
	for _, p := range peers {
		staying[p.ID] = p.ID != n.opts.NodeID && p.Active && !slices.Contains(draining, p.ID)
	}
	return st.Members.Tally(staying) == raft.VoteWon
}

// PublishBeforeStop seals, uploads and publishes until ctx is done, and logs a warning with the
// entries that the archive then lacks. Call it if Retire has reported that no cluster remains, once
// clients can no longer write through this node. It must not be used in manual mode.
func (n *Node) PublishBeforeStop(ctx context.Context) {
	if n.tier == nil || n.rebuilding.Load() || n.health.removed.Load() || !n.hasWritesFrom(n.publishedSize(ctx)) {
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
	default:
		err = n.publishWrites(ctx)
	}
	n.reportUnpublished(ctx, err)
}

// publishWrites publishes every write that is committed. It gives up if the cluster loses its leader,
// as it does when the other members have stopped first.
func (n *Node) publishWrites(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		n.awaitLeaderless(ctx)
		cancel()
	}()
	if err := n.Barrier(ctx); err != nil {
		return err
	}
	n.opts.Logger.Info("publishing the archive before the stop, because no cluster remains to do so", "store", n.opts.Tier.Store.Name())
	if err := n.SealWrites(ctx); err != nil {
		return err
	}
	// A round omits a segment that the leader has not recorded yet.
	for sealed, _ := n.ledger.Installed(); ; {
		if _, err := n.Tier(ctx, false); err != nil {
			return err
		}
		if published := n.publishedSize(ctx); published >= sealed || !n.hasWritesFrom(published) {
			return nil
		}
		if err := n.lifecycle.sleepUntil(ctx, time.Now().Add(n.opts.Heartbeat)); err != nil {
			return err
		}
	}
}

// awaitLeaderless returns when no leader has been known for two of the longest election timeouts, or
// ctx is done.
func (n *Node) awaitLeaderless(ctx context.Context) {
	for ticks := 0; ticks < 2*n.opts.ElectionMaxTicks; ticks++ {
		if n.lifecycle.sleepUntil(ctx, time.Now().Add(n.opts.Heartbeat)) != nil {
			return
		}
		if n.status.Load().Leader != 0 {
			ticks = 0
		}
	}
}

// hasWritesFrom reports whether the ledger may have an entry at or after seq that is not just the
// record of a segment. It does not read the object store.
func (n *Node) hasWritesFrom(seq uint64) bool {
	_, found := tier.FindWrite(n.ledger, seq)
	return found
}

// reportUnpublished logs the entries that the archive lacks, if any. cause may be nil.
func (n *Node) reportUnpublished(ctx context.Context, cause error) {
	published := n.publishedSize(ctx)
	if !n.hasWritesFrom(published) {
		return
	}
	problem := "the entries were written during the last publication"
	if cause != nil {
		problem = objstore.Describe(cause)
	}
	n.opts.Logger.Warn("the archive lacks entries; keep the data directory, or a restore will lose them",
		"store", n.opts.Tier.Store.Name(), "first_seq", published, "last_seq", n.ledger.NextSeq()-1, "problem", problem)
}

// publishedSize returns how many of this ledger's entries the archive is known to hold. It reads the
// store unless this node knows that no write is missing, because only a leader knows the newest
// publication.
func (n *Node) publishedSize(ctx context.Context) uint64 {
	known := n.TierStatus().Published
	if !n.hasWritesFrom(known) {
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
