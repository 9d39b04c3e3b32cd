package node

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/catchup"
	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/writeplan"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/internal/storage/diskspace"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// newNode returns a node with the components that do not depend on the data directory.
func newNode(opts Options) *Node {
	n := &Node{opts: opts, rand: newRand(&opts), lifecycle: newLifecycle()}
	n.status.Store(&raft.Status{ID: opts.NodeID})
	n.level.floorReached = make(chan struct{})
	n.clock = &clusterClock{opts: &n.opts, ledger: n.Ledger, opened: opts.Now()}
	n.clock.verdict.Store(&clock.Verdict{})
	n.net = &peerNetwork{opts: &n.opts}
	n.net.network.Store(&opts.Network)
	n.inbox = &inbox{wakeup: make(chan struct{}, 1)}
	n.syncs.opts = &n.opts
	n.space.opts = &n.opts
	n.raft = &raftState{opts: &n.opts}
	n.descriptors = &descriptorMonitor{opts: &n.opts, lifecycle: n.lifecycle}
	n.repairer = &segmentRepairer{opts: &n.opts}
	n.queries = &queryExchange{serve: n.serveQuery, status: &n.status, net: n.net, lifecycle: n.lifecycle,
		isManual: opts.Manual, pending: map[queryID]*pendingQuery{}}
	n.queries.lastNumber.Store(newRand(&opts).Uint64())
	n.backupTime.wakeup = make(chan struct{}, 1)
	n.space.meter = diskspace.NewMeter(opts.FS, diskspace.Options{Dir: opts.Dir, Skip: UnmeteredDirs(), Now: opts.Now,
		Logger: opts.Logger})
	n.opts.FS = vfs.RetrySyncs(n.space.meter, n.descriptors.wait)
	return n
}

