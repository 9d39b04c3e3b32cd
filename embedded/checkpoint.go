package embedded

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/sign"
)

const (
	// stallTimeout is how long awaitCheckpoint waits for a node that applies no log entry.
	stallTimeout = time.Minute
	pollInterval = time.Millisecond
)

// awaitCheckpoint returns a signed checkpoint of all entries. A starting node must first replay its
// log, and create a signing key if the ledger is new.
func awaitCheckpoint(n *node.Node) (sign.Signed, error) {
	applied, progressed := n.Ledger().AppliedIndex(), time.Now()
	poll := time.NewTicker(pollInterval)
	defer poll.Stop()
	for {
		signed, err := requestCheckpoint(n)
		if err == nil || errors.Is(err, errNoSigningKey) || errors.Is(err, errKeyLocked) {
			return signed, err
		}
		if now := n.Ledger().AppliedIndex(); now != applied {
			applied, progressed = now, time.Now()
		} else if time.Since(progressed) > stallTimeout {
			return signed, fmt.Errorf("the ledger has made no progress for %v: %w", stallTimeout, err)
		}
		select {
		case <-n.Failed():
			return signed, n.Err()
		case <-poll.C:
		}
	}
}

var errKeyLocked = errors.New("the master key does not open the ledger's wrapped signing key; pass the master key that wrapped it")

// requestCheckpoint makes one attempt for awaitCheckpoint.
func requestCheckpoint(n *node.Node) (none sign.Signed, _ error) {
	select {
	case <-n.Ready():
	default:
		return none, fmt.Errorf("the node is not ready: %s", n.Status().Warning)
	}
	if n.Status().WarningCode == condition.SigningKeyLocked {
		return none, errKeyLocked
	}
	switch signing := n.SigningStatus(); {
	case len(signing.Keys) == 0:
		return none, fmt.Errorf("no signing key was created: %s", signing.Problem)
	case !signing.HasKey:
		return none, errNoSigningKey
	}
	ctx, cancel := context.WithTimeout(context.Background(), stallTimeout)
	defer cancel()
	return n.Covering(ctx, n.Ledger().NextSeq())
}

// pinAll makes c verify and pin a checkpoint of all entries. It fails if c has pinned more entries
// than the node has. A client normally tolerates that, because a cluster member can lag, but an
// embedded ledger has lost those entries.
func pinAll(c *client.Client, n *node.Node) error {
	pinned := c.Pin()
	signed, err := awaitCheckpoint(n)
	if err != nil {
		return err
	}
	if signed.Origin == pinned.Origin && signed.Size < pinned.Size {
		return olderCopyError{&client.RollbackError{Pinned: pinned, Seen: signed.Checkpoint}}
	}
	switch _, err = c.Accept(context.Background(), signed.Note); {
	case errors.As(err, new(*client.LostTailError)):
		return fmt.Errorf("%w (embedded.WithAcceptLoss)", err)
	case client.Refused(err):
		return fmt.Errorf("the trust file or the verifier keys do not match this ledger: %w; check the paths, or "+
			"delete the trust file and omit the old keys if you replaced or restored the ledger", err)
	}
	return err
}

// An olderCopyError rewords a *client.RollbackError, whose own remedy is to wait or to use another
// node.
type olderCopyError struct{ *client.RollbackError }

func (e olderCopyError) Error() string {
	return fmt.Sprintf("the ledger has %d entries, but the trust file has verified %d, so the directory is an older "+
		"copy; restore the current one, or delete the trust file to accept the loss", e.Seen.Size, e.Pinned.Size)
}

func (e olderCopyError) Unwrap() error { return e.RollbackError }
