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
	"github.com/scribe-ledger/scribe/internal/base/logflow"
	"github.com/scribe-ledger/scribe/internal/cluster/discovery"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/storage/readonly"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/witness"
)

// process holds the state of a running scribe-node.
type process struct {
	config   config.Config
	logs     *logging
	stderr   io.Writer
	registry *prometheus.Registry
	signals  <-chan os.Signal
	addrs    *addresses
	slot     *backendSlot
	access   protection
	api      *httpapi.API
	server   httpapi.Port
	served   chan error        // receives the result of Serve
	node     *openNode         // nil while no node is open
	reader   *readonly.Archive // set instead of node when serving an archive
	finder   *discovery.Finder // nil without discovery
	tier     *coldTier         // nil without a cold tier
	keyStore *wiring.KeyStore  // nil without erasure.master_key_file

	required  *keyRequirement // nil without access.admin_key_file
	keysAdded bool            // addConfiguredKeys has been called

	policy    *witness.Policy // nil without witnesses
	witnesses *cosigning      // nil without witnesses

	notifier *systemdNotifier // nil unless started by systemd
}

// errStop indicates that a signal stopped the process.
var errStop = errors.New("stopped by a signal")

// serveNode runs a node until a signal stops it or it fails.
func serveNode(c config.Config, stderr *logflow.Queue) error {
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
	p.registry.MustRegister(buildMetric(), collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	p.reportMemory()
	defer tuneCollector(c, os.Getenv)()
	// From here on, signals do not terminate the process directly. One that arrives before the node
	// is open waits in the channel.
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	defer signal.Stop(signals)
	p.signals = signals

	if err = p.openKeyStore(); err != nil {
		return err
	}
	if p.addrs, err = listenAll(c); err != nil {
		return err
	}
	defer p.addrs.close()
	if err = p.setUpProtection(p.addrs.http, p.addrs.raft); err != nil {
		return err
	}
	defer p.access.stop()
	if err = p.requireKeys(); err != nil {
		return err
	}
	if host := p.addrs.raft.Addr().String(); isRaftPortUnneeded(c) && host != c.Network.RaftAddr {
		logs.Warn("raft port is in use, so another was chosen; set network.raft_addr if other nodes will join",
			"taken", c.Network.RaftAddr, "used", host)
	}
	if err = p.finishFailback(); err != nil {
		return err
	}
	if err = p.resolveNodeID(); err != nil {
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
		p.slot.setPlaceholder(failedPlaceholder(err)) // a failed node must not serve further requests
	}
	return errors.Join(err, p.shutdown(err == nil && p.node != nil))
}

// prepareJoin returns a joiner, or nil if no join is needed. An initialized directory is already a
// member, so prepareJoin only tries to confirm that it belongs to the cluster in cluster.join.
func (p *process) prepareJoin() (*joiner, error) {
	if p.config.Cluster.Join == "" {
		return nil, nil
	}
	cluster, err := identity.ClusterOf(vfs.NewOS(), p.config.Node.DataDir)
	if err != nil {
		return nil, err
	}
	if cluster != "" {
		err := checkJoined(p.config, cluster, p.addrs.advertiseHTTP)
		if err != nil && p.config.Node.Region != "" {
			p.logs.Warn("ignoring cluster.join; after a failover it may name a node of the other cluster", "problem", err)
			return nil, nil
		}
		return nil, err
	}
	if p.config.Seeks() {
		return nil, nil
	}
	return newJoiner(p.config, p.addrs, p.logs.Logger)
}

// run joins the cluster, then opens and supervises the node. It reopens the node after a failover,
// a failback or a failure that needs a rebuild. It returns errStop on a signal.
func (p *process) run(join *joiner) error {
	opts := nodeOptions(p.config, p.addrs, p.logs.Logger, p.registry)
	if want, used := p.config.Storage.BlockBytes, int64(opts.Ledger.BlockBytes); want > used {
		p.logs.Warn("storage.block_bytes exceeds the maximum block size; using the maximum", "configured", config.FormatSize(want),
			"used", config.FormatSize(used))
	}
	opts.Tier, opts.KeyStore = p.tier.options(p.config), p.keyStore.Options()
	if err := p.prepareSigning(&opts); err != nil {
		return err
	}
	if err := p.openCosigning(&opts); err != nil {
		return err
	}
	if err := p.prepareRestore(&opts); err != nil {
		return err
	}
	if opts.Restore != nil || !p.config.Seeks() {
		p.endRestoreProtection(opts.Restore)
	}
	if err := p.findCluster(&opts, join); err != nil {
		return err
	}
	if err := p.commitRestore(&opts); err != nil {
		return err
	}
	p.setID(opts.NodeID)
	opts.Location = p.locationOptions(&opts)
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
		p.witnesses.setLedger(p.node.Ledger())
		if first && opts.Restore != nil && p.config.Archive.RestoreFetch {
			if err := p.runInterruptible(p.fetchAll); err != nil {
				return err
			}
		}
		p.announceMembership(&opts)
		if first {
			p.warnOfWeakSync()
			if err := p.rememberStore(); err != nil {
				p.logs.Warn("cannot record the object store's location; later starts must configure it", "error", err)
			}
			p.slot.setBackend(p.newBackend())
			p.logs.recordSettings(p.config) // include the settings resolved during startup
			p.logs.Info("serving", "url", p.apiURL(p.addrs.http.Addr().String()), "node_id", p.config.Node.ID,
				"data_dir", p.config.Node.DataDir, "raft_addr", p.addrs.advertiseRaft, "version", version())
		}
		opened := time.Now()
		err = p.superviseNode(first, failedOver)
		if failedOver = errors.Is(err, failover.ErrReopen); failedOver {
			p.closeNode(&placeholder{reason: err.Error(), code: condition.FailoverSwitch})
			continue
		}
		if failedOver = errors.Is(err, errFailback); failedOver {
			if err := p.failBack(&opts); err != nil {
				return err
			}
			continue
		}
		if duplicate, ok := errors.AsType[*duplicateError](err); ok {
			p.closeNode(&placeholder{reason: err.Error(), code: condition.Rejected, failed: true})
			return node.RejectCopy(opts, duplicate.addr)
		}
		if !p.node.NeedsRebuild() {
			return err
		}
		if wait = min(2*wait, rebuildMaxWait); time.Since(opened) > rebuildMaxWait {
			wait = rebuildMinWait
		}
		if err := p.closeForRebuild(err, wait); err != nil {
			return err
		}
	}
}

