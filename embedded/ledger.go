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
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/httpserver"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// responseGrace is how long a stopping ledger lets callers read responses that have begun.
const responseGrace = 100 * time.Millisecond

// A localLedger is a running node and its HTTP API. It is the client's http.RoundTripper, and is
// safe for concurrent use.
type localLedger struct {
	node   *node.Node
	ranges *objstore.Ranges // nil without a cold tier
	server *httpserver.PipeServer

	closing    chan struct{} // closed by close
	supervisor sync.WaitGroup
}

// startLedger opens the node of self, the ledger's only member, and returns once it can serve
// verified reads. The node keeps its recorded addresses, but does not listen on them.
func startLedger(fsys vfs.FS, c config.Config, self raft.Member, keys *wiring.KeyStore, logger *slog.Logger,
) (_ *localLedger, err error) {
	l := &localLedger{closing: make(chan struct{})}
	opts := wiring.NodeOptions(fsys, c)
	opts.NodeID, opts.RaftAddr, opts.HTTPAddr, opts.Logger = self.ID, self.RaftAddr, self.HTTPAddr, logger
	opts.KeyStore = keys.Options()
	opts.Location = wiring.Locate(opts.Dir)
	if opts.Signing, err = wiring.PrepareSigning(fsys, c, keys, logger); err != nil {
		return nil, err
	}
	opts.Signing.Unpaced = true // a round needs no network, and a read after a write should not sleep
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
	if _, err := awaitCheckpoint(l.node); err != nil {
		return nil, errors.Join(fmt.Errorf("data directory %s: %w", opts.Dir, err), l.node.Close(), l.closeTier())
	}
	api := wiring.APIOptions(c)
	backend := wiring.NewBackend(l.node)
	backend.Applications = nil // The program has the directory, so a revocation could not keep it out.
	backend.Member.Cluster = soleMember{l.node}
	api.Backend, api.Logger = httpapi.Always(backend), logger
	l.server = httpserver.ServePipes(httpapi.New(api).Server())
	l.supervisor.Go(l.supervise)
	return l, nil
}

// supervise stops the server, and with it all watches, when the node fails or the ledger is closed.
func (l *localLedger) supervise() {
	select {
	case <-l.node.Failed():
	case <-l.closing:
		l.node.Retire(context.Background()) // a bounded wait for the writes in flight
	}
	l.server.Stop(responseGrace)
}

// close stops the ledger and releases its directory. It returns the failure of the node, if any.
// It must be called only once.
func (l *localLedger) close() error {
	close(l.closing)
	l.supervisor.Wait()
	err := errors.Join(l.node.Err(), l.node.Close(), l.closeTier())
	l.server.Wait() // closing the node has unblocked the handlers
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
	return l.server.RoundTrip(r)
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

// soleMember is the membership of a node that cannot reach other members.
type soleMember struct{ httpapi.Membership }

// Join rejects every new member. Such a member could never catch up, and Open would then reject the
// directory.
func (soleMember) Join(context.Context, nodeapi.JoinRequest) (nodeapi.JoinResult, error) {
	return nodeapi.JoinResult{}, &nodeapi.ChangeError{Problem: nodeapi.Conflict,
		Reason: "an embedded ledger cannot have other members; serve its directory with scribe-node first"}
}
