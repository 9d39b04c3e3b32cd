package node

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/catchup"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/keystore"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/regions"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/wal"
)

// A Node is one member of a cluster. Its methods are safe for concurrent use.
//
// Open sets all fields. They do not change afterwards, except through their own synchronization.
// The package documentation describes the components.
type Node struct {
	jobs       condition.Jobs // of the tasks that are methods of Node, and of the commit hint
	jobSources jobSources

	opts    Options
	rand    *rand.Rand // used by Open, then by the fetcher during a rebuild, then by the raft loop
	lock    io.Closer  // the lock on the data directory
	log     *wal.Log
	ledger  *ledger.Ledger
	metrics *metrics

	// State that the goroutines share. Any goroutine may read it.
	status  atomic.Pointer[raft.Status] // published by the raft loop; never nil
	applied appliedPosition             // published by the apply loop
	level   committedLevel              // published by the raft loop
	// The node has no state and no core, and is fetching the state from peers.
	rebuilding atomic.Bool
	// There may be new Merkle roots to report or to agree on.
	rootsChanged atomic.Bool
	space        diskSpace
	steps        stepCounters
	syncs        syncTimer
	waiters      waiters
	applyQueue   applyQueue
	detector     membership.Detector

	// Components that exist before the ledger is opened, because the ledger and the daemons call
	// them.
	lifecycle   *lifecycle
	clock       *clusterClock
	net         *peerNetwork
	inbox       *inbox
	raft        *raftState
	descriptors *descriptorMonitor
	identity    *datadir.Dir
	repairer    *segmentRepairer
	rebuilder   *rebuilder
	queries     *queryExchange
	subjects    *subject.Keys // nil without Options.KeyStore

	// Daemons from other packages.
	copier   *catchup.Copier // fetches and serves snapshots and segments
	tierHost *tier.Host      // the callbacks of tier and scrubber
	tier     *tier.Daemon    // nil without Options.Tier
	scrubber *tier.Scrubber
	owners   *storeOwners
	keyStore *keystore.Maintainer
	signer   *signer.Daemon
	failover *failover.Agent
	pulses   *failover.PulseTracker
	notices  *failover.NoticeBoard // nil without a shared archive
	regions  *regions.Monitor

	// Components that are created once the ledger is open. Those that only the raft loop uses are
	// fields of raftLoop instead.
	health            *health
	disk              *diskMonitor
	memberDisks       *memberDisks
	impairment        *impairmentMonitor
	admission         *admission
	queue             *proposalQueue
	submitter         *submitter
	responses         *responseBuffer
	reads             *readIndexer
	undecided         *undecidedWrites
	signatures        *signatureQueue
	trees             *treeRecorder
	extractRecorder   *extractRecorder
	filterRecorder    *filterRecorder
	manualMaintenance *manualMaintenance
	changeSubmitter   *changeSubmitter
	auth              *authState
	keyChanger        *keyChanger
	indexChanger      *indexChanger
	bookChanger       *bookChanger
	peers             *peerTracker
	keyHolders        *keyHolders
	leaderStatus      *leaderStatusExchange
	reporter          *statusReporter
	installer         *snapshotInstaller
	commitHint        *commitHint

	// Components that run a goroutine.
	loop       *raftLoop
	writer     *logWriter
	applier    *applier
	backfiller *backfiller
	backupTime backupTime
	cleaner    *logCleaner

	checklistRecording checklistRecording
	withheld           atomic.Pointer[keybackup.Withheld] // the file of the data directory, or nil
	hasJoinedSuccessor atomic.Bool                        // this start has joined a cluster that may have a checklist
	steppedAttempts    []steppedAttempt                   // only in manual mode; owned by the caller of the steps

	expiryCounts expiryCounts
}

// Ledger returns the applied state, for reading.
func (n *Node) Ledger() *ledger.Ledger { return n.ledger }

// ID returns this node's ID within its cluster.
func (n *Node) ID() uint64 { return n.opts.NodeID }

// ClusterID returns the ID of the cluster that this node belongs to.
func (n *Node) ClusterID() string { return n.identity.Record.ClusterID }

// LedgerID returns the ID of this node's ledger, which is the ID of the cluster that created the
// ledger. It outlives that cluster: a restored cluster keeps the ledger ID of the original.
func (n *Node) LedgerID() string { return n.identity.Record.LedgerID() }

// Instance returns the random number that distinguishes this node's data from any other data with
// the same node ID, past or future.
func (n *Node) Instance() uint64 { return n.identity.Instance() }

// Ready returns a channel that is closed when the node first has a leader and has caught up with
// it. After a restore, the node also waits for its subject keys to reach the key store.
func (n *Node) Ready() <-chan struct{} {
	if restoring := n.keyStore.Restoring(); restoring != nil {
		return restoring
	}
	return n.lifecycle.ready
}

