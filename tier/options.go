package tier

import (
	"time"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Options say which segments are uploaded, evicted and fetched, and when. A zero field means the default named beside it.
type Options struct {
	Store  objstore.Store   // required; the caller closes it
	Ranges *objstore.Ranges // reads of cold segments; required; the caller closes it after Node.Close
	// Private says that no other member reaches the store, such as a folder in this node's directory. It is written only
	// while the ledger has one member. With more members it is read, and what is in it is given to members that fetch it.
	// Default: all members have the same store.
	Private bool
	// Backup says that the ledger was restored from this store, which is then read and never written.
	Backup bool
	// Moved says that the store may have been replaced since the last start. A node does not open with a store that lacks its
	// evicted segments.
	Moved bool
	// Claim says what to make of a folder without this ledger's claim; default ClaimNew. Claimed, if set, is called when the store has
	// the claim, and before it is used. From then on Claim returns ClaimMade, also after a restart.
	Claim   func() Claim
	Claimed func()

	// MinAge is the least age of a segment's newest entry for the segment to be uploaded, or evicted. Default 0: none.
	MinAge time.Duration
	// MaxLocalBytes is the size of the segment files that this node keeps. Beyond it files that have objects are evicted, the
	// least read ones first. Default 0: no limit.
	MaxLocalBytes int64
	// Interval is the time between two rounds of the daemon. Default 10 s.
	Interval time.Duration
	// DeleteAfter is the least age, by the store's clock, of what a sweep deletes. Default 1 h.
	DeleteAfter time.Duration
	// Pins are prefixes of keys. The files of segments that may contain such keys are not evicted.
	Pins [][]byte
	// Region decides which files are evicted and fetched, in place of MinAge and FetchReads. Pins and MaxLocalBytes still hold.
	// Default: no rule.
	Region *RegionRule
	// UploadBytesPerSecond bounds what is sent to the store and, by itself, what is read back. Default 0: no bound. In manual
	// mode there is none.
	UploadBytesPerSecond int64
	// Uploads is how many uploads run at a time. Default 2.
	Uploads int
	// FetchReads is how many reads of a cold segment within ten minutes have its file fetched, if there is room. Default 1,000;
	// negative: no file is fetched.
	FetchReads int
	// LockWanted says that the store must have Object Lock to be used.
	LockWanted bool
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
