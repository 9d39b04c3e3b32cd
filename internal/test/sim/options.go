package sim

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A node's options are made as scribe-node makes them, from the default configuration and the
// settings that the seed has chosen. A new default therefore applies to every seed.

// config returns the machine's configuration.
func (r *replica) config() *config.Config {
	p, c := &r.w.plan, config.Default()
	c.Node.ID, c.Node.DataDir, c.Node.Region = r.id, dataDir, p.regionOf(r.id)
	c.Raft.ElectionMin = time.Duration(p.Election) * c.Raft.Heartbeat
	c.Raft.ElectionMax = 2 * c.Raft.ElectionMin
	c.Storage.WALFileBytes, c.Storage.BlockBytes = p.LogBytes, 4<<10
	c.Storage.SealBytes, c.Storage.SealAge = p.SealBytes, 20*time.Second
	c.Storage.KeepLogBytes, c.Storage.KeepLogAge = p.KeepLog, 20*time.Second
	c.Storage.CompactFanIn = p.FanIn
	c.Storage.DiskReserveBytes = p.Reserve
	// A block cache evicts at random, which would make a run irreproducible. A node therefore has
	// the default cache, which no run fills, or none.
	if r.id%3 == 0 {
		c.Storage.BlockCacheBytes = 0
	}
	if p.Disks.RecentAge > 0 {
		c.Idempotency.Retention = p.Disks.RecentAge
	}
	if r.join != nil {
		c.Cluster.Join = "a member"
	}
	c.Tier.Backend = "none"
	if r.w.bucket != nil {
		r.configureTier(&c.Tier)
	}
	return &c
}

func (r *replica) configureTier(c *config.Tier) {
	p := &r.w.plan.Store
	c.Backend, c.S3.Bucket, c.S3.ObjectLock = "s3", "sim", p.Retention > 0
	c.Policy.MinAge, c.Policy.Interval, c.Policy.DeleteAfter = p.MinAge, p.Interval, p.DeleteAfter
	c.Policy.MaxLocalBytes, c.Policy.FetchReads = p.MaxLocalBytes, p.FetchReads
	if r.w.bucket.neverEvicts(r) {
		c.Policy.MaxLocalBytes, c.Policy.Watermark = 0, false
	}
	if p.ScrubFiles > 0 {
		c.ScrubInterval = p.ScrubFiles
	}
}

// options returns the options of the machine's next process.
func (r *replica) options() node.Options {
	w, c := r.w, *r.config()
	o := wiring.NodeOptions(r.disk.fs(), c)

	// The simulator provides everything around the node.
	o.Manual, o.Network, o.Now, o.Wall = true, &r.port, r.clock, r.wallTime
	o.RaftAddr, o.HTTPAddr = address(r.id, "raft"), address(r.id, "http")
	o.Location = datadir.LocationOptions{Host: fmt.Sprint("host-", r.index)}
	o.Version = "simulated" // Members send it, so the version of a build would change the run.
	o.AwaitDescriptor, o.Logger = r.disk.awaitDescriptor, r.logger()
	if r.isInitial {
		o.Initial = w.initialMembers()
	}

	// These have no setting.
	o.WAL.SpareFiles = 1
	if w.plan.Paged && r.id%2 == 0 {
		o.Ledger.TotalResidentBytes = -1
	}
	thresholds := r.thresholds()
	testkit.SetThresholds(&o, thresholds)
	testkit.SetThresholds(&o.Ledger, thresholds)

	if b := w.bucket; b != nil {
		up := &uplink{b: b, r: r, incarnation: r.incarnation}
		draw := rand.New(rand.NewPCG(b.rand.Uint64(), r.id))
		o.Tier = wiring.TierOptions(c, up, b.newRanges(up, r.clock, draw))
		testkit.SetThresholds(o.Tier, thresholds)
		o.Ledger.ColdTimeout = 24 * time.Hour // real time
		o.ScrubObjectsInterval = w.plan.Store.ScrubObjects
	}
	return o
}

// drawThresholds decides, from its own random source, which structures of a large ledger the run's
// small one has.
func drawThresholds(r *rand.Rand, p *Plan) {
	p.FilterEntries = pick(r, 0, 0, 0, 4, 64)
	p.WholeSegmentBytes = pick(r, 0, 4<<10, 4<<10, 4<<10)
	p.Paged = r.IntN(3) == 0
}

// thresholds returns the sizes and margins that the seed has lowered for this machine.
func (r *replica) thresholds() *threshold.Set {
	p, lowered := &r.w.plan, make(map[string]int)
	// Every third machine looks keys up without filters, and the results of all machines must fit
	// one linearizable history.
	if p.FilterEntries > 0 && r.id%3 != 2 {
		lowered["ledger.minFilterEntries"] = p.FilterEntries
		lowered["ledger.minIndexedSegments"] = 1
	}
	if p.WholeSegmentBytes > 0 {
		lowered["ledger.maxWholeSegmentBytes"] = p.WholeSegmentBytes
	}
	if p.Disks.AreSmall() {
		lowered["node.minFreeBytes"] = marginBytes
		lowered["node.maxInflightBytes"] = marginBytes / 2
		lowered["node.minRefreshBytes"] = marginBytes / 16
		lowered["ledger.compactionMarginBytes"] = marginBytes
		lowered["ledger.minThinEntries"] = p.Disks.ThinEntries
		lowered["tier.spareBytes"] = 4 * marginBytes
	}
	return threshold.Lower(lowered)
}
