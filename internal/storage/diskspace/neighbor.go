package diskspace

import (
	"sync"

	"github.com/scribe-ledger/scribe/vfs"
)

// maxReadings is how often a Neighbor tries to read both figures between two writes.
const maxReadings = 50

// A Neighbor compares the free space of two directories. Device numbers cannot do that: an overlay
// and its upper directory, btrfs subvolumes and ZFS datasets have different numbers, but draw on the
// same space. A Neighbor is safe for concurrent use.
type Neighbor struct {
	FS         vfs.FS
	Dir, Other string

	mu       sync.Mutex
	hasMatch bool   // the figures were equal at the last conclusive reading
	matched  uint64 // their value then
	isShared bool
}

// SharesSpace reports whether the directories are known to draw on the same free space. That takes
// two calls between which the figures have changed together, because separate disks can be equally
// empty, and network file systems often report a constant. isSameDevice replaces that evidence.
func (n *Neighbor) SharesSpace(isSameDevice bool) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	for range maxReadings {
		before, errBefore := reportedSpace(n.FS, n.Dir)
		other, errOther := reportedSpace(n.FS, n.Other)
		after, errAfter := reportedSpace(n.FS, n.Dir)
		switch {
		case errBefore != nil || errOther != nil || errAfter != nil:
			n.hasMatch, n.isShared = false, false
			return isSameDevice
		case isSameDevice:
			// A project quota gives a directory a size of its own, which a move to the other frees.
			return before.Total == other.Total || before.Free >= other.Free
		case before.Free != after.Free:
			// A write came in between, so the figures cannot be compared.
		case other.Free == before.Free:
			n.isShared = n.isShared || (n.hasMatch && n.matched != other.Free)
			n.hasMatch, n.matched = true, other.Free
			return n.isShared
		default:
			n.hasMatch, n.isShared = false, false
			return false
		}
	}
	return n.isShared
}
