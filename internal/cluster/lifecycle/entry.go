package lifecycle

import (
	"github.com/scribe-ledger/scribe/internal/cluster/discovery"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/vfs"
)

// An Entry is the way in which a data directory enters its cluster.
type Entry uint8

const (
	// Resume means that the directory is a member already.
	Resume Entry = iota
	// StartRestored means that the directory comes from scribe restore and has never run. Its start
	// creates a cluster, so it must wait while a member of another cluster responds.
	StartRestored
	// Discover means that discovery decides whether a new directory joins or bootstraps.
	Discover
	// Join means that a new directory joins the cluster in cluster.join.
	Join
	// Bootstrap means that a new directory creates a cluster, if bootstrap.Evaluate allows it.
	Bootstrap
)

func chooseEntry(fsys vfs.FS, c *config.Config) (Entry, error) {
	dir := c.Node.DataDir
	had, err := identity.Read(fsys, dir)
	switch {
	case err != nil:
		return 0, err
	case had != nil:
		// Opening the node reports an unreadable location.
		if at, _ := identity.ReadLocation(fsys, dir); at != nil && at.IsUnstartedIn(had.ClusterID) {
			return StartRestored, nil
		}
		return Resume, nil
	case c.Seeks():
		return Discover, nil
	}
	switch state, err := discovery.ReadState(fsys, dir); {
	case err != nil:
		return 0, ExplainOpenError(dir, err)
	case state.Promise != nil:
		return 0, &identity.RefusedError{Dir: dir, Reason: "this node has committed to bootstrapping a cluster by " +
			"discovery; start it with cluster.expect as before, or empty the data directories of all initial members"}
	case c.Cluster.Join != "":
		return Join, nil
	}
	return Bootstrap, nil
}
