package node

import (
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// Open starts a node on a data directory, making it what Options say when the directory is new. It returns once the
// committed log is known to be readable and the loops run; Status says when it is ready.
//
// Errors: *RefusedError, *vfs.CorruptError, vfs.ErrLocked, and what the file system returned.
func Open(opts Options) (_ *Node, err error) {
	opts = opts.withDefaults()
	n := &Node{opts: opts, upkeep: make(chan struct{}, 1), sealing: make(chan struct{}, 1), compacting: make(chan struct{}, 1)}
	n.wake, n.underWay = make(chan struct{}, 1), make(map[ledger.WantKey]any)
	n.ready, n.stop, n.failed, n.ended = make(chan struct{}), make(chan struct{}), make(chan struct{}), make(chan struct{})
	n.time.opened = opts.Now()
	n.time.verdict.Store(&clock.Verdict{})
	n.draw = source(&opts)
	n.status.Store(&raft.Status{ID: opts.NodeID})
	n.network.Store(&opts.Network)
	n.writer.poke = make(chan struct{}, 1)
	n.applier.poke = make(chan struct{}, 1)
	n.opts.FS = vfs.RetrySyncs(opts.FS, n.awaitDescriptor)
	if err := opts.FS.MkdirAll(opts.Dir); err != nil {
		return nil, fmt.Errorf("make data directory: %w", err)
	}
	if n.lock, err = opts.FS.Lock(path.Join(opts.Dir, identity.LockName)); err != nil {
		return nil, err
	}
	if err := n.open(); err != nil {
		return nil, errors.Join(err, n.release())
	}
	n.keyring.opened = opts.Now() // which may be long after the process has begun
	n.keyring.ticked = n.keyring.opened
	n.descriptors.waits.Store(true)
	if !opts.Manual {
		n.start()
	}
	return n, nil
}

func (n *Node) start() {
	n.goroutines.Add(2)
	go n.runFetcher()
	go n.runServer()
	if !n.restoring.Load() { // else the fetcher starts them
		n.startLoops()
	}
}

func (n *Node) startLoops() {
	if n.tier != nil {
		n.goroutines.Add(1)
		go n.runTier()
	}
	n.goroutines.Add(6)
	go n.runSigner()
	go n.runScrub()
	go n.runLoop()
	go n.runWriter()
	go n.runApplier()
	go n.runKeeper()
}

// Ledger is the applied state, for reads.
func (n *Node) Ledger() *ledger.Ledger { return n.ledger }

// Ready is closed once the node has a leader and has caught up with it, for the first time since Open.
func (n *Node) Ready() <-chan struct{} { return n.ready }

// Failed is closed when the node has met an error that it must not go on after; Err says which.
func (n *Node) Failed() <-chan struct{} { return n.failed }

// Err is why the node failed; nil while it works.
func (n *Node) Err() error {
	if p := n.failure.Load(); p != nil {
		return *p
	}
	return nil
}

// fail ends the node's work. The first call counts.
func (n *Node) fail(err error) {
	n.failOnce.Do(func() {
		n.failure.Store(&err)
		n.updateLinear()
		if !errors.Is(err, failover.ErrReopen) {
			n.opts.Logger.Error("this node stops serving", "error", err)
		}
		n.giveUp(err)
		close(n.failed)
		n.end()
		n.waiters.drop(&nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: "the node failed before the write was confirmed"})
	})
}

// end tells all who wait for something that it may not come.
func (n *Node) end() {
	n.endOnce.Do(func() {
		close(n.ended)
		n.tier.Cancel()
		n.scrubber.Cancel()
		n.signer.Cancel()
	})
}

// Close ends the loops, waits for them, and closes the log and the ledger. Writes that are under way get OutcomeUnknown;
// for a clean end the caller stops sending first.
func (n *Node) Close() error {
	n.closeOnce.Do(func() {
		close(n.stop)
		n.end()
		if n.ledger != nil {
			n.ledger.Interrupt() // else the apply loop could be waiting for the object store
		}
		n.goroutines.Wait()
		n.linear.Store(false)
		n.writer.committed.at = time.Time{} // it is due whatever was written last
		n.rememberCommitted()
		n.waiters.drop(&nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: "the node was stopped before the write was confirmed"})
		n.closeErr = n.release()
	})
	return n.closeErr
}

// release closes whatever is open, the lock last.
func (n *Node) release() error {
	var errs []error
	if n.metrics != nil {
		n.metrics.set.Unregister()
	}
	if n.copier != nil {
		n.copier.Close()
	}
	n.failover.Close()
	n.tier.Close()
	n.signer.Close()
	if n.scrubber != nil {
		n.scrubber.Close()
	}
	if n.ledger != nil {
		errs = append(errs, n.ledger.Close())
	}
	if f := n.writer.committed.file; f != nil {
		errs = append(errs, f.Close())
	}
	if n.log != nil {
		errs = append(errs, n.log.Close())
	}
	if n.lock != nil {
		errs = append(errs, n.lock.Close())
	}
	return errors.Join(errs...)
}
