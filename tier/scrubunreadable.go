package tier

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// An unreadable object does not stop the pass. It is retried with its own backoff. The pass pauses
// only if several consecutive objects are unreadable, which indicates a store failure.

// maxUnreadable limits the objects that are retried before the next pass.
const maxUnreadable = 64

// unreadablePolicy returns the backoff for rereading one object.
func unreadablePolicy() objstore.Backoff { return objstore.Backoff{Base: scrubPause, Max: time.Hour} }

// recordUnreadable schedules a retry for an object.
func (s *Scrubber) recordUnreadable(r manifest.Recorded, err error) {
	id, now := objectID(r), s.host.Now()
	s.mu.Lock()
	p := s.unreadable[id]
	if p == nil {
		p = &backoff{}
		if len(s.unreadable) < maxUnreadable {
			s.unreadable[id] = p
		}
	}
	p.failures++
	after, _ := objstore.Temporary(err)
	wait := unreadablePolicy().Delay(p.failures, min(after, time.Hour), 1)
	p.until = now.Add(wait)
	if s.unreadableStreak.recordFailure(id, err) {
		s.objects.due = now.Add(scrubPause)
	}
	s.mu.Unlock()
	s.log.Warn("failed to read object for scrubbing; will retry", "object", r.Object.Name, "error", err, "retry_in", wait)
}

// clearUnreadable records that an object was read or no longer needs to be.
func (s *Scrubber) clearUnreadable(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unreadableStreak = nil
	delete(s.unreadable, id)
}

// retryAfterOutage ends the backoffs of objects and digest lists when the daemon reaches the store
// again. Their failures would otherwise be reported for up to hours after the outage.
func (s *Scrubber) retryAfterOutage(now time.Time) {
	if s.daemon == nil {
		return
	}
	s.daemon.mu.Lock()
	isFailing := s.daemon.isStoreFailing()
	s.daemon.mu.Unlock()
	hasRecovered := s.wasStoreFailing && !isFailing
	s.wasStoreFailing = isFailing
	if !hasRecovered {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, retry := range s.unreadable {
		*retry = backoff{until: now}
	}
	for id, suspect := range s.suspectLists {
		suspect.until = now // Its failures still count, because an attempt may scan a segment.
		s.suspectLists[id] = suspect
	}
}

// unreadableStep retries an unreadable object if one is due.
func (s *Scrubber) unreadableStep(now time.Time) bool {
	s.mu.Lock()
	id := firstDue(s.unreadable, func(p *backoff) bool { return !now.Before(p.until) })
	s.mu.Unlock()
	if id == "" {
		return false
	}
	objects := s.host.Ledger().Objects()
	i := slices.IndexFunc(objects, func(r manifest.Recorded) bool { return objectID(r) == id })
	if i < 0 || !s.ReadsObjects() { // compacted, or another member now scrubs objects
		s.clearUnreadable(id)
		return true
	}
	s.scrubObject(objects[i])
	return true
}
