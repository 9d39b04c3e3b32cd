package node

import (
	"context"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/archive"
)

// A directory that is restored becomes that of a founder whose ledger begins at a published seal point in place of seq 0:
//
//	the published state, with the founders for members, and the note to install it (ledger.PutRestored)
//	  → the log, empty → IDENTITY → ledger.Open installs the state and fetches meta tails → the log begins behind it
//
// Each is durable before the next, and all but IDENTITY is done over when it is not there: a start that is cut short before
// goes on with whatever Options.Restore says then, and one without it is refused; after IDENTITY the directory goes on by
// itself, as after a snapshot. The founders agree on where they begin as they agree on each other: both are in the id of
// their cluster. That is another one than the old cluster's, of whose members some may be alive and have more of the log.
// The ledger, with its origin, idempotency window and last time, is the same.

// The archive stays as it is, a backup that is read (tier.Options.Backup), or becomes the new cluster's, so that nobody publishes,
// merges or deletes what it stands on; see tier/fence.go. TakeArchive does that before anything of this, and what it returns is
// what was published when it was taken.

// beginRestored has a new directory begin with the published state.
func (n *Node) beginRestored(id *identity.Record) error {
	p := n.opts.Restore
	if err := checkRestore(&n.opts, p, id); err != nil {
		return err
	}
	n.chooseOrigin(id, p.Identity.Origin)
	if n.opts.Tier != nil {
		id.Restored = &identity.Publication{Version: p.Version, Manifest: p.SHA256}
	}
	members, err := id.Membership()
	if err != nil {
		return err
	}
	if len(p.State.Access) > 0 { // its manifest is none for older programs
		members.Level, id.Format = levelKeys, max(id.Format, identity.FormatOf(levelKeys))
		if err := n.markKeys(); err != nil {
			return err
		}
	}
	if err := ledger.PutRestored(n.opts.FS, n.opts.Dir, p.State, raft.AppendMembership(nil, members)); err != nil {
		return err
	}
	n.opts.Logger.Info("the ledger is restored from its archive", "ledger", id.LedgerID(), "entries", p.State.TreeSize,
		"root", p.Checkpoint.Root.String(), "segments", len(p.State.Segments), "published_version", p.Version, "cluster", id.ClusterID)
	return nil
}

// checkRestore says what keeps a directory from being restored, and gives the identity the ledger's name.
func checkRestore(opts *Options, p *archive.Published, id *identity.Record) error {
	refuse := func(format string, args ...any) error {
		return &RefusedError{Dir: opts.Dir, Reason: "it cannot be restored: " + fmt.Sprintf(format, args...)}
	}
	switch {
	case opts.Join != nil:
		return refuse("a node that joins a cluster gets its state from that")
	case opts.Ledger.Cold == nil && opts.Tier == nil && p.State.Segments[0].Object.Exists():
		return refuse("no object store is configured, and its segments are in one")
	case len(p.Identity.LedgerID) > identity.MaxLedgerIDBytes:
		return refuse("the archive is of ledger %.80q…, and a ledger's name has at most %d bytes", p.Identity.LedgerID,
			identity.MaxLedgerIDBytes)
	}
	if id.FirstCluster = p.Identity.LedgerID; id.FirstCluster == id.ClusterID {
		id.FirstCluster = ""
	}
	if origin := opts.Ledger.Origin; origin != "" && origin != p.Identity.Origin {
		return refuse("the archive's checkpoints have the origin %.200q, and this ledger's would have %.200q; leave signing.origin away",
			p.Identity.Origin, origin)
	}
	return nil
}

// TakeArchive reads what is published in the store of opts.Tier, for a new directory to begin with it, takes the archive over
// for the cluster that is founded so, and returns the options with Restore, and FoundAs where that is for opts to say. No
// other cluster publishes any more then. Of a backup (tier.Options.Backup) it changes nothing. It may be called again after any
// error, best with the options that came with it, and after a start that was cut short. Errors: *RefusedError, and those of
// archive.Read and archive.TakeOver.
//
// Several founders have yet to agree on their cluster, so its leader takes the archive over.
func TakeArchive(ctx context.Context, opts Options) (Options, error) {
	p, err := archive.Read(ctx, opts.Tier.Store)
	if err != nil {
		return opts, err
	}
	if err := checkRestore(&opts, p, &identity.Record{}); err != nil {
		return opts, err
	}
	if opts.Restore = p; !opts.foundsAlone() {
		return opts, nil
	}
	if opts.FoundAs == "" {
		opts.FoundAs = identity.DrawCluster(source(&opts)).String()
	}
	if opts.Tier.Backup {
		return opts, nil
	}
	now, err := archive.TakeOver(ctx, opts.Tier.Store, func(archive.Latest) string { return opts.FoundAs })
	if err == nil && now.Version != p.Version {
		p, err = archive.ReadVersion(ctx, opts.Tier.Store, now)
	}
	if err != nil {
		return opts, err
	}
	opts.Restore = p
	return opts, nil
}
