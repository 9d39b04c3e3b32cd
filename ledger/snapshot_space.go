package ledger

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/vfs"
)

// A snapshot must fit beside the state that it replaces. On a disk with a watermark, a staging that does
// not fit gives way: the owner evicts the current files, the leader uploads those of the snapshot, and the
// next staging needs only their tails.

// snapshotWaitTime is how long a staging that has given way counts as waiting. It exceeds the pause before
// the next attempt.
const snapshotWaitTime = 30 * time.Second

// canGiveWay reports whether evictions can make space for a snapshot. Otherwise waiting is cheaper.
func (u DiskUsage) canGiveWay() bool { return u.HeadroomBytes > 0 && u.policy.CanEvict != nil }

// checkSpace returns an error that satisfies vfs.IsNoSpace if the missing files would take the space that
// evictions need.
func (s *Staging) checkSpace() error {
	usage, err := s.l.DiskUsage()
	if err != nil || !usage.canGiveWay() {
		return nil
	}
	var need uint64
	for _, part := range s.Missing() {
		need += part.Bytes - s.Offset(part)
	}
	if available := subClamped(usage.free, usage.margin+usage.EvictionBytes); need > available {
		return fmt.Errorf("%w: the snapshot's files need %d bytes, but %d are available", vfs.ErrReserved, need, available)
	}
	return nil
}

// GiveWay ends a staging that lacks space on a disk with a watermark, and reports whether it did. It deletes
// the received segment files and releases the current ones, so that the owner can evict those. The next
// staging then leaves more segments in the store.
func (s *Staging) GiveWay() bool {
	usage, err := s.l.DiskUsage()
	if err != nil || !usage.canGiveWay() {
		return false
	}
	s.Close()
	s.l.snapshotWaitsUntil.Store(new(s.l.opts.Now().Add(snapshotWaitTime)))
	// The next staging needs the same tails, so they stay unless an eviction needs their space.
	canEvict := func(p Placed) bool { return !p.Cold && usage.policy.CanEvict(&p.Segment) }
	mustTailsGo := usage.SpareBytes == 0 && slices.ContainsFunc(s.l.Placements(), canEvict)
	// On failure, the next staging reuses or removes the files.
	names, _ := s.l.opts.FS.List(s.l.dir.incomingDir())
	for _, name := range names {
		isSegmentData := strings.HasSuffix(name, segmentSuffix) || strings.HasSuffix(name, partialSuffix)
		isInTheWay := isSegmentData || (mustTailsGo && strings.HasSuffix(name, metaSuffix))
		if isInTheWay && !s.l.segments.isFetching(name) {
			_ = s.l.opts.FS.Remove(path.Join(s.l.dir.incomingDir(), name))
		}
	}
	return true
}

// isSnapshotWaiting implements DiskUsage.IsSnapshotWaiting.
func (l *Ledger) isSnapshotWaiting() bool {
	until := l.snapshotWaitsUntil.Load()
	return until != nil && l.opts.Now().Before(*until)
}
