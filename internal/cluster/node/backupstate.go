package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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
	NodeID            uint64
	IsArchiveShared   bool // the archive is outside the data directory
	// NotOwner is the reason why this cluster is not proven to be their only owner, or "". IsReader
	// indicates that one of them has another owner, which may be a copy of this cluster.
	NotOwner string
	IsReader bool
	// Place, Marks and Homes tell this cluster from its copies. See ownership.Host. Marks and Homes
	// include those of every member that responds.
	Place        ownership.Mark
	Marks, Homes []ownership.Mark
}

// DescribeStores returns the node's stores. It waits while their owner is undecided.
func (n *Node) DescribeStores(ctx context.Context) (s Stores) {
	if t := n.opts.Tier; t != nil && !t.Backup {
		s.Archive = t.Store.Name()
	}
	s.NodeID, s.IsArchiveShared = n.opts.NodeID, n.owners.archive != nil
	if k := n.opts.KeyStore; k != nil {
		s.KeyStore = k.Objects.Name()
	}
	for _, k := range n.owners.all {
		if err := ownership.Await(ctx, k.Check); err != nil {
			owner := k.State().Record.Cluster
			s.NotOwner = err.Error()
			s.IsReader = s.IsReader || owner != "" && (owner != n.ClusterID() || errors.As(err, new(*ownership.Error)))
		} else if k.State().Record.KeepsFormer && s.NotOwner == "" { // as after a void failover
			s.NotOwner = fmt.Sprintf("the %s %s keeps the data of a former owner; %s", k.Kind().Noun(), k.StoreName(), ownership.DiscardAdvice)
		}
	}
	// Whoever erases in a shared key store is the owner, whatever has become of the archive.
	ownedStore := ""
	if k := cmp.Or(n.owners.keys, n.owners.archive); k != nil && s.NotOwner == "" {
		ownedStore = k.StoreName()
	}
	s.Place, s.Marks, s.Homes = n.owners.host.PlaceMark(), n.owners.host.Marks(ownedStore), n.owners.host.Homes()
	for _, member := range n.queries.describeMembers(ctx, n.opts.NodeID) {
		s.Marks, s.Homes = append(s.Marks, member.Marks...), append(s.Homes, member.Homes...)
	}
	return s
}

// ReplacedClusters returns the clusters that this one has succeeded by failovers alone, newest first.
func (n *Node) ReplacedClusters() []string {
	return identity.Replaced(n.ClusterID(), append([]*identity.Failover{n.failover.Failover()}, n.failover.EarlierFailovers()...))
}