// createComponents creates the components that need the log, the ledger or the daemons. Each
// component depends only on those created before it.
func (n *Node) createComponents() {
	// Health and resources.
	n.health = &health{
		opts: &n.opts, status: &n.status, applied: &n.applied, rebuilding: &n.rebuilding,
		copier: n.copier, failover: n.failover, lifecycle: n.lifecycle, clock: n.clock,
		level: &n.level, onReady: func() { n.cleaner.wake() },
	}
	n.disk = &diskMonitor{
		opts: &n.opts, log: n.log, ledger: n.ledger, space: &n.space, descriptors: n.descriptors,
		inbox: n.inbox, tier: n.tier,
	}
	n.memberDisks = &memberDisks{
		opts: &n.opts, status: &n.status, space: &n.space, net: n.net, raft: n.raft, disk: n.disk,
		ledger: n.ledger, tier: n.tier, syncs: &n.syncs, lifecycle: n.lifecycle,
	}
	n.admission = &admission{
		log: n.log, ledger: n.ledger, status: &n.status, failover: n.failover,
		descriptors: n.descriptors, disk: n.disk, memberDisks: n.memberDisks,
	}

	// Client requests.
	n.queue = &proposalQueue{opts: &n.opts, raft: n.raft}
	n.submitter = &submitter{
		ledger: n.ledger, rebuilding: &n.rebuilding, level: &n.level, lifecycle: n.lifecycle, clock: n.clock,
		health: n.health, queue: n.queue, inbox: n.inbox, barrier: n.Barrier,
		planner: &writeplan.Planner{Ledger: n.ledger, Keys: n.subjects, Clock: planClock{n.clock}, PausesHolds: n.pausesHolds},
	}
	n.extractRecorder = &extractRecorder{ledger: n.ledger, submitter: n.submitter}
	n.filterRecorder = &filterRecorder{
		opts: &n.opts, ledger: n.ledger, status: &n.status, space: &n.space, health: n.health,
		queries: n.queries, submitter: n.submitter, metrics: n.metrics,
	}
	n.responses = &responseBuffer{net: n.net, metrics: n.metrics}
	n.reads = &readIndexer{
		opts: &n.opts, applied: &n.applied, failover: n.failover, lifecycle: n.lifecycle,
		raft: n.raft, clock: n.clock, health: n.health, inbox: n.inbox, level: &n.level,
	}
	n.undecided = &undecidedWrites{
		log: n.log, applied: &n.applied, lifecycle: n.lifecycle,
	}
	n.signatures = &signatureQueue{
		opts: &n.opts, status: &n.status, clock: n.clock, submitter: n.submitter, inbox: n.inbox,
	}
	n.manualMaintenance = &manualMaintenance{
		ledger: n.ledger, lifecycle: n.lifecycle, submitter: n.submitter,
		sealing: make(chan struct{}, 1), compacting: make(chan struct{}, 1),
	}
	n.trees = &treeRecorder{
		ledger: n.ledger, lifecycle: n.lifecycle, submitter: n.submitter, barrier: n.Barrier,
		proposing: make(chan struct{}, 1),
	}
	n.changeSubmitter = &changeSubmitter{
		ledger: n.ledger, lifecycle: n.lifecycle, clock: n.clock, health: n.health, inbox: n.inbox,
	}
	n.auth = &authState{
		opts: &n.opts, ledger: n.ledger, failover: n.failover, lifecycle: n.lifecycle,
		raft: n.raft, identity: n.identity, health: n.health,
	}
	n.keyChanger = &keyChanger{
		opts: &n.opts, ledger: n.ledger, signer: n.signer, clock: n.clock, submitter: n.submitter, reads: n.reads,
		requireLevel: n.RequireLevel,
	}
	n.indexChanger = &indexChanger{
		opts: &n.opts, ledger: n.ledger, submitter: n.submitter, reads: n.reads, keys: n.keyChanger,
	}
	n.bookChanger = &bookChanger{
		opts: &n.opts, ledger: n.ledger, submitter: n.submitter, reads: n.reads, keys: n.keyChanger, requireLevel: n.RequireLevel,
	}
	n.opts.MembershipPolicy.KeyStore = n.keyStore.Holding

	// The view of the cluster.
	n.keyHolders = &keyHolders{
		opts: &n.opts, ledger: n.ledger, detector: &n.detector, signer: n.signer, identity: n.identity,
	}
	n.leaderStatus = &leaderStatusExchange{
		opts: &n.opts, ledger: n.ledger, status: &n.status, space: &n.space,
		net: n.net, raft: n.raft, memberDisks: n.memberDisks, auth: n.auth, syncs: &n.syncs,
	}
	appends := &appendChecker{
		opts: &n.opts, syncs: &n.syncs, disk: n.disk, detector: &n.detector, leaderStatus: n.leaderStatus,
	}
	n.peers = &peerTracker{
		opts: &n.opts, ledger: n.ledger, status: &n.status, rebuilding: &n.rebuilding,
		detector: &n.detector, signer: n.signer, failover: n.failover, net: n.net,
		identity: n.identity, keyHolders: n.keyHolders, appends: appends,
	}
	n.backfiller = &backfiller{
		opts: &n.opts, ledger: n.ledger, status: &n.status, metrics: n.metrics, submitter: n.submitter,
		keys: n.subjects, keyStore: n.keyStore, wakeup: make(chan struct{}, 1), failures: make(map[uint32]backfillFailure),
	}
	n.impairment = &impairmentMonitor{
		opts: &n.opts, ledger: n.ledger, status: &n.status, applied: &n.applied, steps: &n.steps,
		syncs: &n.syncs, disk: n.disk, descriptors: n.descriptors, health: n.health, reads: n.reads,
		owners: n.owners,
	}
	n.reporter = &statusReporter{
		opts: &n.opts, log: n.log, ledger: n.ledger, status: &n.status, applied: &n.applied,
		detector: &n.detector, copier: n.copier, tier: n.tier, failover: n.failover,
		regions: n.regions, net: n.net, clock: n.clock, identity: n.identity, health: n.health,
		admission: n.admission, peers: n.peers, leaderStatus: n.leaderStatus, keyStore: n.keyStore, owners: n.owners,
		backfiller: n.backfiller, signer: n.signer, impairment: n.impairment,
	}

	// The goroutines.
	n.installer = &snapshotInstaller{
		opts: &n.opts, log: n.log, ledger: n.ledger, applied: &n.applied,
		rebuilding: &n.rebuilding, steps: &n.steps, copier: n.copier, descriptors: n.descriptors,
		identity: n.identity, rebuilder: n.rebuilder, fail: n.fail,
	}
	n.commitHint = &commitHint{
		opts: &n.opts, log: n.log, descriptors: n.descriptors, identity: n.identity, jobs: &n.jobs,
	}
	n.cleaner = &logCleaner{
		opts: &n.opts, log: n.log, status: &n.status, rebuilding: &n.rebuilding, space: &n.space,
		lifecycle: n.lifecycle, identity: n.identity, disk: n.disk, inbox: n.inbox, fail: n.fail,
		wakeup: make(chan struct{}, 1),
	}
	n.writer = &logWriter{
		opts: &n.opts, log: n.log, ledger: n.ledger, metrics: n.metrics,
		applied: &n.applied, space: &n.space, steps: &n.steps, syncs: &n.syncs, copier: n.copier,
		lifecycle: n.lifecycle, net: n.net, identity: n.identity, disk: n.disk,
		commitHint: n.commitHint, cleaner: n.cleaner, inbox: n.inbox, fail: n.fail,
		wakeup: make(chan struct{}, 1),
	}
	n.applier = &applier{
		opts: &n.opts, ledger: n.ledger, status: &n.status, applied: &n.applied, steps: &n.steps,
		waiters: &n.waiters, applyQueue: &n.applyQueue, responses: n.responses, signer: n.signer,
		failover: n.failover, lifecycle: n.lifecycle, clock: n.clock, health: n.health, impairment: n.impairment,
		queue: n.queue, submitter: n.submitter, reads: n.reads, writer: n.writer,
		installer: n.installer, backfiller: n.backfiller, subjects: n.subjects, inbox: n.inbox, fail: n.fail,
		recovered: newRecoveredEnd(n.identity, n.Ledger),
		wakeup:    make(chan struct{}, 1),
	}
	n.loop = n.newRaftLoop()
}

