package tier

import (
	"cmp"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// This file decides which segment the leader uploads next. It performs no I/O: the uploader gathers
// the facts and makes the upload.

// compactionWait is how long the upload of a segment that is about to be compacted is deferred,
// unless a compaction is known to be stuck.
const compactionWait = time.Hour

// uploadFacts describes a segment that has no object.
type uploadFacts struct {
	segment     manifest.Segment
	name        string // the segment's first object name
	isOldEnough bool   // its newest entry has reached Options.MinAge

	isCompacting  bool          // it is the input of a planned compaction
	compactingFor time.Duration // how long this leader has known that

	isStarted    bool // its upload is in progress, or waits to be recorded
	isBackingOff bool // its upload failed too recently for another attempt
	failures     int  // consecutive failed uploads
}

// An uploadDemand holds the reasons for uploading segments before the policy would.
type uploadDemand struct {
	isUrgent          bool   // the archive's lag or a member's disk cannot wait for any segment
	throughSeq        uint64 // a request waits for the segments below this seq
	isCompactionStuck bool   // a compaction is not expected to replace its inputs soon
}

// isUploadDue reports whether a segment should have an object by now.
func isUploadDue(f *uploadFacts, demand uploadDemand) bool {
	if demand.isUrgent {
		return true
	}
	willBeReplaced := f.isCompacting && f.compactingFor < compactionWait && !demand.isCompactionStuck
	isRequested := f.segment.LastSeq < demand.throughSeq
	return !willBeReplaced && (f.isOldEnough || isRequested)
}

// chooseUpload returns the segment to upload next, or nil. It prefers the one with the fewest failures,
// so that an upload that always fails does not delay the others. Among those the oldest goes first, so
// that new segments cannot starve the inputs of a stuck compaction.
func chooseUpload(waiting []uploadFacts, demand uploadDemand) *uploadFacts {
	var ready []*uploadFacts
	for i := range waiting {
		f := &waiting[i]
		if !f.isStarted && !f.isBackingOff && isUploadDue(f, demand) {
			ready = append(ready, f)
		}
	}
	if len(ready) == 0 {
		return nil
	}
	return slices.MinFunc(ready, func(a, b *uploadFacts) int {
		return cmp.Or(cmp.Compare(a.failures, b.failures), cmp.Compare(a.segment.FirstSeq, b.segment.FirstSeq))
	})
}
