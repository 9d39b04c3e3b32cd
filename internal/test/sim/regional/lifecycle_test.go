package regional

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/lifecycle"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
)

// errWaits indicates that a machine may not create a cluster.
var errWaits = errors.New("the node waits")

func (p *process) start() { p.w.must(p.tryStart()) }

// tryStart starts the machine's process. It returns the error with which scribe-node would exit or
// wait.
func (p *process) tryStart() (err error) {
	c := p.config()
	o := wiring.NodeOptions(p.disk, *c)
	o.RaftAddr, o.HTTPAddr = p.raftAddr, p.httpAddr
	o.Manual, o.Seed, o.Now = true, p.w.rand.Uint64()|1, p.w.clock
	p.isPowerless = new(atomic.Bool)
	if p.w.supervisor != nil {
		p.w.supervisor.connect(p, c, &o)
	}
	if p.life, err = lifecycle.Begin(lifecycle.Options{Host: p, FS: p.disk, Config: c, WAL: o.WAL, Now: p.w.clock}); err != nil {
		return err
	}
	return p.life.Start(o)
}

// config returns the machine's settings. They are the defaults, except for the machine's identity and
// what the run has chosen.
func (p *process) config() *config.Config {
	c := new(config.Default())
	c.Node.ID, c.Node.DataDir, c.Node.Region = p.id, dataDir, p.region
	c.Raft.Heartbeat, c.Regions.FenceAfter = p.w.heartbeat, p.w.lease
	c.Storage.WALFileBytes, c.Storage.SealBytes = 256<<10, 32<<10
	c.Storage.BlockBytes, c.Storage.BlockCacheBytes = 4<<10, 256<<10
	if p.w.supervisor != nil {
		p.w.supervisor.configure(p, c)
	}
	c.Tier.Backend = "none"
	if p.bucket != nil {
		c.Tier.Backend, c.Tier.S3.Bucket = "s3", p.bucket.name
	}
	if p.restore {
		c.Archive.RestoreFrom, c.Archive.ContinueInArchive = c.Tier.Place(), !p.bucket.readOnly
	}
	if p.join != nil {
		c.Cluster.Join = "a member"
	}
	return c
}

// reopenIfStopped reopens the node after a failover or a failback. Any other stop is a violation.
func (p *process) reopenIfStopped() {
	cause := p.Err()
	if isClosed(p.rejoin.Begun()) {
		cause = lifecycle.ErrFailback
	}
	if cause == nil {
		return
	}
	if p.isStaging { // production may have swept the objects that it reads
		p.w.logf("%v fails: %v", p, cause)
		crash(p)
		return
	}
	if next, err := p.life.Close(cause); err != nil || next.Reason == lifecycle.Rebuild {
		p.w.must(fmt.Errorf("%v fails: %w", p, errors.Join(cause, err)))
	}
	p.w.must(p.life.Reopen())
}

// AccessArchive implements lifecycle.Host.
func (p *process) AccessArchive(step func(context.Context) error) error {
	return step(context.Background())
}

// Enter implements lifecycle.Host. Every production machine is one of this machine's seeds.
func (p *process) Enter(how lifecycle.Entry, o *node.Options) error {
	var evidence bootstrap.Evidence
	switch how {
	case lifecycle.Resume:
		return nil
	case lifecycle.Join:
		o.Join = p.join
		return nil
	case lifecycle.Bootstrap:
		evidence.Store, evidence.Restores = node.InspectStore(context.Background(), o.Tier), p.restore
	}
	for _, seed := range p.w.running(func(seed *process) bool { return !p.w.isCut(p, seed) }) {
		evidence.Member = bootstrap.Member{NodeID: seed.id, RaftAddr: seed.raftAddr, Cluster: seed.ClusterID()}
	}
	if v := bootstrap.Evaluate(evidence); v.Action != bootstrap.Proceed {
		return fmt.Errorf("%w: %s", errWaits, v.Reason)
	}
	return nil
}

// OpenNode implements lifecycle.Host.
func (p *process) OpenNode(o *node.Options, first bool) (*node.Node, error) {
	keyFiles := signer.NewKeyFiles(signer.KeyFileOptions{FS: p.disk, Dir: dataDir})
	keys, err := keyFiles.Load()
	p.w.must(err)
	p.port = newPort(p)
	if o.Network = p.port; !first {
		o.Seed = p.w.rand.Uint64() | 1
	}
	o.Signing = signer.Options{Keys: keys, Store: keyFiles.Add}
	if p.Node, err = node.Open(*o); err != nil {
		return nil, err
	}
	p.woken, p.wasReady, p.instance, p.rejoin = true, false, p.Instance(), lifecycle.NewRejoinService(p.Node, *o)
	return p.Node, nil
}

// CloseNode implements lifecycle.Host.
func (p *process) CloseNode(lifecycle.Stop) { p.closeNode() }
