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
// outage of the store. If the cluster needs that member for its quorum, nothing is recorded at all. Such
// a member is stranded. This file provides objects without the log.
//
// The sweep keeps an object that is not recorded as it keeps the input of a compaction (deletion.go): until
// the archive has a recorded object with the same entries, and every member's log has that record.

// freeStranded runs before a round is planned. latest must have passed checkOwner. The caller must not
// hold mu.
func (t *Daemon) freeStranded(ctx context.Context, latest archive.Latest) {
	err := t.withLogSpace(func() error { return t.host.Ledger().RelistObjects(ctx) })
	t.jobs.Record(relistingJob, t.host.Now(), err)
	if err != nil {
		t.host.Logger.Warn("failed to switch to a recorded object; will retry", "error", err)
	}
	t.mu.Lock()
	lacksSpace, isQuorumStranded := t.lacksSpace(), t.isQuorumStranded()
	t.mu.Unlock()
	if lacksSpace {
		t.learnObjects(ctx, latest)
		// One upload is enough, because its eviction starts the next round.
		t.uploadWithoutLog(ctx, t.strandedSegments(), func() bool { return true })
	}
	if isQuorumStranded {
		// The snapshot that this leader serves then has objects, so the member needs only their tails.
		commit := t.host.Status().Commit
		t.uploadWithoutLog(ctx, t.segmentsWithoutObject(), func() bool { return t.host.Status().Commit != commit })
	}
}

// isQuorumStranded reports whether this leader has committed nothing since the last round, while a member
// that needs uploads is waiting for a snapshot. The caller must hold mu.
func (t *Daemon) isQuorumStranded() bool {
	st := t.host.Status()
	isStalled := st.Commit < st.Last && st.Commit == t.commitAtLastRound
	t.commitAtLastRound = st.Commit
	awaitsSnapshot := func(p raft.PeerStatus) bool { return p.Active && p.State == raft.PeerSnapshot }
	return st.Role == raft.Leader && isStalled && slices.ContainsFunc(st.Peers, awaitsSnapshot) && t.areUploadsUrgent()
}

// learnObjects lists the objects of the published archive. The archive has only recorded objects, so it
// substitutes for their records.
func (t *Daemon) learnObjects(ctx context.Context, latest archive.Latest) {
	if latest.Version == 0 || t.IsLeader() {
		return
	}
	l := t.host.Ledger()
	isUnknown := func(p ledger.Placed) bool { return !p.Object.Exists() && p.LastSeq < latest.TreeSize }
	if !slices.ContainsFunc(l.Placements(), isUnknown) {
		return
	}
	published, err := archive.ReadWithoutWindow(ctx, t.opts.Store, latest)
	if err != nil {
		t.host.Logger.Warn("failed to read the archive's objects for a full disk; will retry", "error", err)
		return
	}
	err = t.withLogSpace(func() error { return l.ListPublishedObjects(published.State) })
	if err != nil {
		t.host.Logger.Warn("failed to list the archive's objects on a full disk; will retry", "error", err)
	}
}

// segmentsWithoutObject returns the local segments that have no object.
func (t *Daemon) segmentsWithoutObject() []ledger.Placed {
	return slices.DeleteFunc(t.host.Ledger().Placements(), func(p ledger.Placed) bool { return p.Cold || p.Object.Exists() })
}

// strandedSegments returns the segments that this member could evict, if it did not wait in vain for their
// objects. The smallest metadata tail comes first, because an eviction writes that tail before it frees
// anything.
func (t *Daemon) strandedSegments() []ledger.Placed {
	isLogBlocked := t.host.IsLogBlocked != nil && t.host.IsLogBlocked()
	t.mu.Lock()
	canLearnRecords := !isLogBlocked && !t.disk.IsSnapshotWaiting
	t.mu.Unlock()
	stranded := slices.DeleteFunc(t.segmentsWithoutObject(), func(p ledger.Placed) bool {
		// The leader uploads no input of a recorded compaction, and the output may not fit on this disk.
		willBeRecorded := canLearnRecords && t.host.Ledger().LacksObject(&p.Segment)
		return willBeRecorded || t.isPinned(&p)
	})
	slices.SortStableFunc(stranded, func(a, b ledger.Placed) int { return cmp.Compare(a.Bytes-a.DataBytes, b.Bytes-b.DataBytes) })
	return stranded
}

// uploadWithoutLog uploads segments and lists their objects in this member's manifest, until isEnough
// reports true after an upload.
func (t *Daemon) uploadWithoutLog(ctx context.Context, segments []ledger.Placed, isEnough func() bool) {
	t.mu.Lock()
	canFreeSpace := t.access.usable && !t.sharesDisk
	t.mu.Unlock()
	if !canFreeSpace {
		return
	}
	for _, g := range segments {
		err := t.uploadAndList(ctx, &g.Segment)
		if ctx.Err() != nil || (err == nil && isEnough()) {
			return
		}
		if err == nil || errors.Is(err, ledger.ErrNoSegment) { // compacted concurrently
			continue
		}
		t.metrics.errors[jobUpload].Inc()
		t.host.Logger.Warn("failed to upload a segment for a full disk; will retry", "segment", tlog.SegmentID(g.FirstSeq, g.LastSeq),
			"error", err)
		if !vfs.IsCorrupt(err) {
			return // The others would fail in the same way.
		}
	}
}

func (t *Daemon) uploadAndList(ctx context.Context, g *manifest.Segment) error {
	t.strandedUpload.Store(g)
	defer t.strandedUpload.Store(nil)
	o, made, err := t.uploadFile(ctx, g)
	if err != nil {
		return err
	}
	t.metrics.uploads.Inc()
	t.metrics.uploadedBytes.Add(float64(o.Bytes))
	t.host.Logger.Info("segment uploaded and read back for a full disk", "segment", tlog.SegmentID(g.FirstSeq, g.LastSeq),
		"object", o.Name, "bytes", o.Bytes, "made", made)
	return t.withLogSpace(func() error { return t.host.Ledger().ListVerifiedObject(*g, recordedObject(o)) })
}
