package embedded

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// startTimeout is how long a starting node may go without applying a log entry.
	startTimeout = time.Minute
	startPoll    = time.Millisecond
	// responseGrace is how long a stopping ledger lets callers read responses that have begun.
	responseGrace = 100 * time.Millisecond
)

// A localLedger is a running node and its HTTP API. It is the client's http.RoundTripper, and is
// safe for concurrent use.
type localLedger struct {
	node   *node.Node
	ranges *objstore.Ranges // nil without a cold tier
	server *pipeServer

	closing    chan struct{} // closed by close
	supervisor sync.WaitGroup
}

// startLedger opens the node of self, the ledger's only member, and returns once it can serve
// verified reads. The node keeps its recorded addresses, but does not listen on them.
func startLedger(fsys vfs.FS, c config.Config, self raft.Member, logger *slog.Logger) (_ *localLedger, err error) {
	l := &localLedger{closing: make(chan struct{})}
	opts := wiring.NodeOptions(fsys, c)
	opts.NodeID, opts.RaftAddr, opts.HTTPAddr, opts.Logger = self.ID, self.RaftAddr, self.HTTPAddr, logger
	if opts.Signing, err = wiring.PrepareSigning(fsys, c, logger); err != nil {
		return nil, err
	}
	if wiring.CanUsePrivateStore(fsys, c) {
		store, err := objstore.NewDir(fsys, config.ColdDir(opts.Dir), objstore.DirOptions{})
		if err != nil {
			return nil, fmt.Errorf("cannot open data directory %s: %w", opts.Dir, err)
		}
		l.ranges = wiring.NewRanges(c, store, nil, nil)
		opts.Tier = wiring.TierOptions(c, store, l.ranges)
	}
	if l.node, err = node.Open(opts); err != nil {
		return nil, errors.Join(err, l.closeTier())
	}
	if err := l.awaitServing(); err != nil {
		return nil, errors.Join(fmt.Errorf("data directory %s: %w", opts.Dir, err), l.node.Close(), l.closeTier())
	}
	api := wiring.APIOptions(c)
	api.Backend, api.Logger = httpapi.Always(soleBackend{wiring.NewBackend(l.node)}), logger
	l.server = servePipes(httpapi.New(api).Server())
	l.supervisor.Go(l.supervise)
	return l, nil
}

// awaitServing waits until the node has replayed its log and signed all of its entries.
func (l *localLedger) awaitServing() error {
	applied, progressed := l.node.Ledger().AppliedIndex(), time.Now()
	poll := time.NewTicker(startPoll)
	defer poll.Stop()
	for {
		err := l.checkServing()
		if err == nil || errors.Is(err, errNoSigningKey) {
			return err
		}
		if now := l.node.Ledger().AppliedIndex(); now != applied {
			applied, progressed = now, time.Now()
		} else if time.Since(progressed) > startTimeout {
			return fmt.Errorf("the ledger did not start within %v: %w", startTimeout, err)
		}
		select {
		case <-l.node.Failed():
			return l.node.Err()
		case <-poll.C:
		}
	}
}

// checkServing returns the reason why the node cannot serve verified reads yet, or nil.
func (l *localLedger) checkServing() error {
	if status := l.node.Status(); !status.Ready {
		return fmt.Errorf("the node is not ready: %s", status.Warning)
	}
	switch signing := l.node.SigningStatus(); {
	case len(signing.Keys) == 0:
		return fmt.Errorf("no signing key was created: %s", signing.Problem)
	case !signing.HasKey:
		return errNoSigningKey
	}
	if l.node.Ledger().NextSeq() == 0 && l.node.FeatureLevel() < identity.Level {
		// The first start was interrupted, so the node no longer counts the ledger as new.
		ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
		defer cancel()
		if err := l.node.ConfirmUpgrade(ctx); err != nil {
			return err
		}
	}
	_, err := l.signAll()
	return err
}

// signAll returns a signed checkpoint that covers all entries.
func (l *localLedger) signAll() (sign.Signed, error) {
	return l.node.Covering(context.Background(), l.node.Ledger().NextSeq())
}

// supervise stops the server, and with it all watches, when the node fails or the ledger is closed.
func (l *localLedger) supervise() {
	select {
	case <-l.node.Failed():
	case <-l.closing:
		l.node.Retire(context.Background()) // a bounded wait for the writes in flight
	}
	l.server.stop(responseGrace)
}

// close stops the ledger and releases its directory. It returns the failure of the node, if any.
// It must be called only once.
func (l *localLedger) close() error {
	close(l.closing)
	l.supervisor.Wait()
	err := errors.Join(l.node.Err(), l.node.Close(), l.closeTier())
	l.server.wait() // closing the node has unblocked the handlers
	return err
}

func (l *localLedger) closeTier() error {
	if l.ranges == nil {
		return nil
	}
	return l.ranges.Close()
}

// checkOpen returns an error that wraps client.ErrClosed if the ledger is closed or has failed.
func (l *localLedger) checkOpen() error {
	if err := l.node.Err(); err != nil {
		return fmt.Errorf("%w after a failure: %w; close the client and open the ledger again", client.ErrClosed, err)
	}
	select {
	case <-l.closing:
		return client.ErrClosed
	default:
		return nil
	}
}

// RoundTrip implements http.RoundTripper. It returns client.ErrClosed only if it has sent nothing.
func (l *localLedger) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := l.checkOpen(); err != nil {
		if r.Body != nil {
			r.Body.Close()
		}
		return nil, err
	}
	return l.server.transport.RoundTrip(r)
}

// sleep implements client.Options.Sleep. It ends early when the ledger stops, so that the next
// attempt reports why.
func (l *localLedger) sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-l.closing:
	case <-l.node.Failed():
	case <-time.After(d):
	}
	return nil
}

// soleBackend is the backend of a node that cannot reach other members.
type soleBackend struct{ wiring.Backend }

// Join rejects every new member, which could never catch up and would make Open reject the directory.
func (soleBackend) Join(context.Context, nodeapi.JoinRequest) (nodeapi.JoinResult, error) {
	return nodeapi.JoinResult{}, &nodeapi.ChangeError{Problem: nodeapi.Conflict,
		Reason: "an embedded ledger cannot have other members; serve its directory with scribe-node first"}
}
