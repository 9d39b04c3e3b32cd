package tier

import (
	"time"

	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Options configures when segments are uploaded, evicted and fetched. Zero values select the
// defaults.
type Options struct {
	Store  objstore.Store   // required; the caller closes it
	Ranges *objstore.Ranges // for cold reads; required; the caller closes it after Node.Close
	// Private means that no other member can reach the store, as with a directory inside this
	// node's data directory. Such a store is written only while the ledger has one member. With
	// more members it is read-only, and its contents are served to members that fetch them. By
	// default all members share the store.
	Private bool
	// Backup means that the ledger was restored from this store, which is then read-only.
	Backup bool
	// Moved means that the store may have been replaced since the last start. A node fails to open
	// if the store lacks its evicted segments.
	Moved bool
	// Former, if set, is a store that this node used before. It is only read, for objects that Store
	// lacks. Ranges must fall back to it (objstore.Fallback).
	Former objstore.Store
	// Claim returns how to treat a directory without this ledger's claim. The default is ClaimNew.
	// Claimed, if set, is called once the store has the claim and before it is used. From then on
	// Claim must return ClaimMade, even after a restart.
	Claim   func() Claim
	Claimed func()

	// MinAge is the minimum age of a segment's newest entry before the segment is uploaded or
	// evicted. Younger segments are uploaded when the archive would otherwise lag by more than
	// MinAge. The default is 0.
	MinAge time.Duration
	// MaxLocalBytes limits the size of local segment files. Above it, files that have objects are
	// evicted, least read first. The default is no limit.
	MaxLocalBytes int64
	// Watermark evicts files of any age to keep a fifth of the disk free, at most 8 GiB, and the space
	// for the next compaction. The ledger's Options.DiskPolicy must be based on Daemon.DiskPolicy.
	// By default, files within MaxLocalBytes are evicted only from a full disk.
	Watermark bool
	// SharesDisk reports whether the store is a folder on the disk of the data directory. Uploads then
	// take more space than evictions free, so Watermark has no effect. The default is Private.
	SharesDisk func() bool
	// Interval is the time between rounds. The default is 10 s.
	Interval time.Duration
	// DeleteAfter is the minimum age, by the store's clock, of anything a sweep deletes. The
	// default is 1 h.
	DeleteAfter time.Duration
	// Pins are key prefixes. Segments that may contain such keys are not evicted.
	Pins [][]byte
	// Region, if set, replaces MinAge and FetchReads in deciding which files are evicted and
	// fetched. Pins and MaxLocalBytes still apply.
	Region *RegionRule
	// UploadBytesPerSecond limits uploads and, separately, read-backs. The default is no limit. It
	// is ignored in manual mode.
	UploadBytesPerSecond int64
	// Uploads is the number of concurrent uploads. The default is 2.
	Uploads int
	// FetchReads is the number of reads within ten minutes after which a cold segment is fetched,
	// space permitting. The default is 1,000. A negative value disables fetching.
	FetchReads int
	// LockWanted requires the store to support Object Lock.
	LockWanted bool

	thresholds *threshold.Set // lowered in tests
}

func (o Options) withDefaults() Options {
	if o.Interval <= 0 {
		o.Interval = 10 * time.Second
	}
	if o.DeleteAfter <= 0 {
		o.DeleteAfter = time.Hour
	}
	if o.Uploads <= 0 {
		o.Uploads = 2
	}
	if o.FetchReads == 0 {
		o.FetchReads = 1000
	}
	return o
}
