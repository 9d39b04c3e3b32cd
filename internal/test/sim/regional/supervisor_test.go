package regional

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// settings is a machine's configuration, and the state that scribe-node keeps beside the node.
type settings struct {
	bucket      *bucket // its object store; may be nil
	clusterName string
	contact     *process // the member through which it joined
	removedFrom []string // the clusters that may have removed it
	restore     bool     // archive.restore_from names its store
	isCopy      bool     // its disk is a copy of another machine's
	retired     bool     // the operator has switched it off permanently

	rejoin   *recovery.RejoinService
	server   *server
	instance uint64 // of its last incarnation
	wasReady bool
}

// A supervisor starts, steps and reopens nodes as scribe-node does, with an object store and sizes
// so small that segments are sealed, uploaded, evicted, compacted and swept constantly.
type supervisor struct {
	w             *world
	maxLocalBytes int64
	deleteAfter   time.Duration
	counts        counts
	// handover orders the world's memory accesses before a caller's, which the passage of a bubble's
	// time does not do. synctest.Wait orders them in the other direction.
	handover atomic.Int64
}

const (
	tierInterval = time.Second
	logFileBytes = 32 << 10
)

// start opens the machine's node. It returns the error with which scribe-node would exit or wait.
func (s *supervisor) start(p *process) error {
	o := p.options()
	if p.bucket != nil {
		store := &uplink{Store: p.bucket.mem, b: p.bucket, p: p}
		ranges := objstore.NewRanges(store, objstore.RangesOptions{Inline: true, HedgeShare: -1, AheadBytes: -1, Now: s.w.clock,
			Sleep: skipSleep, Random: rand.New(rand.NewPCG(o.Seed, 0)).Float64})
		o.Tier = &tier.Options{Store: store, Ranges: ranges, Backup: p.bucket.readOnly, MaxLocalBytes: s.maxLocalBytes, Interval: tierInterval,
			DeleteAfter: s.deleteAfter, FetchReads: -1}
	}
	o.Ledger = ledger.Options{SealBytes: 2 << 10, SealAge: 2 * time.Second, BlockBytes: 4 << 10, BlockCacheBytes: -1, CompactFanIn: 3}
	o.WAL.FileBytes, o.ElectionTicks, o.ScrubBytesPerSecond, o.BackfillEntries = logFileBytes, 4, -1, 4
	o.Location = node.LocationOptions{ClusterName: p.clusterName, Host: fmt.Sprint(p.machine), InstanceAt: func(addr string) uint64 {
		if other := s.w.machineAt(addr); other != nil && other.Node != nil && !s.w.isCut(p, other) {
			return other.Instance()
		}
		return 0
	}}
	if _, err := recovery.FinishRejoin(p.disk, dataDir, o.WAL); err != nil {
		return err
	}
	cluster, err := identity.ClusterOf(p.disk, dataDir)
	if err == nil && cluster == "" && p.join == nil {
		o, err = s.prepareBootstrap(p, o)
	}
	if err == nil {
		p.Node, err = node.Open(o)
	}
	if err != nil {
		return err
	}
	p.woken, p.wasReady, p.instance = true, false, p.Instance()
	p.rejoin = recovery.NewRejoinService(recovery.RejoinOptions{FS: p.disk, Dir: dataDir, Ledger: p.Ledger(), Status: p.Status, LogEnd: p.LogEnd,
		RaftAddr: p.raftAddr, HTTPAddr: p.httpAddr, Region: p.region})
	return nil
}

// errWaits indicates that a machine with an empty disk may not create a cluster.
var errWaits = errors.New("the node waits")

// prepareBootstrap decides whether a machine with an empty disk creates a cluster, and restores if
// its settings say so. Every other machine is one of its seeds.
func (s *supervisor) prepareBootstrap(p *process, o node.Options) (node.Options, error) {
	evidence := bootstrap.Evidence{Store: node.InspectStore(context.Background(), o.Tier), Restores: p.restore}
	for _, seed := range s.w.running(func(seed *process) bool { return !s.w.isCut(p, seed) }) {
		evidence.Member = bootstrap.Member{NodeID: seed.id, RaftAddr: seed.raftAddr, Cluster: seed.ClusterID()}
	}
	if v := bootstrap.Evaluate(evidence); v.Action != bootstrap.Proceed {
		return o, fmt.Errorf("%w: %s", errWaits, v.Reason)
	}
	if !p.restore {
		return o, nil
	}
	return node.TakeArchive(context.Background(), o)
}

func skipSleep(ctx context.Context, _ time.Duration) error { return ctx.Err() }

// runSteps runs the node's steps until it is idle, and reopens it where scribe-node would. The
// background steps run only at a tick, which makes a seed several times faster.
func (s *supervisor) runSteps(p *process) {
	steps := []func() (bool, error){p.Turn, p.PersistStep, p.ApplyStep, p.FetchStep, p.ServeStep,
		p.CleanLogStep, p.FlushStep, p.CompactStep, p.TierStep, p.SignStep}
	if s.w.now%(2*s.w.step) == 0 { // slowly, so that incidents interrupt a backfill
		worked, _ := p.BackfillStep()
		p.woken = p.woken || worked
	}
	switch since := s.w.now - p.phase; {
	case since%s.w.heartbeat != 0:
		steps = steps[:5]
	case since%(3*s.w.heartbeat) != 0:
		steps = steps[:9]
	}
	for p.woken && p.Err() == nil {
		p.woken = false
		for _, step := range steps {
			worked, _ := step() // checked through Err below
			if p.woken = p.woken || worked; !p.wasReady && isClosed(p.Ready()) {
				p.wasReady = true
				synctest.Wait() // requests that have waited for the node enter its queues
			}
		}
	}
	switch err := p.Err(); {
	case errors.Is(err, failover.ErrReopen), isClosed(p.rejoin.Begun()):
		s.w.must(p.Close())
		p.Node = nil
		p.start()
	case err != nil:
		s.w.must(fmt.Errorf("%v fails: %w", p, err))
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// runClients advances the clock of the synctest bubble by one step. The goroutines of HTTP clients
// and handlers run only during this call.
func (s *supervisor) runClients() {
	for _, d := range []time.Duration{slotLength, s.w.step - slotLength} {
		s.handover.Add(1)
		time.Sleep(d)
		synctest.Wait()
	}
}
