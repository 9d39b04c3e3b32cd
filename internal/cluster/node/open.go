package node

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/regions"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
)

// Open starts a node on a data directory, and initializes the directory from opts if it is new. It
// returns once the committed log is known to be readable and the goroutines are running. Status
// reports when the node is ready.
//
// It returns an *identity.RefusedError, a *vfs.CorruptError, vfs.ErrLocked or a file system error.
func Open(opts Options) (_ *Node, err error) {
	opts = opts.withDefaults()
	n := newNode(opts)
	if err := opts.FS.MkdirAll(opts.Dir); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	if n.lock, err = opts.FS.Lock(path.Join(opts.Dir, identity.LockName)); err != nil {
		return nil, err
	}
	if err := n.open(); err != nil {
		return nil, errors.Join(err, n.closeResources())
	}
	n.auth.opened = opts.Now() // opening may have taken a long time
	n.auth.ticked = n.auth.opened
	n.descriptors.canWait.Store(true)
	if !opts.Manual {
		n.start()
	}
	return n, nil
}

// newRand returns the source of randomness for this incarnation of the node.
func newRand(opts *Options) *rand.Rand {
	if opts.Seed != 0 {
		return rand.New(rand.NewPCG(opts.Seed, opts.NodeID))
	}
	return identity.SystemRand()
}

// open opens the log, the ledger, the daemons and the core, in dependency order.
func (n *Node) open() (err error) {
	opts := n.opts
	if n.identity, n.log, err = datadir.Open(opts.DataDir(), n.rand); err != nil {
		return err
	}
	id := n.identity.Record
	n.rebuilder = &rebuilder{
		opts: &n.opts, log: n.log, ledger: n.Ledger, rebuilding: &n.rebuilding,
		descriptors: n.descriptors, identity: n.identity,
	}
	n.openTier()
	n.openOwners()

	lo := opts.Ledger
	lo.AwaitDescriptor, lo.KeyFilters = n.descriptors.wait, true
	lo.OwnerBuildsFilters = true
	lo.FS, lo.Dir, lo.ClusterID, lo.Origin = opts.FS, opts.Dir, id.LedgerID(), id.Origin
	lo.Now, lo.Logger, lo.Registerer, lo.Manual = opts.Now, opts.Logger, opts.Registerer, opts.Manual
	lo.TimeOfDay, lo.Overdue = n.clock.timeOfDay, n.clock.overdue
	if lo.IsAtFloor == nil {
		lo.IsAtFloor = n.identity.IsAtFloor // known before the log is replayed
	}
	lo.Superseded, lo.Notify = n.applyQueue.hasSnapshot, n.handleLedgerChange
	lo.OnCorruptFile, lo.OnCorruptObject = n.repairer.reportCorruption, n.scrubber.ReportCorruptObject
	if !opts.Manual { // only a timer deletes idle scratch files
		lo.SpareBytes = n.space.scratchBytes
	}
	lo.DiskPolicy = func(totalBytes uint64) ledger.DiskPolicy {
		policy := n.tier.DiskPolicy(totalBytes)
		policy.ReserveBytes = uint64(baseReserve(&n.opts, n.log, totalBytes))
		policy.CanThin = n.canThin
		return policy
	}
	if n.tier != nil {
		lo.Cold = n.tier.Cold()
		if store, ok := opts.Tier.Store.(interface{ MaxObjectBytes() int64 }); ok {
			lo.MaxObjectBytes = store.MaxObjectBytes
		}
	}
	if err := n.loadWithheldFile(); err != nil {
		return err
	}
	n.openSubjects(&lo)
	if err = n.openLedger(lo); err != nil {
		return err
	}
	if !n.rebuilding.Load() {
		if err := n.identity.CheckOrigin(n.ledger); err != nil {
			return err
		}
		if problem := n.tier.CheckStore(); problem != "" {
			return &identity.RefusedError{Dir: opts.Dir, Reason: problem}
		}
	}

	n.openFailover()
	n.openCopier()
	n.openSigner()
	n.regions = regions.New(opts.Regions, opts.Heartbeat)
	n.metrics = newMetrics()
	n.createComponents()
	n.registerMetrics()
	n.tier.Register()
	n.signer.Register()
	n.cleaner.refreshFreeSpace()
	if n.rebuilding.Load() {
		n.beginRebuild()
		return nil
	}
	return n.openCore()
}

// canThin implements ledger.DiskPolicy.CanThin. An older directory reaches the floor only when a
// snapshot is installed, so the level of that snapshot's membership counts too.
func (n *Node) canThin(encodedMembers []byte) bool {
	if n.identity.IsAtFloor() {
		return true
	}
	members, err := raft.ParseMembership(encodedMembers)
	return err == nil && members.Level >= identity.Floor
}

