package regional

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/lifecycle"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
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
	isStaging   bool     // it belongs to the second environment
	origin      event    // how that environment was made
	retired     bool     // the operator has switched it off permanently

	isPowerless *atomic.Bool // set when the current process loses power
	life        *lifecycle.Process
	rejoin      *recovery.RejoinService
	server      *server
	instance    uint64 // of its last incarnation
	wasReady    bool
}

// A supervisor configures and steps nodes with an object store, and with sizes
// so small that segments are sealed, uploaded, evicted, compacted and swept constantly.
type supervisor struct {
	w             *world
	maxLocalBytes int64
	deleteAfter   time.Duration
	keys          *bucket // the key store; nil without subjects
	counts        counts
	// handover orders the world's memory accesses before a caller's, which the passage of a bubble's
	// time does not do. synctest.Wait orders them in the other direction.
	handover atomic.Int64
}

const (
	tierInterval = time.Second
	logFileBytes = 32 << 10
)

// configure shortens the times and lowers the sizes in a machine's settings.
func (s *supervisor) configure(p *process, c *config.Config) {
	c.Raft.ElectionMin, c.Raft.ElectionMax = 4*s.w.heartbeat, 8*s.w.heartbeat
	c.Storage.WALFileBytes, c.Storage.BlockCacheBytes = logFileBytes, 0
	c.Storage.SealBytes, c.Storage.SealAge, c.Storage.CompactFanIn = 2<<10, 2*time.Second, 3
	policy := &c.Tier.Policy
	policy.MinAge, policy.Interval = 0, tierInterval
	policy.MaxLocalBytes, policy.DeleteAfter = s.maxLocalBytes, s.deleteAfter
	if p.isStaging {
		c.Regions.FenceAfter = 0 // it may lack the other regions
	}
}

// connect adds the machine's stores and location to o, and the options that have no setting.
func (s *supervisor) connect(p *process, c *config.Config, o *node.Options) {
	if p.bucket != nil {
		store := newUplink(p.bucket, p)
		ranges := objstore.NewRanges(store, objstore.RangesOptions{Inline: true, HedgeShare: -1, AheadBytes: -1, Now: s.w.clock,
			Sleep: skipSleep, Random: rand.New(rand.NewPCG(o.Seed, 0)).Float64})
		o.Tier = wiring.TierOptions(*c, store, ranges)
	}
	o.KeyStore, o.BackfillEntries = s.keyStoreOf(p), 4
	o.Location = datadir.LocationOptions{ClusterName: p.clusterName, Host: p.host, InstanceAt: func(addr string) uint64 {
		if other := p.resolve(addr); other != nil && other.Node != nil && !s.w.isCut(p, other) {
			return other.Instance()
		}
		return 0
	}}
}

func skipSleep(ctx context.Context, _ time.Duration) error { return ctx.Err() }

// The background steps run only at a tick, and signing at every third, which makes a seed several
// times faster. Backfill has its own pace.
var (
	allSteps        = node.AllSteps().Without("backfill").StartingWith("turn", "persist", "apply", "fetch", "serve")
	tickSteps       = allSteps.Without("sign")
	foregroundSteps = allSteps[:5]
)

// runSteps runs the node's steps until it is idle.
func (s *supervisor) runSteps(p *process) {
	steps := allSteps
	if s.w.now%(2*s.w.step) == 0 { // slowly, so that incidents interrupt a backfill
		worked, _ := p.Driver().BackfillStep()
		p.woken = p.woken || worked
	}
	switch since := s.w.now - p.phase; {
	case since%s.w.heartbeat != 0:
		steps = foregroundSteps
	case since%(3*s.w.heartbeat) != 0:
		steps = tickSteps
	}
	for p.woken && p.Err() == nil {
		p.woken = false
		for _, step := range steps {
			worked, _ := step.Run(p.Driver()) // checked through Err below
			if p.woken = p.woken || worked; !p.wasReady && isClosed(p.Ready()) {
				p.wasReady = true
				synctest.Wait() // requests that have waited for the node enter its queues
			}
		}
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
