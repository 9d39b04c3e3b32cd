package tier

import (
	"context"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// An unmounted mount point works as a store, but objects written there are hidden once the volume
// is mounted again. Only the claim file, ledger.json, distinguishes the real store from an
// unmounted mount point. Objects are therefore never written to a directory without a claim, and
// only a new directory is claimed.

// Claim determines how a node treats a directory that has no claim.
type Claim string

const (
	// ClaimMade means that the node has seen the directory's claim. The directory is never claimed
	// again.
	ClaimMade Claim = ""
	// ClaimNew is for the directory of a new ledger, or for a directory that is configured to
	// replace another store. The node claims such a directory.
	ClaimNew Claim = "new"
	// ClaimJoined is for the directory that a node joined with. The node claims that directory only
	// if the node is the leader and the ledger has no objects.
	ClaimJoined Claim = "joined"
)

// checkClaimable returns an error if the directory has no claim and must not be claimed.
func (t *Daemon) checkClaimable(ctx context.Context) error {
	if t.opts.Claim == nil || t.opts.Private {
		return nil
	}
	if c := t.opts.Claim(); c == ClaimNew || (c == ClaimJoined && t.IsLeader() && len(t.host.Ledger().Objects()) == 0) {
		return nil
	}
	err := t.checkMounted(ctx)
	if !errors.Is(err, objstore.ErrUnmounted) {
		return err
	}
	if _, missing := t.opts.Store.Head(ctx, objstore.LatestName); missing == nil {
		return nil // the archive is present and only its claim is missing
	}
	return fmt.Errorf("%w (if it is lost: docs/operations/tiering.md#an-empty-folder)", err)
}

// checkMounted keeps repairs from writing to an unmounted mount point. The node's private directory
// is exempt and is recreated.
func (s *Scrubber) checkMounted(ctx context.Context) error {
	if s.daemon == nil || s.daemon.opts.Private {
		return nil
	}
	return s.daemon.checkMounted(ctx)
}