// openLedger opens the ledger. If the state cannot be trusted and other members have a copy, it
// opens an empty ledger instead, which is then rebuilt from that copy.
func (n *Node) openLedger(lo ledger.Options) error {
	reason, least, err := n.rebuilder.readMarker()
	if err != nil {
		return err
	}
	n.rebuilder.minIndex.Store(least)
	if reason != "" {
		// The installation of a peer's state may already have been committed.
		note, ok, err := ledger.ReadInstallation(lo.FS, lo.Dir)
		if err != nil {
			return err
		}
		if !ok || !note.Rebuilt {
			return n.openLedgerForRebuild(lo, reason)
		}
	}
	n.ledger, err = ledger.Open(lo)
	if err == nil {
		if err = n.rebuilder.finishInstallation(); err == nil {
			err = n.rebuilder.checkLogContinuity()
		}
	}
	if err == nil || !n.rebuilder.isStateCorrupt(err) {
		return err
	}
	noted, nerr := n.rebuilder.writeMarker(err)
	if !noted || nerr != nil {
		return errors.Join(err, nerr)
	}
	if n.ledger != nil {
		if cerr := n.ledger.Close(); cerr != nil {
			return errors.Join(err, cerr)
		}
	}
	return n.openLedgerForRebuild(lo, err.Error())
}

// openLedgerForRebuild opens an empty ledger and puts the node into the rebuilding state.
func (n *Node) openLedgerForRebuild(lo ledger.Options, reason string) error {
	lo.Rebuild = true
	var err error
	if n.ledger, err = ledger.Open(lo); err != nil {
		return err
	}
	n.opts.Logger.Error("discarding the local state and rebuilding it from the other members", "reason", reason)
	n.rebuilding.Store(true)
	return nil
}

// handleLedgerChange is the ledger's change callback. There may be new maintenance commands to
// propose, and log entries to discard.
func (n *Node) handleLedgerChange() {
	n.rootsChanged.Store(true)
	n.inbox.wake()
	n.tier.Wake()
}

// maxInflightBytes limits the unacknowledged entries that are sent to a follower, and so the part of a
// backlog that its log must take at once.
const maxInflightBytes = 8 << 20

// openCore starts the Raft core, with the ledger's seal point as its snapshot.
func (n *Node) openCore() error {
	index, term, encoded := n.ledger.SealPoint()
	var members raft.Membership
	var err error
	if len(encoded) > 0 {
		members, err = raft.ParseMembership(encoded)
	} else {
		members, err = n.identity.Record.Membership()
	}
	if err != nil {
		return err
	}
	n.ledger.SetMembers(raft.AppendMembership(nil, members))
	cluster, err := raft.ParseClusterID(n.identity.Record.ClusterID)
	if err != nil {
		return err
	}
	hard := n.log.HardState()
	if hard.Commit, err = n.commitHint.readCommitIndex(cluster); err != nil {
		return err
	}
	inflightBytes := uint64(n.opts.thresholds.Value("node.maxInflightBytes", maxInflightBytes))
	n.raft.core, err = raft.New(raft.Config{ID: n.opts.NodeID, ClusterID: cluster, Instance: n.Instance(),
		MaxUncommittedBytes: n.opts.MaxPendingBytes, MaxApplyingBytes: n.opts.MaxPendingBytes,
		MaxInflightBytes: inflightBytes, MaxAppendBytes: inflightBytes / 8,
		ElectionTicks: n.opts.ElectionTicks, ElectionMaxTicks: n.opts.ElectionMaxTicks, Seed: n.rand.Uint64()},
		hard, raft.Snapshot{Index: index, Term: term, Members: members}, n.log)
	if err != nil {
		return err
	}
	n.raft.incarnation = n.rand.Uint64() &^ largeBatchBit
	n.applied.index.Store(index)
	n.clock.inheritAges()
	hasJustJoined := len(n.identity.Record.Founding) == 0 && n.log.LastIndex() == 0
	n.auth.justJoined.Store(hasJustJoined)
	n.hasJoinedSuccessor.Store(hasJustJoined && n.LedgerID() != n.ClusterID())
	n.owners.isFirstStart.Store(isUnusedLog(n.log, index) && n.identity.IsInitialMembership(members))
	n.level.advance(members.Level) // a seal point is committed
	n.undecided.through.Store(n.log.LastIndex())
	n.loadBackupTime()
	n.loop.publisher.publish()
	if n.status.Load().Members.SoleVoter(n.opts.NodeID) && !n.failover.Passive() {
		return n.raft.core.Campaign() // a sole voter need not wait for its first tick
	}
	return nil
}

// isUnusedLog reports whether a log may be that of a new ledger. Such a log ends at the seal point,
// which is not 0 after a restore. If the first start after a bootstrap was interrupted, the log
// has entries, but no commands. A log that cannot be read counts as used.
func isUnusedLog(log raft.LogReader, sealIndex uint64) bool {
	if sealIndex > 0 {
		return log.LastIndex() == sealIndex
	}
	for index := uint64(1); index <= log.LastIndex(); index++ {
		if entries, err := log.Entries(index, index+1, 0); err != nil || entries[0].Kind == raft.EntryNormal {
			return false
		}
	}
	return true
}