// newBackend returns the HTTP backend for the open node.
func (p *process) newBackend() nodeBackend {
	return nodeBackend{wiring.NewBackend(p.node.Node), p.required, p.witnesses, p.finder, p.node.rejoin}
}

// Backoff before a failed node is reopened.
const (
	rebuildMinWait = 250 * time.Millisecond
	rebuildMaxWait = 30 * time.Second
)

// failoverWait is how long a survivor waits for a leader after a failover. After that it serves
// requests without a leader, so that an operator can reach it.
const failoverWait = 5 * time.Second

// superviseNode waits until the node stops, and returns the cause or errStop. When the node becomes
// ready for the first time, superviseNode prints the banner. When a reopened node becomes ready, it
// routes requests to that node.
func (p *process) superviseNode(first, failedOver bool) error {
	var leaderless <-chan time.Time
	if failedOver {
		p.slot.setPlaceholder(&placeholder{reason: failover.ErrReopen.Error(), code: condition.FailoverSwitch,
			next: p.node.Node})
		leaderless = time.After(failoverWait)
	} else if !first {
		p.slot.setPlaceholder(&placeholder{reason: "this node is being rebuilt from the other members",
			code: condition.Corrupt, failed: true, next: p.node.Node})
	}
	ready := p.node.Ready()
	var keyed <-chan struct{}
	for {
		select {
		case <-ready:
			ready = nil
			p.addConfiguredKeys()
			if first {
				p.logExposure()
				keyed = p.awaitLedgerKey()
				continue
			}
			p.slot.setBackend(p.newBackend())
			if failedOver {
				p.logs.Info("failed over: serving again")
			} else {
				p.logs.Info("rebuilt: serving again")
			}
		case <-leaderless:
			p.slot.setBackend(p.newBackend())
		case <-keyed:
			keyed = nil
			p.printBanner()
		case s := <-p.signals:
			if err := p.handleSignal(s); err != nil {
				return err
			}
		case <-p.node.rejoin.Begun():
			return errFailback
		case addr := <-p.node.duplicate:
			return &duplicateError{addr}
		case <-p.node.Failed():
			return p.node.Err()
		case err := <-p.served:
			return fmt.Errorf("the HTTP server stopped: %w", err)
		}
	}
}

// closeForRebuild closes a failed node and waits before it is reopened.
func (p *process) closeForRebuild(why error, wait time.Duration) error {
	p.logs.Error("closing node to rebuild it from the other members", "reason", why)
	p.closeNode(&placeholder{reason: why.Error(), code: condition.Corrupt, failed: true})
	return p.runInterruptible(func(ctx context.Context) error { return sleepContext(ctx, wait) })
}

// closeNode replaces the backend with a placeholder and closes the node.
func (p *process) closeNode(instead *placeholder) {
	p.slot.setPlaceholder(instead)
	m := p.node
	p.node = nil
	if err := m.close(); err != nil {
		p.logs.Warn("cannot close node cleanly", "error", err)
	}
}

// runInterruptible runs work while handling signals. A stop signal cancels work and waits for it to
// return.
func (p *process) runInterruptible(work func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	done := make(chan error, 1)
	go func() { done <- work(ctx) }()
	for {
		select {
		case err := <-done:
			return err
		case s := <-p.signals:
			if err := p.handleSignal(s); err != nil {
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

// handleSignal reloads on SIGHUP and returns errStop for other signals.
func (p *process) handleSignal(s os.Signal) error {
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

// minStopGrace is the time after the first signal during which a second signal does not abort
// requests.
const minStopGrace = time.Second

// shutdown drains the HTTP server if it is serving, transfers leadership, finishes requests and
// closes the node. A further signal cuts the waits short.
func (p *process) shutdown(serves bool) error {
	p.notifier.Stop()
	began := time.Now()
	if p.node != nil {
		p.node.Drain()
	}
	if serves {
		p.drainHTTP()
	}
	ctx, cancel := context.WithTimeout(context.Background(), p.config.HTTP.ShutdownTimeout)
	defer cancel()
	go func() {
		if p.awaitSignal(ctx, began.Add(minStopGrace)) {
			p.logs.Warn("stopping immediately")
			cancel()
		}
	}()
	if p.node != nil {
		p.node.Retire(ctx)
	}
	if err := p.server.Shutdown(ctx); err != nil {
		p.logs.Warn("aborted in-flight requests", "error", err)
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
			p.logs.Warn("cannot close archive", "error", err)
		}
	}
	if err := p.tier.close(); err != nil {
		p.logs.Warn("cannot close cold tier", "error", err)
	}
	p.logs.Info("stopped")
	return nil
}
