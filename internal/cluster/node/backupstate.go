package node

import (
	"context"
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

const (
	// compactionWait is how long a backup of an idle ledger waits for compactions.
	compactionWait = 3 * time.Second
	// maxCaptures limits the attempts to capture a state. A seal is repeated after every
	// capturesPerSeal attempts.
	maxCaptures     = 24
	capturesPerSeal = 4
)

// HoldForBackup returns a state with every put and delete that this node has applied. The caller
// must release it. From identity.LevelStores on, the state proves all its writes, and that of an idle
// ledger has all entries, so that no checkpoint reaches beyond it. At lower levels it is a seal point,
// because a member with an earlier version could not extend such a backup.
func (n *Node) HoldForBackup(ctx context.Context) (*ledger.Held, error) {
	for attempt := range maxCaptures {
		if attempt%capturesPerSeal == 0 {
			if err := n.SealWrites(ctx); err != nil {
				return nil, err
			}
		}
		if n.FeatureLevel() < identity.LevelStores || n.ledger.NextSeq() == 0 {
			return n.ledger.Hold()
		}
		if attempt == 0 {
			n.finishCompactionsIfIdle(ctx)
		}
		if held, err := n.captureState(ctx); held != nil || err != nil {
			return held, err
		}
	}
	return nil, &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: "this node was flushing a memtable during each attempt to start the backup"}
}

// finishCompactionsIfIdle runs the compactions that a backup's seal has made due. Their records would
// otherwise follow the backup, although no client has written.
func (n *Node) finishCompactionsIfIdle(ctx context.Context) {
	if n.opts.Ledger.CompactFanIn < 0 || n.ledger.ProofCoverage().Written > 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, compactionWait)
	defer cancel()
	_, _ = n.Compact(ctx, false) // the backup is complete without them
}

// captureState makes one attempt to capture the state. It returns nil if the attempt must be repeated.
func (n *Node) captureState(ctx context.Context) (*ledger.Held, error) {
	if err := n.ledger.WaitInstalled(ctx, n.ledger.ProofCoverage().Sealed); err != nil {
		return nil, incompleteError("the entries are sealed, but not all are in segments yet", err)
	}
	capture := n.ledger.BeginCapture()
	_, err := n.submitter.submit(ctx, newProposal(command.EncodeTree(n.ledger.TreeForCapture())))
	if err == nil { // on a follower, the leader's response can arrive before the command is applied
		err = n.Barrier(ctx)
	}
	if held, failure := capture.End(); held != nil || failure != nil {
		return held, failure
	}
	return nil, err
}

// Stores names a node's stores, so that a backup is not written into one of them.
type Stores struct {
	Archive, KeyStore string // empty if the node has none
	// NotOwner is the reason why this node may not change one of them, or "". MayBeCopy indicates that
	// its owner has this cluster's ID.
	NotOwner  string
	MayBeCopy bool
}

// DescribeStores returns the node's stores. It waits while their owner is undecided.
func (n *Node) DescribeStores(ctx context.Context) (s Stores) {
	if t := n.opts.Tier; t != nil && !t.Backup {
		s.Archive = t.Store.Name()
	}
	if k := n.opts.KeyStore; k != nil {
		s.KeyStore = k.Objects.Name()
	}
	for _, k := range n.owners.all {
		if rejected, ok := errors.AsType[*ownership.Error](ownership.Await(ctx, k.CheckRecent)); ok {
			s.NotOwner, s.MayBeCopy = rejected.Message, s.MayBeCopy || k.State().Record.Cluster == n.ClusterID()
		}
	}
	return s
}
