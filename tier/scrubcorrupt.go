package tier

import (
	"maps"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// corruptObject tracks the repair of an object that differs from its record in the log.
type corruptObject struct {
	recorded      manifest.Recorded
	file          string
	corruption    *vfs.CorruptError
	fileRequested bool             // the segment's file is being fetched from another member
	deleted       bool             // by this node, which must re-upload it even if it loses leadership
	locked        bool             // retention prevented deleting the object or a trial upload
	trialAt       time.Time        // last successful trial upload; see scrubtrial.go
	retryAt       time.Time        // next repair attempt; if zero, when the object is next read
	recheckAt     time.Time        // next read by a follower
	listed        string           // ETag in the last listing; see scrubpresence.go
	markers       objstore.Markers // that hide the object; see scrubmarker.go
	absorbed      string           // why the segment is not rebuilt from a larger object; see absorbed.go
}

// updateCorrupt marks an object as corrupt and edits its repair state.
func (s *Scrubber) updateCorrupt(r manifest.Recorded, edit func(*corruptObject)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.corruptObjects[objectID(r)]
	if b == nil || b.recorded != r {
		b = &corruptObject{recorded: r, recheckAt: s.host.Now().Add(recheckInterval)}
		s.corruptObjects[objectID(r)] = b
	}
	edit(b)
}

// recheckInterval is how often a follower rereads an object that it could not repair.
const recheckInterval = 6 * time.Hour

// recheckStep rereads a corrupt object that this follower could not repair, once recheckInterval
// has passed. Followers do not scrub objects, so they would otherwise never learn of a repair by
// the leader or an operator, and would keep the segment's file forever.
func (s *Scrubber) recheckStep(now time.Time) bool {
	if s.ReadsObjects() {
		return false
	}
	s.mu.Lock()
	id := firstDue(s.corruptObjects, func(b *corruptObject) bool { return !b.fileRequested && b.retryAt.IsZero() && !now.Before(b.recheckAt) })
	due := s.corruptObjects[id]
	if due != nil {
		due.recheckAt = now.Add(recheckInterval)
	}
	s.mu.Unlock()
	if due == nil {
		return false
	}
	if corruption, err := s.readObject(s.ctx, due.recorded.Object, s.throttleRead); (corruption == nil && err == nil) || !s.isRecorded(due.recorded) {
		s.MarkGood(id)
	}
	return true
}

// MarkGood records that a segment's object is intact or no longer recorded. It is safe for
// concurrent use.
func (s *Scrubber) MarkGood(id string) {
	s.mu.Lock()
	delete(s.corruptObjects, id)
	s.mu.Unlock()
}

// forgetCompactedObjects drops corrupt objects that are no longer recorded.
func (s *Scrubber) forgetCompactedObjects() {
	s.mu.Lock()
	some := len(s.corruptObjects) > 0
	s.mu.Unlock()
	if !some {
		return
	}
	objects := s.host.Ledger().Objects()
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.corruptObjects, func(_ string, b *corruptObject) bool { return !slices.Contains(objects, b.recorded) })
}

// HasCorruptObject reports whether a segment's object is corrupt and not yet repaired, in which
// case the segment's files must be kept. It is safe for concurrent use.
func (s *Scrubber) HasCorruptObject(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.corruptObjects[id] != nil
}

// lockEviction starts the eviction of a segment's file. It returns false if the segment's object is
// corrupt or any object is being repaired, since the file may be the last good copy. If it returns
// true, the caller must call done.
func (s *Scrubber) lockEviction(id string) (done func(), ok bool) {
	if !s.repairMu.TryLock() {
		return nil, false
	}
	if s.HasCorruptObject(id) {
		s.repairMu.Unlock()
		return nil, false
	}
	return s.repairMu.Unlock, true
}

// fileFetched records that a segment's file was fetched, and reports whether the file was fetched
// in order to repair an object.
func (s *Scrubber) fileFetched(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.corruptObjects[id]
	if b == nil || !b.fileRequested {
		return false
	}
	b.fileRequested, b.retryAt = false, s.host.Now()
	return true
}

// ObjectLost reports that no member has a file from which to rebuild a segment's corrupt object.
// The fetcher in package catchup calls it.
func (s *Scrubber) ObjectLost(id string) {
	s.mu.Lock()
	if b := s.corruptObjects[id]; b != nil {
		b.fileRequested, b.retryAt = false, time.Time{}
	}
	for _, f := range s.watched[findingKey{whatObject, id}] {
		f.Reason += "; no reachable member has a file of the object's length"
	}
	s.mu.Unlock()
	s.wakeWaiters()
}

// appendCorruptObjects appends the corrupt objects to out. A follower omits those whose segments it
// has on disk, because it learns late of their repair.
func (s *Scrubber) appendCorruptObjects(out []nodeapi.Damage, isLeader bool) []nodeapi.Damage {
	s.mu.Lock()
	isEmpty := len(s.corruptObjects) == 0
	s.mu.Unlock()
	if isEmpty {
		return out
	}
	evicted := make(map[string]bool)
	for _, r := range s.evictedObjects() {
		evicted[objectID(r)] = true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, b := range s.corruptObjects {
		if !isLeader && !evicted[id] {
			continue
		}
		problem := "the object was deleted for re-upload"
		if b.absorbed != "" {
			problem = b.absorbed
		} else if b.corruption != nil {
			problem = nodeapi.Line(b.corruption.Error())
		}
		damage := nodeapi.Damage{Segment: id, What: whatObject, Problem: problem, Code: condition.Corrupt}
		if b.markers.Command != "" {
			damage.Code, damage.Remedy = condition.SegmentHidden, b.markers.Command
			damage.Problem += "; " + describeMarkers(b.markers)
		}
		out = append(out, damage)
	}
	return out
}
