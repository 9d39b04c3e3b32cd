package lifecycle

import (
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
)

// Backoff before a failed node is reopened.
const (
	rebuildMinWait = 250 * time.Millisecond
	rebuildMaxWait = 30 * time.Second
)

// ErrFailback stops a fenced node that has accepted a request to rejoin.
var ErrFailback = errors.New("this node is rejoining its ledger after a failover and copying the data from the other members")

// A DuplicateError stops a node after a peer has reported that its identity is in use.
type DuplicateError struct{ Addr string }

func (e *DuplicateError) Error() string {
	return "a node with this data directory is running at " + e.Addr
}

// A Reason is why a node is closed before its process exits.
type Reason uint8

const (
	// Failover means that the node continues as a member of the cluster that a failover created.
	Failover Reason = iota + 1
	// Failback means that a fenced node becomes a new learner of the surviving cluster.
	Failback
	// Duplicate means that another node runs with this identity. The process exits.
	Duplicate
	// Rebuild means that the node fetches its state from the other members.
	Rebuild
)

// A Stop describes why a node is closed, and what follows.
type Stop struct {
	Reason Reason
	Cause  error
	// Wait is how long the caller must wait before Reopen.
	Wait time.Duration
	// DropsStore indicates that the node continues without its private store, whose objects a
	// failback moves aside.
	DropsStore bool
}

// NewRejoinService returns the failback service of a node that was opened with o. Once that service
// has begun, the node must be closed with ErrFailback.
func NewRejoinService(n *node.Node, o node.Options) *recovery.RejoinService {
	return recovery.NewRejoinService(recovery.RejoinOptions{FS: o.FS, Dir: o.Dir, Private: hasPrivateStore(&o), Ledger: n.Ledger(),
		Cold: n.Cold(), Status: n.Status, LogEnd: n.LogEnd, RaftAddr: o.RaftAddr, HTTPAddr: o.HTTPAddr, Region: o.Region})
}

func hasPrivateStore(o *node.Options) bool { return o.Tier != nil && o.Tier.Private }

// Close handles the cause for which the node has stopped. If it returns nil, the node is closed and
// the directory is ready for Reopen. Otherwise the process must exit with the error, and close the
// node unless Host.CloseNode has been called.
func (p *Process) Close(cause error) (Stop, error) {
	stop := Stop{Cause: cause}
	duplicate, isDuplicate := errors.AsType[*DuplicateError](cause)
	switch {
	case errors.Is(cause, failover.ErrReopen):
		stop.Reason = Failover
	case errors.Is(cause, ErrFailback):
		stop.Reason, stop.DropsStore = Failback, hasPrivateStore(&p.nodeOpts)
	case isDuplicate:
		stop.Reason = Duplicate
	case p.node.NeedsRebuild():
		stop.Reason, stop.Wait = Rebuild, p.nextRebuildWait()
	default:
		return stop, cause
	}
	p.opts.Host.CloseNode(stop)
	p.node = nil
	if stop.DropsStore {
		p.nodeOpts.Tier = nil
	}
	switch stop.Reason {
	case Failback:
		return stop, p.finishFailback()
	case Duplicate:
		return stop, datadir.RejectCopy(p.nodeOpts.DataDir(), duplicate.Addr)
	}
	return stop, nil
}

// Reopen opens the node after Close.
func (p *Process) Reopen() error { return p.open(false) }

// nextRebuildWait doubles the wait, unless the node has run for longer than the longest wait.
func (p *Process) nextRebuildWait() time.Duration {
	if p.opts.Now().Sub(p.openedAt) > rebuildMaxWait {
		p.rebuildWait = 0
	}
	p.rebuildWait = min(max(2*p.rebuildWait, rebuildMinWait), rebuildMaxWait)
	return p.rebuildWait
}

// finishFailback completes the failback that was started in the data directory, if any. The node
// must be closed.
func (p *Process) finishFailback() error {
	aside, err := recovery.FinishRejoin(p.opts.FS, p.dir, p.opts.WAL)
	if err != nil {
		return fmt.Errorf("failback is incomplete and resumes at the next start: %w", ExplainOpenError(p.dir, err))
	}
	if aside != "" {
		p.opts.Logger.Info("failback: unreplicated writes saved; the previous state was moved aside and can be deleted", "folder", aside)
	}
	return nil
}
