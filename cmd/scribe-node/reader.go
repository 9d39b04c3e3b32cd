package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/base/logflow"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/storage/readonly"
)

// serveArchive serves a published archive over HTTP until a signal stops it. A reader is not a
// cluster member and stores no ledger data. It caches object ranges in the configured directory or
// a temporary one.
func serveArchive(c config.Config, stderr *logflow.Queue) error {
	logs, err := newLogging(c, stderr)
	if err != nil {
		return err
	}
	defer logs.Close()
	p := &process{config: c, logs: logs, stderr: stderr, slot: newSlot(0)}
	defer p.setUp()()
	if err = p.startTracing(); err != nil {
		return err
	}
	defer p.tracer.Close()
	if err = p.openKeyStore(); err != nil {
		return err
	}
	defer p.keyStore.Close()
	listener, err := net.Listen("tcp", c.Network.ListenAddr)
	if err != nil {
		return fmt.Errorf("cannot listen on %s (network.listen_addr): %w", c.Network.ListenAddr, err)
	}
	defer listener.Close()
	if err = p.setUpProtection(listener, nil); err != nil {
		return err
	}
	defer p.access.stop()
	if err = p.checkListeners(listener, nil); err != nil {
		return err
	}
	if p.reliesOnLedgerKeys {
		p.slot.awaitKeys(nil)
	}
	remove, err := p.prepareCacheDir()
	if err != nil {
		return err
	}
	defer remove()
	if p.tier, err = openTier(p.config, logs.Logger, p.registry); err != nil {
		return err
	}
	p.followStoreCredentials(p.config.Tier)
	p.serveHTTP(listener)
	if err = p.runReader(listener.Addr().String()); errors.Is(err, errStop) {
		err = nil
	}
	return errors.Join(err, p.shutdown(err == nil && p.reader != nil))
}

// prepareCacheDir creates a temporary cache directory if none is configured.
func (p *process) prepareCacheDir() (remove func(), err error) {
	if p.config.Node.DataDir != config.Default().Node.DataDir || p.config.Tier.CacheBytes == 0 {
		return func() {}, nil
	}
	dir, err := os.MkdirTemp("", "scribe-reader-")
	if err != nil {
		return nil, fmt.Errorf("create cache directory: %w; specify one with --data-dir, or set tier.cache_bytes = 0", err)
	}
	p.config.Node.DataDir = dir
	return func() { _ = os.RemoveAll(dir) }, nil // best effort: it is only a cache in the temp directory
}

// runReader opens the archive and serves it until a signal arrives.
func (p *process) runReader(addr string) error {
	err := p.runInterruptible(func(ctx context.Context) (err error) {
		p.reader, err = p.openArchive(ctx)
		return err
	})
	if err != nil {
		return err
	}
	if p.reliesOnLedgerKeys && !p.reader.LastAccess().Protected() {
		return unprotectedHTTPError(p.config)
	}
	p.slot.setBackend(httpapi.ArchiveBackend(p.reader))
	at := p.reader.Published()
	p.logs.Info("serving an archive", "url", p.apiURL(addr), "store", p.tier.store.Name(), "ledger", at.Identity.LedgerID,
		"entries", at.Checkpoint.Size, "root", at.Checkpoint.Root, "version", version())
	fmt.Fprintf(p.stderr, "\n  Scribe Ledger, reader of %s\n  API      %s/\n  console  %[2]s/ui\n  entries  %d, root %s\n",
		p.tier.store.Name(), p.apiURL(config.Dialable(addr)), at.Checkpoint.Size, at.Checkpoint.Root)
	p.logExposure()
	p.printOpenPorts()
	fmt.Fprintln(p.stderr)
	for {
		select {
		case s := <-p.signals:
			if err := p.handleSignal(s); err != nil {
				return err
			}
		case err := <-p.served:
			return fmt.Errorf("the HTTP server stopped: %w", err)
		}
	}
}

// openArchive opens the archive, retrying on failure. Meanwhile /health reports the cause, such as
// an unavailable store or an empty archive.
func (p *process) openArchive(ctx context.Context) (*readonly.Archive, error) {
	told := ""
	for {
		a, err := readonly.Open(ctx, p.tier.store, readonly.Options{Interval: p.config.Archive.Refresh, Ranges: p.tier.ranges,
			OfflineGrace: p.config.Access.OfflineGrace, KeyStore: p.keyStore.Options(),
			TotalResidentBytes: p.config.Memory.SegmentIndexBytes(),
			BlockCacheBytes:    wiring.OrNone(p.config.Storage.BlockCacheBytes), Logger: p.logs.Logger, Registerer: p.registry})
		if err == nil || ctx.Err() != nil {
			return a, errors.Join(err, context.Cause(ctx))
		}
		if told != err.Error() {
			told = err.Error()
			p.logs.Error("the archive cannot be served; retrying", "store", p.tier.store.Name(), "error", err)
		}
		p.slot.setPlaceholder(&placeholder{reason: "the archive cannot be served: " + told, code: condition.StoreUnavailable})
		if err := backoff.Sleep(ctx, max(p.config.Archive.Refresh, time.Second)); err != nil {
			return nil, err
		}
	}
}