// newRaftLoop creates the raft loop and the components that only it uses.
func (n *Node) newRaftLoop() *raftLoop {
	l := &raftLoop{
		opts: &n.opts, ledger: n.ledger, rebuilding: &n.rebuilding, rootsChanged: &n.rootsChanged,
		steps: &n.steps, waiters: &n.waiters, responses: n.responses, detector: &n.detector,
		copier: n.copier, failover: n.failover, lifecycle: n.lifecycle, net: n.net, raft: n.raft,
		clock: n.clock, memberDisks: n.memberDisks, queue: n.queue, reads: n.reads, peers: n.peers,
		leaderStatus: n.leaderStatus, writer: n.writer, cleaner: n.cleaner, installer: n.installer,
		auth: n.auth, impairment: n.impairment, level: &n.level, inbox: n.inbox, fail: n.fail,
	}
	l.publisher = &statusPublisher{
		opts: &n.opts, status: &n.status, waiters: &n.waiters, raft: n.raft, identity: n.identity,
		health: n.health, queue: n.queue, peers: n.peers, level: &n.level,
	}
	l.floor = &floorMonitor{
		opts: &n.opts, status: &n.status, level: &n.level, net: n.net, identity: n.identity,
		health: n.health, queue: n.queue, reads: n.reads, leaderStatus: n.leaderStatus,
	}
	l.clockSurveyor = &clockSurveyor{
		opts: &n.opts, ledger: n.ledger, status: &n.status, net: n.net, raft: n.raft,
		clock: n.clock, health: n.health,
	}
	n.reads.times = &timeCloser{net: n.net, raft: n.raft, clockSurveyor: l.clockSurveyor}
	l.forwarder = &forwarder{
		opts: &n.opts, ledger: n.ledger, metrics: n.metrics, net: n.net, raft: n.raft,
		clock: n.clock, health: n.health, queue: n.queue, failover: n.failover,
	}
	forwardReceiver := &forwardReceiver{
		metrics: n.metrics, responses: n.responses, raft: n.raft, clock: n.clock, queue: n.queue,
	}
	l.proposer = &proposer{
		metrics: n.metrics, waiters: &n.waiters, raft: n.raft, clockSurveyor: l.clockSurveyor,
		disk: n.disk, admission: n.admission, queue: n.queue, forwarder: l.forwarder,
		signatures: n.signatures, grouper: &provenGrouper{raft: n.raft, signer: n.signer},
	}
	roots := &rootAgreement{
		opts: &n.opts, ledger: n.ledger, status: &n.status, rootsChanged: &n.rootsChanged,
		net: n.net, raft: n.raft,
	}
	l.maintenance = &maintenanceProposer{
		opts: &n.opts, ledger: n.ledger, status: &n.status, applied: &n.applied, tier: n.tier,
		raft: n.raft, clock: n.clock, proposer: l.proposer, roots: roots, disks: n.memberDisks,
		inFlight: make(map[ledger.MaintenanceKey]any),
	}
	l.introducer = &introducer{
		opts: &n.opts, rand: n.rand, status: &n.status, net: n.net, raft: n.raft,
		identity: n.identity, health: n.health, fail: n.fail,
	}
	l.confChanger = &confChanger{
		opts: &n.opts, ledger: n.ledger, metrics: n.metrics, status: &n.status,
		applied: &n.applied, failover: n.failover, regions: n.regions, net: n.net, raft: n.raft,
		clock: n.clock, identity: n.identity, peers: n.peers, introducer: l.introducer,
		cleaner: n.cleaner, publisher: l.publisher, keyHolders: n.keyHolders, reads: n.reads,
		keyStore: n.keyStore, appends: n.peers.appends, memberDisks: n.memberDisks,
	}
	l.tierMessenger = &tierMessenger{
		opts: &n.opts, status: &n.status, tier: n.tier, tierHost: n.tierHost, net: n.net,
		raft: n.raft,
	}
	l.sessions = &sessionExchange{opts: &n.opts, status: &n.status, owners: n.owners, net: n.net, raft: n.raft}
	l.placement = &leaderPlacement{
		opts: &n.opts, metrics: n.metrics, status: &n.status,
		detector: &n.detector, signer: n.signer, regions: n.regions, lifecycle: n.lifecycle,
		net: n.net, raft: n.raft, impairment: n.impairment, health: n.health,
		memberDisks: n.memberDisks, admission: n.admission, syncs: &n.syncs,
	}
	l.slowDisk = &slowDiskGuard{
		opts: &n.opts, status: &n.status, syncs: &n.syncs, raft: n.raft, health: n.health, memberDisks: n.memberDisks,
		leaderStatus: n.leaderStatus, waiters: &n.waiters, queue: n.queue, reads: n.reads,
	}
	gate := &appendGate{log: n.log, disk: n.disk}
	l.router = &frameRouter{
		opts: &n.opts, metrics: n.metrics, status: &n.status, detector: &n.detector, tier: n.tier,
		signer: n.signer, failover: n.failover, regions: n.regions, raft: n.raft,
		clockSurveyor: l.clockSurveyor, memberDisks: n.memberDisks, forwarder: l.forwarder, reads: n.reads,
		forwardReceiver: forwardReceiver, roots: roots, confChanger: l.confChanger, peers: n.peers,
		introducer: l.introducer, leaderStatus: n.leaderStatus, tierMessenger: l.tierMessenger,
		sessions: l.sessions, pulses: n.pulses, gate: gate,
	}
	l.dispatcher = &readyDispatcher{
		opts: &n.opts, status: &n.status, applyQueue: &n.applyQueue, copier: n.copier,
		tier: n.tier, signer: n.signer, regions: n.regions, lifecycle: n.lifecycle, net: n.net,
		raft: n.raft, clock: n.clock, disk: n.disk, memberDisks: n.memberDisks,
		forwardReceiver: forwardReceiver, reads: n.reads, maintenance: l.maintenance, roots: roots,
		introducer: l.introducer, writer: n.writer, applier: n.applier, auth: n.auth,
		publisher: l.publisher, gate: gate,
	}
	return l
}

