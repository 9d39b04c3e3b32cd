package tier

import (
	"maps"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/vfs"
)

// damagedObject is an object that is not what the log has recorded, and the state of its repair.
type damagedObject struct {
	recorded      manifest.Recorded
	file          string
	damage        *vfs.CorruptError
	fileRequested bool      // a file of the segment is being fetched from another member
	deleted       bool      // by this node, which must put it again even when it no longer leads
	locked        bool      // the store's retention kept this node from deleting the object, or a trial upload
	trialAt       time.Time // of the last trial upload that succeeded (scrubtrial.go)
	retryAt       time.Time // when the repair is tried again; zero: when the object is next read
	recheckAt     time.Time // when a member that does not lead reads it next
}

// updateDamaged changes the repair state of an object, which thereby counts as damaged.
func (s *Scrubber) updateDamaged(r manifest.Recorded, edit func(*damagedObject)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.damagedObjects[objectID(r)]
	if b == nil || b.recorded != r {
		b = &damagedObject{recorded: r, recheckAt: s.host.Now().Add(recheckPause)}
		s.damagedObjects[objectID(r)] = b
	}
	edit(b)
}

// recheckPause is how seldom a member that does not lead reads an object again that it could not repair.
const recheckPause = 6 * time.Hour

// recheckStep reads such an object, if one is due. No pass of this member does, so it would never learn that the leader or an operator
// has repaired the object, and would keep the segment's file for good.
func (s *Scrubber) recheckStep(now time.Time) bool {
	if s.ReadsObjects() {
		return false
	}
	s.mu.Lock()
	id := firstDue(s.damagedObjects, func(b *damagedObject) bool { return !b.fileRequested && b.retryAt.IsZero() && !now.Before(b.recheckAt) })
	due := s.damagedObjects[id]
	if due != nil {
		due.recheckAt = now.Add(recheckPause)
	}
	s.mu.Unlock()
	if due == nil {
		return false
	}
	if damage, err := s.readObject(s.ctx, due.recorded.Object, s.pace); damage == nil && err == nil || !s.isRecorded(due.recorded) {
		s.MarkGood(id)
	}
	return true
}

// MarkGood records that a segment's object is good, or is no longer recorded. Any goroutine may call it.
func (s *Scrubber) MarkGood(id string) {
	s.mu.Lock()
	delete(s.damagedObjects, id)
	s.mu.Unlock()
}

// forgetMergedObjects drops the damaged objects that are no longer recorded.
func (s *Scrubber) forgetMergedObjects() {
	s.mu.Lock()
	some := len(s.damagedObjects) > 0
	s.mu.Unlock()
	if !some {
		return
	}
	objects := s.host.Ledger().Objects()
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.damagedObjects, func(_ string, b *damagedObject) bool { return !slices.Contains(objects, b.recorded) })
}

// HasDamagedObject says whether a segment's object was found damaged and is not repaired. The files of the segment must stay
// until it is. Any goroutine may call it.
func (s *Scrubber) HasDamagedObject(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.damagedObjects[id] != nil
}

// lockEviction begins the eviction of a segment's file; false when the file must stay. That is so while the segment's object
// is known to be damaged, and while any object is being repaired, since the file may be the last good copy. The caller calls
// done at the end.
func (s *Scrubber) lockEviction(id string) (done func(), ok bool) {
	if !s.repairMu.TryLock() {
		return nil, false
	}
	if s.HasDamagedObject(id) {
		s.repairMu.Unlock()
		return nil, false
	}
	return s.repairMu.Unlock, true
}

// fileFetched records that a segment's file was fetched, and says whether that was done to repair its object.
func (s *Scrubber) fileFetched(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.damagedObjects[id]
	if b == nil || !b.fileRequested {
		return false
	}
	b.fileRequested, b.retryAt = false, s.host.Now()
	return true
}

// ObjectLost reports that no member has a file that a segment's damaged object could be made of. The fetcher of package
// catchup calls it.
func (s *Scrubber) ObjectLost(id string) {
	s.mu.Lock()
	if b := s.damagedObjects[id]; b != nil {
		b.fileRequested, b.retryAt = false, time.Time{}
	}
	for _, f := range s.watched[findingKey{whatObject, id}] {
		f.Reason += "; no member that answers has a file of the object's length"
	}
	s.mu.Unlock()
	s.wakeWaiters()
}

func (s *Scrubber) appendDamagedObjects(out []nodeapi.Damage) []nodeapi.Damage {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, b := range s.damagedObjects {
		problem := "it was deleted to be made anew"
		if b.damage != nil {
			problem = nodeapi.Line(b.damage.Error())
		}
		out = append(out, nodeapi.Damage{Segment: id, What: whatObject, Problem: problem, Code: condition.Corrupt})
	}
	return out
}
