package main

import (
	"cmp"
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
	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/base/logflow"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/discovery"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/lifecycle"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/tracing"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/internal/storage/readonly"
	"github.com/scribe-ledger/scribe/tier/objstore"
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
	joiner   *joiner           // nil unless a new directory joins through cluster.join
	finder   *discovery.Finder // nil without discovery
	tier     *coldTier         // nil without a cold tier
	// restoreSource is the store of archive.restore_from, or nil if that is the cold tier.
	restoreSource objstore.Store
	keyStore      *wiring.KeyStore // nil without a master key
	keyFiles      *signer.KeyFiles // nil when serving an archive

	required  *keyRequirement // nil if the ledger may be unprotected
	keysAdded bool            // addConfiguredKeys has been called
	// reliesOnLedgerKeys indicates that the process must exit if the ledger has no access keys.
	reliesOnLedgerKeys bool

	policy    *witness.Policy // nil without witnesses
	witnesses *cosigning      // nil without witnesses

	notifier *systemdNotifier  // nil unless started by systemd
	tracer   *tracing.Exporter // nil unless tracing is on
}

// errStop indicates that a signal stopped the process.
var errStop = errors.New("stopped by a signal")

// setUp registers the process's metrics, tunes the collector and takes over the signals. A signal that
// arrives before the node is open waits in the channel.
func (p *process) setUp() (undo func()) {
	signals := make(chan os.Signal, 4)
	p.registry, p.served, p.signals = prometheus.NewRegistry(), make(chan error, 1), signals
	p.registry.MustRegister(buildMetric(), collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	p.reportMemory()
	for _, warning := range []string{p.config.Tier.EndpointWarning(), p.config.KeyStore().EndpointWarning()} {
		if warning != "" {
			p.logs.Warn(warning)
		}
	}
	stopTuning := tuneCollector(p.config, os.Getenv)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	return func() { signal.Stop(signals); stopTuning() }
}

// serveNode runs a node until a signal stops it or it fails.
func serveNode(c config.Config, stderr *logflow.Queue) error {
	if err := cmp.Or(checkNewLedger(c), checkLastCheckpointDir(c)); err != nil {
		return err
	}
	policy, err := witnessPolicy(c)
	if err != nil {
		return err
	}
	logs, err := newLogging(c, stderr)
	if err != nil {
		return err
	}
	defer logs.Close()
	p := &process{config: c, logs: logs, stderr: stderr, slot: newSlot(c.Node.ID), policy: policy}
	defer p.setUp()()
	if err = p.startTracing(); err != nil {
		return err
	}
	defer p.tracer.Close()
	if err = p.openKeyStore(); err != nil {
		return err
	}
	defer p.keyStore.Close()
	if p.addrs, err = listenAll(c); err != nil {
		return err
	}
	defer p.addrs.close()
	if err = p.setUpProtection(p.addrs.http, p.addrs.raft); err != nil {
		return err
	}
	defer p.access.stop()
	if err = p.checkListeners(p.addrs.http, p.addrs.raft); err != nil {
		return err
	}
	if err = p.requireKeys(); err != nil {
		return err
	}
	if host := p.addrs.raft.Addr().String(); isRaftPortUnneeded(c) && host != c.Network.RaftAddr {
		logs.Warn("raft port is in use, so another was chosen; set network.raft_addr if other nodes will join",
			"taken", c.Network.RaftAddr, "used", host)
	}
	life, err := lifecycle.Begin(lifecycle.Options{Host: p, FS: vfs.NewOS(), Config: &p.config,
		WAL: nodeOptions(c, p.addrs, nil, nil).WAL, Logger: logs.Logger, OpenKeys: p.openBackupKeys})
	if err != nil {
		return err
	}
	if err = p.resolveNodeID(); err != nil {
		return err
	}
	if p.joiner, err = p.prepareJoin(); err != nil {
		return err
	}
	if p.tier, err = openTier(p.config, logs.Logger, p.registry); err != nil {
		return err
	}
	p.followStoreCredentials(p.config.Tier)
	if p.restoreSource, err = openRestoreSource(p.config); err != nil {
		return err
	}
	defer objopen.Close(p.restoreSource) // it was only read
	p.serveHTTP(p.addrs.http)
	if err = p.run(life); errors.Is(err, errStop) {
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
func (p *process) run(life *lifecycle.Process) error {
	opts := nodeOptions(p.config, p.addrs, p.logs.Logger, p.registry)
	if p.tier != nil {
		opts.FS = p.tier.disk
	}
	opts.Tier, opts.KeyStore = p.tier.options(p.config), p.keyStore.Options()
	opts.RestoreSource = p.restoreSource
	if err := p.prepareSigning(&opts); err != nil {
		return err
	}
	if err := p.openCosigning(&opts); err != nil {
		return err
	}
	if err := life.Start(opts); err != nil {
		return err
	}
	if life.IsRestoring() && p.config.Archive.RestoreFetch {
		if err := p.runInterruptible(p.fetchAll); err != nil {
			return err
		}
	}
	p.announceMembership()
	p.warnOfWeakSync()
	p.serveNode()
	p.logs.recordSettings(p.config) // include the settings resolved during startup
	p.logs.Info("serving", "url", p.apiURL(p.addrs.http.Addr().String()), "node_id", p.config.Node.ID,
		"data_dir", p.config.Node.DataDir, "raft_addr", p.addrs.advertiseRaft, "version", version())
	for first, failedOver := true, false; ; first = false {
		stop, err := life.Close(p.superviseNode(first, failedOver))
		if err != nil {
			return err
		}
		if stop.Wait > 0 {
			if err := p.runInterruptible(func(ctx context.Context) error { return backoff.Sleep(ctx, stop.Wait) }); err != nil {
				return err
			}
		}
		if err := life.Reopen(); err != nil {
			return err
		}
		p.announceMembership()
		failedOver = stop.Reason != lifecycle.Rebuild
	}
}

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
	var verdictDue <-chan time.Time
	if p.reliesOnLedgerKeys {
		verdictDue = time.Tick(keyVerdictWait)
	}
	for {
		select {
		case <-verdictDue:
			if err := p.checkLedgerKeys(); err != nil {
				return err
			}
		case <-ready:
			ready = nil
			if err := p.checkLedgerKeys(); err != nil {
				return err
			}
			p.addConfiguredKeys()
			if first {
				p.logExposure()
				keyed = p.awaitLedgerKeys()
				continue
			}
			p.serveNode()
			if failedOver {
				p.logs.Info("failed over: serving again")
			} else {
				p.logs.Info("rebuilt: serving again")
			}
		case <-leaderless:
			p.serveNode()
		case <-keyed:
			keyed = nil
			p.printBanner()
		case s := <-p.signals:
			if err := p.handleSignal(s); err != nil {
				return err
			}
		case <-p.masterKeysLoaded():
			p.node.UseKeys(p.rereadKeys)
		case <-p.node.rejoin.Begun():
			return lifecycle.ErrFailback
		case addr := <-p.node.duplicate:
			return &lifecycle.DuplicateError{Addr: addr}
		case <-p.node.Failed():
			return p.node.Err()
		case err := <-p.served:
			return fmt.Errorf("the HTTP server stopped: %w", err)
		}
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
		if p.access.reads != nil {
			p.access.reads.Reopen()
		}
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

// closeGrace is the least time for closing the node and its stores. The last publication leaves that
// much of http.shutdown_timeout unused.
const closeGrace = 2 * time.Second

// shutdown drains the HTTP server if it is serving, transfers leadership, finishes requests,
// publishes the archive if no cluster remains, and closes the node. A further signal cuts the waits
// short.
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
	isLast := p.node != nil && !p.node.Retire(ctx)
	if err := p.server.Shutdown(ctx); err != nil {
		p.logs.Warn("aborted in-flight requests", "error", err)
		p.server.Close()
	}
	p.tracer.BeginClose() // the last spans are sent while the node closes
	deadline, _ := ctx.Deadline()
	if serves && isLast {
		limited, cancel := context.WithDeadline(ctx, deadline.Add(-min(closeGrace, p.config.HTTP.ShutdownTimeout/2)))
		defer cancel()
		p.node.PublishBeforeStop(limited)
	}
	closed := make(chan error, 1)
	go func() { closed <- p.closeAll() }()
	select {
	case err := <-closed:
		return err
	case <-time.After(max(time.Until(deadline), closeGrace)):
		// A call to a hung mount cannot be canceled. Every acknowledged write is durable already.
		p.logs.Warn("stopped without closing all files; a disk or a store does not respond")
		return nil
	}
}

// closeAll closes the node, and then everything that it uses.
func (p *process) closeAll() error {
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
