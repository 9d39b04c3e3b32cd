package datadir

import (
	"fmt"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/archive"
)

// A restore initializes a directory as an initial member of a new cluster whose ledger starts at a
// published seal point instead of seq 0. Each of these steps is durable before the next begins:
//
//  1. ledger.PutRestored writes the published state and the marker to install it.
//  2. An empty log is created.
//  3. IDENTITY is written.
//  4. ledger.Open installs the state and fetches the segments' metadata.
//  5. The log is reset to start after the state.
//
// If a start is interrupted before step 3, the next start repeats the steps with its own
// Options.Restore, and is rejected if it has none. After step 3, the node recovers by itself, as it
// does after a snapshot.
//
// With several initial members, the cluster ID covers both those members and the restored state, so
// the members agree on both. In any case, the ID differs from the ID of the old cluster, some of
// whose members may still be running with a longer log. The ledger keeps its ID, origin,
// idempotency window and last timestamp.
//
// The restore itself only reads the archive. The archive is either a read-only backup
// (tier.Options.Backup), or the new cluster's leader takes it over if its owner no longer runs (see
// package ownership).

// writeRestoredState writes the published state into a new directory.
func (d *dirOpener) writeRestoredState(id *identity.Record) error {
	p := d.opts.Restore
	if err := CheckRestore(d.opts, p, id); err != nil {
		return err
	}
	setOrigin(id, p.Identity.Origin)
	// Also without a tier, because a directory from scribe restore gets its settings only at its first start.
	id.Restored = &identity.Publication{Version: p.Version, Manifest: p.SHA256}
	members, err := id.Membership()
	if err != nil {
		return err
	}
	members.Level = identity.Level
	if len(p.State.Access) > 0 {
		if err := d.identity.MarkKeys(); err != nil {
			return err
		}
	}
	state, err := archive.WithLevel(p.State, 0) // only a published state records its level
	if err != nil {
		return err
	}
	if err := ledger.PutRestored(d.opts.FS, d.opts.Dir, state, raft.AppendMembership(nil, members)); err != nil {
		return err
	}
	d.opts.Logger.Info("the ledger is restored from its archive", "ledger", id.LedgerID(), "entries", p.State.TreeSize,
		"root", p.Checkpoint.Root.String(), "segments", len(p.State.Segments), "published_version", p.Version, "cluster", id.ClusterID)
	return nil
}

// CheckRestore returns an error if the directory cannot be restored from p. It also sets the ledger
// ID in id.
func CheckRestore(opts *Options, p *archive.Published, id *identity.Record) error {
	reject := func(format string, args ...any) error {
		return &identity.RefusedError{Dir: opts.Dir, Reason: "the ledger cannot be restored: " + fmt.Sprintf(format, args...)}
	}
	if err := p.CheckLevel(identity.Level); err != nil {
		return reject("%v", err)
	}
	published, _ := raft.ParseMembership(p.State.Members)
	switch {
	case published.Level > identity.Level:
		return reject("its cluster had feature level %d, but this binary supports levels up to %d; use a newer version",
			published.Level, identity.Level)
	case opts.Join != nil:
		return reject("a joining node gets its state from the cluster")
	case !opts.HasStore && p.State.Segments[0].Object.Exists():
		return reject("the segments are in an object store, but none is configured")
	case len(p.Identity.LedgerID) > identity.MaxLedgerIDBytes:
		return reject("the archive's ledger ID %.80q… is longer than %d bytes", p.Identity.LedgerID,
			identity.MaxLedgerIDBytes)
	}
	id.FirstCluster = p.Identity.LedgerID
	if id.FirstCluster == id.ClusterID {
		id.FirstCluster = ""
	}
	if origin := opts.Origin; origin != "" && origin != p.Identity.Origin {
		return reject("the archive's checkpoints have the origin %.200q, but the configuration specifies "+
			"%.200q; omit signing.origin",
			p.Identity.Origin, origin)
	}
	return nil
}