// openTier creates the tier daemon and the scrubber. It runs before the ledger is opened, because
// the ledger reads through the daemon's store.
func (n *Node) openTier() {
	o := &n.opts
	n.tierHost = &tier.Host{
		NodeID: o.NodeID, ClusterID: n.ClusterID(), LedgerID: n.LedgerID(),
		Now: o.Now, Logger: o.Logger, Registerer: o.Registerer, Manual: o.Manual, Heartbeat: o.Heartbeat,
		AnswerTimeout:  time.Duration(2*o.ElectionTicks) * o.Heartbeat,
		LeaderPatience: time.Duration(noLeaderTimeouts*2*o.ElectionTicks) * o.Heartbeat,
		Ledger:         n.Ledger,
		TimeOfDay:      n.clock.timeOfDay,
		Overdue:        n.clock.overdue,
		Rebuilding:     n.rebuilding.Load,
		Status:         n.status.Load,
		AppliedIndex:   n.applied.index.Load,
		AppliedTerm:    n.applied.term.Load,
		FreeBytes:      n.space.spareBytes,
		MissingBytes:   func() uint64 { return uint64(n.space.missing.Load()) },
		HasQuota:       n.space.meter.IsLimited,
		ReleaseSpace:   func() bool { return n.log.RemoveSpares() > 0 },
		RestoredFrom:   n.identity.IsRestoredFrom,
		MayTakeOver: func(l *archive.Latest) bool {
			return n.identity.CanTakeOver(l) || n.failover.IsVoidCluster(l.Owner.Cluster)
		},
		FailedOver:     n.identity.Record.Failover != nil,
		AwaitedMembers: func() []uint64 { return n.failover.AwaitedMembers() },
		Checkpoint:     n.ArchiveCheckpoint,
		SignedTime:     func(size uint64) (string, error) { return n.signer.TimeForArchive(size) },
		WakeRaftLoop:   n.inbox.wake,
		Send:           n.net.SendRequest,
		Incarnation:    func() uint64 { return n.raft.incarnation },
		OtherMembers:   func() []uint64 { return otherMembers(n.status.Load(), o.NodeID) },
		Repair:         func(segment, problem string) { n.copier.Repair(segment, problem) },
		Repairing:      func(segment string) bool { return n.copier.Repairing(segment) },
		SegmentDamaged: n.repairer.reportCorruption,
		Go:             n.lifecycle.goroutines.Go,
		Done:           n.lifecycle.ended,
		Failed:         n.Err,
		Fail:           n.fail,
	}
	n.tierHost.AreUploadsUrgent = func() bool { return n.memberDisks.areUploadsUrgent.Load() }
	n.tierHost.StalledMembers = func() []uint64 { return n.memberDisks.listStalled() }
	n.tierHost.IsLogBlocked = func() bool { return n.disk.awaitedBytes() > 0 || n.health.isOutOfMemory.Load() }
	scrub := tier.ScrubOptions{BytesPerSecond: o.ScrubBytesPerSecond, Interval: o.ScrubInterval,
		ObjectsInterval: o.ScrubObjectsInterval}
	if o.Tier != nil {
		n.tier = tier.New(n.tierHost, *o.Tier, n.rand.Uint64(), n.rand.Uint64())
		scrub.Store = o.Tier.Store
	}
	scrub.Seed = newRand(o).Uint64()
	n.scrubber = tier.NewScrubber(n.tierHost, n.tier, scrub)
}

