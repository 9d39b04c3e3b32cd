package node

import (
	"math/rand/v2"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/regions"
	"github.com/scribe-ledger/scribe/raft"
)

// open opens the parts, in the order in which they depend on each other.
func (n *Node) open() error {
	opts := n.opts
	names, err := opts.FS.List(opts.Dir)
	if err != nil {
		return err
	}
	n.marks.keys.Store(identity.HasKeys(opts.FS, opts.Dir))
	id, err := identity.Read(opts.FS, opts.Dir)
	if err != nil {
		return err
	}
	if err := checkDirectory(id, opts, names); err != nil {
		return err
	}
	if id != nil {
		if err = n.openLog(id); err == nil {
			err = id.FinishRecovery(opts.FS, opts.Dir, n.log)
		}
		if err == nil && id.Instance == 0 { // founded by a version that drew none
			id.Instance = identity.DrawInstance(n.draw)
			err = id.Write(opts.FS, opts.Dir)
		}
		if err := id.ReadAgreed(opts.FS, opts.Dir); err != nil {
			opts.Logger.Warn("the record of the founding cannot be read; nothing needs it where the members know each other", "problem", err)
		}
	} else {
		id, err = n.found()
	}
	if err != nil {
		return err
	}
	n.identity = id
	n.marks.level.Store(uint32(id.Level()))
	n.standing.id = *id
	n.recovered.Store(id.Recovered)
	lo := opts.Ledger
	lo.AwaitDescriptor = n.awaitDescriptor
	lo.FS, lo.Dir, lo.ClusterID, lo.Origin = opts.FS, opts.Dir, id.LedgerID(), id.Origin
	lo.Now, lo.Logger, lo.Registerer = opts.Now, opts.Logger, opts.Registerer
	lo.TimeOfDay, lo.Overdue = n.timeOfDay, n.overdue
	lo.Superseded = n.applier.superseded
	n.openTier()
	lo.Notify, lo.Damaged, lo.ObjectDamaged, lo.Manual = n.ledgerChanged, n.segmentDamaged, n.scrubber.ObjectDamaged, opts.Manual
	if n.tier != nil {
		lo.Cold = n.tier.Cold()
	}
	if err = n.openLedger(lo); err != nil {
		return err
	}
	if !n.restoring.Load() {
		if err := n.checkOrigin(); err != nil {
			return err
		}
		if problem := n.tier.CheckStore(); problem != "" {
			return &RefusedError{Dir: opts.Dir, Reason: problem}
		}
	}
	n.openFailover()
	n.openCopier()
	n.openSigner()
	n.regions = regions.New(opts.Regions, opts.Heartbeat)
	n.metrics = newMetrics(n)
	n.tier.Register()
	n.signer.Register()
	n.look()
	if n.restoring.Load() {
		n.beginRestore()
		return nil
	}
	return n.openCore()
}

// source is where everything random of this life of the node comes from.
func source(opts *Options) *rand.Rand {
	if opts.Seed != 0 {
		return rand.New(rand.NewPCG(opts.Seed, opts.NodeID))
	}
	return identity.SystemRand()
}

// openCore starts the core from the snapshot that the ledger is and the log behind it.
func (n *Node) openCore() error {
	index, term, encoded := n.ledger.SealPoint()
	var members raft.Membership
	var err error
	if len(encoded) > 0 {
		members, err = raft.ParseMembership(encoded)
	} else {
		members, err = n.identity.Membership()
	}
	if err != nil {
		return err
	}
	n.ledger.SetMembers(raft.AppendMembership(nil, members))
	cluster, err := raft.ParseClusterID(n.identity.ClusterID)
	if err != nil {
		return err
	}
	hard := n.log.HardState()
	if hard.Commit, err = n.recallCommitted(cluster); err != nil {
		return err
	}
	n.core, err = raft.New(raft.Config{ID: n.opts.NodeID, ClusterID: cluster, Instance: n.Instance(),
		MaxUncommittedBytes: n.opts.MaxPendingBytes, MaxApplyingBytes: n.opts.MaxPendingBytes,
		ElectionTicks: n.opts.ElectionTicks, ElectionMaxTicks: n.opts.ElectionMaxTicks, Seed: n.draw.Uint64()},
		hard, raft.Snapshot{Index: index, Term: term, Members: members}, n.log)
	if err != nil {
		return err
	}
	n.forwards.life = n.draw.Uint64() &^ largeLife
	n.applier.applied.Store(index)
	n.inheritAges()
	n.keyring.fresh.Store(len(n.identity.Founding) == 0 && n.log.LastIndex() == 0)
	n.newLedger = n.log.LastIndex() == index && n.asFounded(members) // a restored log begins at its seal point
	n.undecided.through.Store(n.log.LastIndex())
	n.publishStatus()
	if n.status.Load().Members.SoleVoter(n.opts.NodeID) && !n.failover.Passive() {
		return n.core.Campaign() // it need not wait for its first tick
	}
	return nil
}
