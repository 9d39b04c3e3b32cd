package wiring

import (
	"cmp"
	"errors"
	"io/fs"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/diskspace"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// CanUsePrivateStore reports whether the node may keep its cold tier inside its data directory. The
// node must have bootstrapped the ledger alone. Package node handles members that join later. A
// node that already has a private store keeps it, because the store may hold the only copy of some
// segments.
func CanUsePrivateStore(fsys vfs.FS, c config.Config) bool {
	if _, err := fsys.Stat(config.ColdDir(c.Node.DataDir)); !errors.Is(err, fs.ErrNotExist) {
		return true
	}
	if id, err := identity.Read(fsys, c.Node.DataDir); err == nil && id != nil {
		return len(id.Founding) == 1
	} // identity errors surface when the node is opened
	return len(c.Cluster.Initial) <= 1 && c.Cluster.Join == "" && !c.Seeks()
}

// NewRanges returns the reader for cold segments. cache and registry may be nil.
func NewRanges(c config.Config, store objstore.Store, cache *objstore.RangeCache, registry prometheus.Registerer) *objstore.Ranges {
	if !c.Tier.Private() { // the node's own folder is no mount point, and is repaired if it is lost
		store = objstore.MountPoint{Store: store}
	}
	return objstore.NewRanges(store, objstore.RangesOptions{Deadline: c.Tier.ReadTimeout, Cache: cache, Registerer: registry,
		AheadBytes: c.Memory.Scale(objstore.ReadAheadBytes)})
}

// TierOptions converts the configuration to tier.Options.
func TierOptions(c config.Config, store objstore.Store, ranges *objstore.Ranges) *tier.Options {
	o := &tier.Options{Store: store, Ranges: ranges, Private: c.Tier.Private(), MinAge: c.Tier.Policy.MinAge,
		MaxLocalBytes: c.Tier.Policy.MaxLocalBytes, Interval: c.Tier.Policy.Interval, DeleteAfter: c.Tier.Policy.DeleteAfter,
		UploadBytesPerSecond: c.Tier.UploadBytesPerSecond, Uploads: c.Tier.Uploads,
		FetchReads: OrNone(c.Tier.Policy.FetchReads), LockWanted: c.Tier.Backend == "s3" && c.Tier.S3.ObjectLock}
	o.Watermark = c.Tier.Policy.Watermark
	if c.Tier.Backend == "dir" {
		o.SharesDisk = newSharesDisk(c)
	}
	if prefixes, named := c.Regions.Kept(c.Node.Region); named {
		o.Region = &tier.RegionRule{Prefixes: prefixes}
	}
	for _, prefix := range c.Tier.Policy.Pins {
		o.Pins = append(o.Pins, []byte(prefix))
	}
	return o
}

// newSharesDisk returns the tier.Options.SharesDisk of a folder store. In doubt it reports false,
// because a missing watermark can stop writes, whereas a needless one only costs space.
func newSharesDisk(c config.Config) func() bool {
	folder := cmp.Or(c.Tier.Dir, config.ColdDir(c.Node.DataDir))
	neighbor := &diskspace.Neighbor{FS: vfs.NewOS(), Dir: c.Node.DataDir, Other: folder}
	return func() bool {
		nodeDevice, _, isNodeKnown := fileID(c.Node.DataDir)
		storeDevice, _, isStoreKnown := fileID(folder)
		if !isNodeKnown || !isStoreKnown {
			return c.Tier.Private() || neighbor.SharesSpace(false)
		}
		return neighbor.SharesSpace(nodeDevice == storeDevice)
	}
}