// openFailover creates this member's failover agent.
func (n *Node) openFailover() {
	o, rng := &n.opts, identity.SystemRand()
	if o.Seed != 0 {
		rng = rand.New(rand.NewPCG(o.NodeID, ^o.Seed))
	}
	if n.identity.Record.Failover != nil {
		o.Signing.LastCheckpoint = "" // the former cluster may still sign under its origin
	}
	n.pulses = n.newPulseTracker(rng)
	n.failover = failover.New(failover.Host{
		Identity: *n.identity.Record, HTTPAddr: o.HTTPAddr, Now: o.Now, TimeOfDay: n.clock.timeOfDay, Logger: o.Logger, Registerer: o.Registerer,
		NewCluster: func() raft.ClusterID { return identity.NewClusterID(rng) },
		Ledger:     n.ledger, Status: n.status.Load, Signing: n.SigningStatus, AppliedTerm: n.applied.term.Load,
		Ready: func() bool { return n.health.isReady() }, Access: n.Access,
		LogTerm: n.raft.durableTerm, Amend: n.identity.Update, Fail: n.fail,
		Pulses: n.pulses, HasReadNotices: func() bool { return n.notices.HasRead() }, HasSharedArchive: n.owners.archive != nil,
		Call: func(to uint64, addr string, payload []byte, done func([]byte)) {
			n.net.call(to, addr, payload, done, n.inbox.wake)
		},
	}, o.Failover)
	n.notices = n.newNoticeBoard()
}

