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
	// ownerCheckTimeout limits how long a store that hangs delays a backup.
	ownerCheckTimeout = 2 * time.Second
)

// HoldForBackup returns a state with every put and delete that this node has applied. The caller
// must release it. The state proves all its writes, and that of an idle
// ledger has all entries, so that no checkpoint reaches beyond it.
func (n *Node) HoldForBackup(ctx context.Context) (*ledger.Held, error) {
	for attempt := range maxCaptures {
		if attempt%capturesPerSeal == 0 {
			if err := n.SealWrites(ctx); err != nil {
				return nil, err
			}
		}
		if n.ledger.NextSeq() == 0 {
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
	// NotOwner is the reason why this cluster is not known to be their owner, or "". IsReader
	// indicates that one of them has another owner, which may be a copy of this cluster.
	NotOwner string
	IsReader bool
	// KeptUntil is the time until which one of them keeps a former owner's objects, or zero.
	KeptUntil time.Time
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
		_ = ownership.Await(ctx, func(ctx context.Context) error { // State has the newest result
			ctx, cancel := context.WithTimeout(ctx, ownerCheckTimeout)
			defer cancel()
			return k.Check(ctx)
		})
		if state := k.State(); state.Err != nil {
			owner := state.Record.Cluster
			s.NotOwner = state.Err.Error()
			s.IsReader = s.IsReader || (owner != "" && (owner != n.ClusterID() || errors.As(state.Err, new(*ownership.Error))))
		} else if until := k.KeptUntil(time.Time{}); until.After(s.KeptUntil) {
			s.KeptUntil = until
		}
	}
	return s
}

// ReplacedClusters returns the clusters that this one has succeeded by failovers alone, newest first.
func (n *Node) ReplacedClusters() []string {
	return identity.Replaced(n.ClusterID(), append([]*identity.Failover{n.failover.Failover()}, n.failover.EarlierFailovers()...))
}