// Failed returns a channel that is closed when the node hits a fatal error. Err returns that error.
func (n *Node) Failed() <-chan struct{} { return n.lifecycle.failed }

// Err returns the node's fatal error, or nil if it has not failed.
func (n *Node) Err() error { return n.lifecycle.err() }

// fail stops the node with a fatal error. Only the first call has an effect.
func (n *Node) fail(err error) {
	n.lifecycle.failOnce.Do(func() {
		n.lifecycle.failure.Store(&err)
		n.health.updateLocalReads()
		if !errors.Is(err, failover.ErrReopen) {
			n.opts.Logger.Error("node failed and stopped serving", "error", err)
		}
		n.rebuilder.markIfCorrupt(err)
		close(n.lifecycle.failed)
		n.cancelWaits()
		n.waiters.rejectAll(&nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
			Detail: "the node failed before the write was confirmed"})
	})
}

// cancelWaits unblocks every caller and daemon that is waiting for the node.
func (n *Node) cancelWaits() {
	n.lifecycle.endOnce.Do(func() {
		close(n.lifecycle.ended)
		n.owners.cancel()
		n.tier.Cancel()
		n.scrubber.Cancel()
		n.signer.Cancel()
	})
}

// retirePoll is how often Retire checks for requests in flight.
const retirePoll = 2 * time.Millisecond

// Retire prepares a graceful shutdown. It transfers leadership to another voter, if there is one,
// and then waits for the requests in flight to complete. Each of the two phases ends when ctx is
// done or after four minimum election timeouts, whichever is first. If this node's disk is slow,
// the transfer also gets the time for its syncs. The node keeps serving until Close is called. Retire
// reports whether a quorum continues without this node. It must not be used in manual mode.
func (n *Node) Retire(ctx context.Context) (quorumRemains bool) {
	n.Drain()
	quorumRemains = n.hasQuorumWithoutSelf()
	defer func() { n.owners.isLast.Store(!quorumRemains) }()
	timeout := time.Duration(noLeaderTimeouts*2*n.opts.ElectionTicks) * n.opts.Heartbeat
	if st := n.status.Load(); st.Role == raft.Leader && !st.Members.SoleVoter(st.ID) && n.Err() == nil {
		limited, cancel := context.WithTimeout(ctx, timeout+n.syncs.speed().estimateTransferTime())
		defer cancel()
		if err := n.Transfer(limited, 0); err != nil {
			n.opts.Logger.Warn("failed to transfer leadership", "error", err)
			quorumRemains = false // the others may have stopped just now
		}
	}
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	poll := time.NewTicker(retirePoll)
	defer poll.Stop()
	for n.queue.count.Load() > 0 || n.reads.count.Load() > 0 || !n.waiters.isEmpty() {
		select {
		case <-poll.C:
		case <-limited.Done():
			return quorumRemains
		case <-n.lifecycle.ended:
			return quorumRemains
		}
	}
	return quorumRemains
}

// Close stops the goroutines, waits for them, and closes the log and the ledger. Writes in flight
// fail with OutcomeUnknown, so for a graceful shutdown the caller should stop sending writes first.
func (n *Node) Close() error {
	n.lifecycle.closeOnce.Do(func() {
		close(n.lifecycle.stop)
		n.cancelWaits()
		if n.ledger != nil {
			n.ledger.Interrupt() // the apply loop may be waiting for the object store
		}
		n.lifecycle.goroutines.Wait()
		for _, attempt := range n.steppedAttempts {
			attempt.runner.Stop()
		}
		n.health.localReads.Store(false)
		if n.Err() == nil {
			n.owners.release()
		}
		n.commitHint.writtenAt = time.Time{} // bypass the rate limit
		n.writer.updateCommitHint()
		n.waiters.rejectAll(&nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
			Detail: "the node was stopped before the write was confirmed"})
		n.lifecycle.closeErr = n.closeResources()
	})
	return n.lifecycle.closeErr
}

// closeResources closes everything that is open, and releases the directory lock last.
func (n *Node) closeResources() error {
	var errs []error
	if n.metrics != nil {
		n.metrics.set.Unregister()
	}
	if n.copier != nil {
		n.copier.Close()
	}
	n.failover.Close()
	n.tier.Close()
	n.signer.Close()
	n.subjects.Close()
	if n.scrubber != nil {
		n.scrubber.Close()
	}
	if n.ledger != nil {
		errs = append(errs, n.ledger.Close())
	}
	if n.commitHint != nil && n.commitHint.file != nil {
		errs = append(errs, n.commitHint.file.Close())
	}
	if n.log != nil {
		errs = append(errs, n.log.Close())
	}
	if n.lock != nil {
		errs = append(errs, n.lock.Close())
	}
	return errors.Join(errs...)
}