// openCopier creates the daemon that copies state and segments between members. The ledger must be
// open.
func (n *Node) openCopier() {
	localBytes, keep := n.tier.LocalPolicy()
	n.copier = catchup.New(catchup.Options{
		Ledger:         n.ledger,
		Now:            n.opts.Now,
		Logger:         n.opts.Logger,
		Registerer:     n.opts.Registerer,
		Send:           n.net.SendBulk,
		Peers:          func() []uint64 { return otherMembers(n.status.Load(), n.opts.NodeID) },
		Region:         func(id uint64) (string, bool) { return n.status.Load().Locate(id) },
		MinIndex:       func() uint64 { return n.installer.minUsefulIndex() },
		Stuck:          func() bool { return n.installer.isStuck() },
		Staged:         n.inbox.wake,
		Irreparable:    n.fail,
		Repaired:       n.scrubber.FileRepaired,
		ObjectLost:     n.scrubber.ObjectLost,
		LocalBytes:     localBytes,
		Keep:           keep,
		Private:        n.opts.Tier != nil && (n.opts.Tier.Private || n.opts.Tier.Backup),
		BytesPerSecond: n.opts.SnapshotBytesPerSecond,
		FirstRequest:   n.rand.Uint64(),
	})
	n.repairer.setCopier(n.copier)
}

// openSigner creates the daemon that signs checkpoints.
func (n *Node) openSigner() {
	o := &n.opts
	var lastFailover signer.Failover
	if f := n.identity.Record.Failover; f != nil && f.Cluster == n.ClusterID() {
		lastFailover = signer.Failover{Former: f.Former, Size: f.Size, Root: f.Root}
	}
	n.signer = signer.New(&signer.Host{
		NodeID: o.NodeID, ClusterID: n.ClusterID(), LedgerID: n.LedgerID(), Failover: lastFailover,
		Now: o.Now, Logger: o.Logger, Registerer: o.Registerer, Manual: o.Manual, Heartbeat: o.Heartbeat,
		TimeOfDay:   n.clock.timeOfDay,
		Random:      signingKeyRandom(o),
		Ledger:      n.Ledger,
		Status:      n.status.Load,
		IsReady:     func() bool { return n.health.isReady() },
		AppliedTerm: n.applied.term.Load,
		Published: func(ctx context.Context) (tlog.Checkpoint, error) {
			return readPublishedCheckpoint(ctx, o, n.LedgerID())
		},
		RecoveredEnd: func(former string) (uint64, merkle.Hash, bool) {
			return n.applier.recovered.find(former)
		},
		Reading:     n.clock.reading,
		Incarnation: func() uint64 { return n.raft.incarnation },
		Confirm: func(deadline time.Time) func() (error, bool) {
			return n.reads.beginPolled(deadline, n.signer.Wake)
		},
		Propose:    func(data []byte) error { return n.signatures.submit(data) },
		Send:       n.net.SendRequest,
		SendSecret: n.net.sendSecret,
		Go:         n.lifecycle.goroutines.Go,
		Done:       n.lifecycle.ended,
		Fail:       n.fail,
	}, o.Signing)
}
