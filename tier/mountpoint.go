package tier

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// An empty mount point takes objects and gives them back, but they are out of reach once the volume is mounted again. Only the claim,
// ledger.json, tells it from the store. So no object goes into a folder without a claim, and only a new folder gets one.

// Claim says what a node makes of a folder that has no claim.
type Claim string

const (
	// ClaimMade is for a folder whose claim the node has seen. It is never claimed again.
	ClaimMade Claim = ""
	// ClaimNew is for the folder of a new ledger, and for one that was named in place of another store. It is claimed.
	ClaimNew Claim = "new"
	// ClaimJoined is for the folder that a node has joined with. It is claimed only by the leader of a ledger without objects.
	ClaimJoined Claim = "joined"
)

var errUnmounted = errors.New("mount the folder, or put it back")

// checkMounted fails when the store is a folder without a claim.
func (t *Daemon) checkMounted(ctx context.Context) error {
	if !strings.HasPrefix(t.opts.Store.Name(), "dir:") {
		return nil
	}
	_, err := t.opts.Store.Head(ctx, objstore.LedgerName)
	if errors.Is(err, objstore.ErrNotFound) {
		return fmt.Errorf("%w: %s has no %s; %w", objstore.ErrNoBucket, t.opts.Store.Name(), objstore.LedgerName, errUnmounted)
	}
	if vfs.IsCorrupt(err) {
		return nil // the claim is there, and publishing reports its damage
	}
	return err
}

// checkClaimable fails for a folder that has no claim and must not get one.
func (t *Daemon) checkClaimable(ctx context.Context) error {
	if t.opts.Claim == nil || t.opts.Private {
		return nil
	}
	if c := t.opts.Claim(); c == ClaimNew || c == ClaimJoined && t.Leads() && len(t.host.Ledger().Objects()) == 0 {
		return nil
	}
	err := t.checkMounted(ctx)
	if !errors.Is(err, errUnmounted) {
		return err
	}
	if _, missing := t.opts.Store.Head(ctx, objstore.LatestName); missing == nil {
		return nil // the archive is there, and has lost its claim alone
	}
	return fmt.Errorf("%w (if it is lost: docs/operations/tiering.md#an-empty-folder)", err)
}

// checkMounted keeps repairs out of a mount point. The node's own folder is made anew.
func (s *Scrubber) checkMounted(ctx context.Context) error {
	if s.daemon == nil || s.daemon.opts.Private {
		return nil
	}
	return s.daemon.checkMounted(ctx)
}
