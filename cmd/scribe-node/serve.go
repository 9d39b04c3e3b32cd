package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/discovery"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/readonly"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/witness"
)

// process is the life of one scribe-node.
type process struct {
	config   config.Config
	logs     *logging
	stderr   io.Writer
	registry *prometheus.Registry
	signals  <-chan os.Signal
	addrs    *addresses
	slot     *slot
	access   protection
	server   httpapi.Port
	served   chan error        // what Serve returned
	node     *openNode         // nil while there is none
	reader   *readonly.Archive // in place of a member, of a process that reads an archive
	finder   *discovery.Finder // nil without discovery
	tier     *coldTier         // nil for none

	policy    *witness.Policy // of the witnesses; nil for none
	witnesses *cosigning      // nil for none

	notifier *systemdNotifier // nil unless systemd has started the process
}

// errStop ends the process by a signal.
var errStop = errors.New("stopped by a signal")

// serve runs a node until a signal ends it or it fails.
func serve(c config.Config, stderr io.Writer) error {
	policy, err := witnessPolicy(c)
	if err != nil {
		return err
	}
	logs, err := newLogging(c, stderr)
	if err != nil {
		return err
	}
	defer logs.Close()
	p := &process{config: c, logs: logs, stderr: stderr, registry: prometheus.NewRegistry(), slot: newSlot(c.Node.ID),
		served: make(chan error, 1), policy: policy}
	if ofProtected(c.Node.DataDir) {
		p.slot.awaitKeys()
	}
	p.registry.MustRegister(buildMetric(), collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	p.sayMemory()
	defer tuneCollector(c, os.Getenv)()
	// From here on no signal ends the process by itself; one that comes before the node is open waits in the channel.
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	defer signal.Stop(signals)
	p.signals = signals

	if p.addrs, err = listen(c); err != nil {
		return err
	}
	defer p.addrs.close()
	if err = p.protect(p.addrs.http, p.addrs.raft); err != nil {
		return err
	}
	defer p.access.stop()
	if host := p.addrs.raft.Addr().String(); raftByDefault(c) && host != c.Network.RaftAddr {
		logs.Warn("the raft port is taken, so another one is used; set network.raft_addr where others are to join",
			"taken", c.Network.RaftAddr, "used", host)
	}
	if err = p.finishFailback(); err != nil {
		return err
	}
	if err = p.recallID(); err != nil {
		return err
	}
	join, err := p.prepareJoin()
	if err != nil {
		return err
	}
	if err = p.openStore(); err != nil {
		return err
	}
	p.serveHTTP(p.addrs.http)
	if err = p.run(join); errors.Is(err, errStop) {
		err = nil
	}
	if err != nil {
		p.slot.empty(failedWith(err)) // what failed answers nothing more, if it should be asked
	}
	return errors.Join(err, p.shutdown(err == nil && p.node != nil))
}

// prepareJoin returns what asks for membership, or nil when none is to be asked for: a directory that has an identity is
// somebody already, and must be of the cluster that is to be joined, as far as that can be told.
func (p *process) prepareJoin() (*joiner, error) {
	if p.config.Cluster.Join == "" {
		return nil, nil
	}
	cluster, err := identity.ClusterOf(vfs.NewOS(), p.config.Node.DataDir)
	if err != nil {
		return nil, err
	}
	if cluster != "" {
		err := checkJoined(p.config, cluster, p.addrs.tellHTTP)
		if err != nil && p.config.Node.Region != "" {
			p.logs.Warn("cluster.join is not used; after a fail-over it may name a node of the other side", "problem", err)
			return nil, nil
		}
		return nil, err
	}
	if p.config.Seeks() {
		return nil, nil
	}
	return newJoiner(p.config, p.addrs, p.logs.Logger)
}

// run joins, opens and watches the node, and opens it anew when it has to be rebuilt. It returns errStop for a signal.
func (p *process) run(join *joiner) error {
	opts := nodeOptions(p.config, p.addrs, p.logs.Logger, p.registry)
	if want, used := p.config.Storage.BlockBytes, int64(opts.Ledger.BlockBytes); want > used {
		p.logs.Warn("storage.block_bytes is more than a block can have, so the most is used", "configured", config.FormatSize(want),
			"used", config.FormatSize(used))
	}
	opts.Tier = p.tier.options(p.config)
	if err := p.prepareSigning(&opts); err != nil {
		return err
	}
	if err := p.openCosigning(&opts); err != nil {
		return err
	}
	if err := p.prepareRestore(&opts); err != nil {
		return err
	}
	if err := p.findCluster(&opts, join); err != nil {
		return err
	}
	p.setID(opts.NodeID)
	wait := rebuildMinWait / 2
	for first, failedOver := true, false; ; first = false {
		var err error
		if !first {
			opts.Signing.Keys = p.rereadKeys(opts.Signing.Keys)
		}
		if first && opts.Join != nil && p.tier != nil {
			p.tier.setClaim(tier.ClaimJoined)
		}
		if p.node, err = p.openNode(opts, first); err != nil {
			return err
		}
		p.witnesses.attend(p.node.Ledger())
		if first && opts.Restore != nil && p.config.Archive.RestoreFetch {
			if err := p.during(p.fetchAll); err != nil {
				return err
			}
		}
		p.announce(&opts)
		if first {
			p.warnOfWeakSync()
			if err := p.rememberStore(); err != nil {
				p.logs.Warn("a start that names no object store will not find this one", "error", err)
			}
			p.slot.fill(p.opened())
			p.logs.record(p.config) // with what the start has added
			p.logs.Info("serving", "url", p.url(p.addrs.http.Addr().String()), "node_id", p.config.Node.ID,
				"data_dir", p.config.Node.DataDir, "raft_addr", p.addrs.tellRaft, "version", version())
		}
		opened := time.Now()
		err = p.watch(first, failedOver)
		if failedOver = errors.Is(err, failover.ErrReopen); failedOver {
			p.closeNode(&absent{why: err.Error(), code: condition.FailoverSwitch})
			continue
		}
		if failedOver = errors.Is(err, errFailback); failedOver {
			if err := p.failBack(&opts); err != nil {
				return err
			}
			continue
		}
		if !p.node.WantsRebuild() {
			return err
		}
		if wait = min(2*wait, rebuildMaxWait); time.Since(opened) > rebuildMaxWait {
			wait = rebuildMinWait
		}
		if err := p.takeOut(err, wait); err != nil {
			return err
		}
	}
}

// opened is the node as the HTTP API serves it.
func (p *process) opened() opened {
	return opened{p.node.Ledger(), p.node.Node, p.access.firstKey != nil, p.witnesses, p.finder, p.node.rejoin}
}

// The waits before a node that failed is opened again; a first failure is followed by the least.
const (
	rebuildMinWait = 250 * time.Millisecond
	rebuildMaxWait = 30 * time.Second
)

// failoverWait is how long a survivor waits for its new leader before it answers as a restarted node does: an operator must reach it.
const failoverWait = 5 * time.Second

// watch returns when the node's work ends: errStop for a signal, or why it failed. It tells when the node is ready; one
// that is not the first of the process serves from then on.
func (p *process) watch(first, failedOver bool) error {
	var leaderless <-chan time.Time
	if failedOver {
		p.slot.empty(&absent{why: failover.ErrReopen.Error(), code: condition.FailoverSwitch,
			rebuilt: p.node.Node})
		leaderless = time.After(failoverWait)
	} else if !first {
		p.slot.empty(&absent{why: "this node is being rebuilt from the other members",
			code: condition.Corrupt, failed: true, rebuilt: p.node.Node})
	}
	ready := p.node.Ready()
	var keyed <-chan struct{}
	for {
		select {
		case <-ready:
			ready = nil
			if first {
				if p.access.firstKey != nil {
					p.access.watches.Go(func() { p.makeFirstKey(p.access.ctx, *p.access.firstKey) })
				}
				p.sayOpen()
				keyed = p.awaitLedgerKey()
				continue
			}
			p.slot.fill(p.opened())
			if failedOver {
				p.logs.Info("failed over: serving again")
			} else {
				p.logs.Info("rebuilt: serving again")
			}
		case <-leaderless:
			p.slot.fill(p.opened())
		case <-keyed:
			keyed = nil
			p.banner()
		case s := <-p.signals:
			if err := p.signalled(s); err != nil {
				return err
			}
		case <-p.node.rejoin.Begun():
			return errFailback
		case <-p.node.Failed():
			return p.node.Err()
		case err := <-p.served:
			return fmt.Errorf("the HTTP server stopped: %w", err)
		}
	}
}

// takeOut closes a node that has failed and is to be opened again, after a wait.
func (p *process) takeOut(why error, wait time.Duration) error {
	p.logs.Error("this node is taken out and rebuilt from the other members", "reason", why)
	p.closeNode(&absent{why: why.Error(), code: condition.Corrupt, failed: true})
	return p.during(func(ctx context.Context) error { return pause(ctx, wait) })
}

// closeNode closes a node that has ended, and has another answer in its place.
func (p *process) closeNode(instead *absent) {
	p.slot.empty(instead)
	m := p.node
	p.node = nil
	if err := m.close(); err != nil {
		p.logs.Warn("closing what failed", "error", err)
	}
}

// during does work that may take long, while signals are heard. A signal that ends the process ends the work first.
func (p *process) during(work func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	done := make(chan error, 1)
	go func() { done <- work(ctx) }()
	for {
		select {
		case err := <-done:
			return err
		case s := <-p.signals:
			if err := p.signalled(s); err != nil {
				cancel(err)
				return errors.Join(err, <-done)
			}
		case err := <-p.served:
			cancel(err)
			<-done
			return fmt.Errorf("the HTTP server stopped: %w", err)
		}
	}
}

// signalled handles a signal: a reload, or errStop.
func (p *process) signalled(s os.Signal) error {
	if s == syscall.SIGHUP {
		p.reloadSettings()
		if p.access.server != nil {
			p.access.server.Reload()
		}
		if p.access.members != nil {
			p.access.members.Reload()
		}
		p.access.audit.reopen()
		if p.node != nil {
			p.node.UseKeys(p.rereadKeys)
		}
		return nil
	}
	p.logs.Info("stopping", "signal", s.String())
	return errStop
}

// leastStop is how long after the first signal another one does not cut requests off.
const leastStop = time.Second

// shutdown drains a process that serves, hands the leadership over, ends the requests, then the node. A further signal ends the waits.
func (p *process) shutdown(serves bool) error {
	p.notifier.Stop()
	began := time.Now()
	if p.node != nil {
		p.node.Drain()
	}
	if serves {
		p.drain()
	}
	ctx, cancel := context.WithTimeout(context.Background(), p.config.HTTP.ShutdownTimeout)
	defer cancel()
	go func() {
		if p.awaitSignal(ctx, began.Add(leastStop)) {
			p.logs.Warn("stopping at once")
			cancel()
		}
	}()
	if p.node != nil {
		p.node.Retire(ctx)
	}
	if err := p.server.Shutdown(ctx); err != nil {
		p.logs.Warn("requests in flight were cut off", "error", err)
		p.server.Close()
	}
	if p.node != nil {
		if err := p.node.close(); err != nil {
			return fmt.Errorf("close the data directory: %w", err)
		}
	}
	if p.finder != nil {
		p.finder.Close()
	}
	p.witnesses.close()
	if p.reader != nil {
		if err := p.reader.Close(); err != nil {
			p.logs.Warn("closing the archive", "error", err)
		}
	}
	if err := p.tier.close(); err != nil {
		p.logs.Warn("closing the cold tier", "error", err)
	}
	p.logs.Info("stopped")
	return nil
}
