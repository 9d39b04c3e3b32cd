package tier

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A member normally evicts a file once the log has recorded its object. A member whose disk has no space
// for the log or for a snapshot cannot learn of that record before it has evicted something, as after an
// outage of the store. Neither can a member that has stopped applying because it has no space to
// flush. If the cluster needs that member for its quorum, nothing is recorded at all. Such a member
// is stranded. This file provides objects without the log.
//
// The sweep keeps an object that is not recorded as it keeps the input of a compaction (deletion.go): until
// the archive has a recorded object with the same entries, and every member's log has that record.

// A strandedUploader gives objects to the segments of a stranded member.
type strandedUploader struct {
	*env
	disk    *diskGauge
	uploads *uploader

	commitAtLastRound uint64 // see isQuorumStranded
}

// freeSpace runs before a round is planned. latest must have passed the ownership check.
func (j *strandedUploader) freeSpace(ctx context.Context, latest archive.Latest) {
	err := j.withLogSpace(func() error { return j.host.Ledger().RelistObjects(ctx) })
	j.jobs.Record(relistingJob, j.host.Now(), err)
	if err != nil {
		j.host.Logger.Warn("failed to switch to a recorded object; will retry", "error", err)
	}
	j.mu.Lock()
	lacksSpace, isQuorumStranded := j.disk.lacksSpace(), j.isQuorumStranded()
	j.mu.Unlock()
	if lacksSpace {
		j.learnObjects(ctx, latest)
		// One upload is enough, because its eviction starts the next round.
		j.uploadWithoutLog(ctx, j.strandedSegments(), func() bool { return true })
	}
	if isQuorumStranded {
		// The snapshot that this leader serves then has objects, so the member needs only their tails.
		commit := j.host.Status().Commit
		j.uploadWithoutLog(ctx, j.segmentsWithoutObject(), func() bool { return j.host.Status().Commit != commit })
	}
}

// isQuorumStranded reports whether this leader has committed nothing since the last round, while a member
// that needs uploads is waiting for a snapshot.
func (j *strandedUploader) isQuorumStranded() bool {
	st := j.host.Status()
	isStalled := st.Commit < st.Last && st.Commit == j.commitAtLastRound
	j.commitAtLastRound = st.Commit
	awaitsSnapshot := func(p raft.PeerStatus) bool { return p.Active && p.State == raft.PeerSnapshot }
	return st.Role == raft.Leader && isStalled && slices.ContainsFunc(st.Peers, awaitsSnapshot) && j.disk.areUploadsUrgent()
}

// learnObjects lists the objects of the published archive. The archive has only recorded objects, so it
// substitutes for their records.
func (j *strandedUploader) learnObjects(ctx context.Context, latest archive.Latest) {
	if latest.Version == 0 || j.isLeader() {
		return
	}
	l := j.host.Ledger()
	isUnknown := func(p ledger.Placed) bool { return !p.Object.Exists() && p.LastSeq < latest.TreeSize }
	if !slices.ContainsFunc(l.Placements(), isUnknown) {
		return
	}
	published, err := archive.ReadWithoutWindow(ctx, j.opts.Store, latest)
	if err != nil {
		j.host.Logger.Warn("failed to read the archive's objects for a full disk; will retry", "error", err)
		return
	}
	err = j.withLogSpace(func() error { return l.ListPublishedObjects(published.State) })
	if err != nil {
		j.host.Logger.Warn("failed to list the archive's objects on a full disk; will retry", "error", err)
	}
}

// segmentsWithoutObject returns the local segments that have no object. It does not require mu.
func (j *strandedUploader) segmentsWithoutObject() []ledger.Placed {
	return slices.DeleteFunc(j.host.Ledger().Placements(), func(p ledger.Placed) bool { return p.Cold || p.Object.Exists() })
}

// strandedSegments returns the segments that this member could evict, if it did not wait in vain for their
// objects. The smallest metadata tail comes first, because an eviction writes that tail before it frees
// anything. The caller must not hold mu.
func (j *strandedUploader) strandedSegments() []ledger.Placed {
	isLogBlocked := j.host.IsLogBlocked != nil && j.host.IsLogBlocked()
	j.mu.Lock()
	canLearnRecords := !isLogBlocked && !j.disk.usage.IsSnapshotWaiting
	j.mu.Unlock()
	stranded := slices.DeleteFunc(j.segmentsWithoutObject(), func(p ledger.Placed) bool {
		// The leader uploads no input of a recorded compaction, and the output may not fit on this disk.
		willBeRecorded := canLearnRecords && j.host.Ledger().LacksObject(&p.Segment)
		return willBeRecorded || j.opts.isPinned(&p)
	})
	slices.SortStableFunc(stranded, func(a, b ledger.Placed) int { return cmp.Compare(a.Bytes-a.DataBytes, b.Bytes-b.DataBytes) })
	return stranded
}

// uploadWithoutLog uploads segments and lists their objects in this member's manifest, until isEnough
// reports true after an upload.
func (j *strandedUploader) uploadWithoutLog(ctx context.Context, segments []ledger.Placed, isEnough func() bool) {
	j.mu.Lock()
	canFreeSpace := j.access.usable && !j.disk.sharesDisk
	j.mu.Unlock()
	if !canFreeSpace {
		return
	}
	for _, g := range segments {
		err := j.uploadAndList(ctx, &g.Segment)
		if ctx.Err() != nil || (err == nil && isEnough()) {
			return
		}
		if err == nil || errors.Is(err, ledger.ErrNoSegment) { // compacted concurrently
			continue
		}
		j.metrics.errors[jobUpload].Inc()
		j.host.Logger.Warn("failed to upload a segment for a full disk; will retry", "segment", tlog.SegmentID(g.FirstSeq, g.LastSeq),
			"error", err)
		if !vfs.IsCorrupt(err) {
			return // The others would fail in the same way.
		}
	}
}

func (j *strandedUploader) uploadAndList(ctx context.Context, g *manifest.Segment) error {
	o, made, err := j.uploads.uploadWithoutRecord(ctx, g)
	if err != nil {
		return err
	}
	j.metrics.uploads.Inc()
	j.metrics.uploadedBytes.Add(float64(o.Bytes))
	j.host.Logger.Info("segment uploaded and read back for a full disk", "segment", tlog.SegmentID(g.FirstSeq, g.LastSeq),
		"object", o.Name, "bytes", o.Bytes, "made", made)
	return j.withLogSpace(func() error { return j.host.Ledger().ListVerifiedObject(*g, recordedObject(o)) })
}
