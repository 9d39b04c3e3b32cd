package tier

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// An object that cannot be read does not stop the pass: the others are read, and it is tried again after a pause of its own,
// which grows. The pass pauses only when several objects in a row cannot be read, because then the store fails.

// maxUnreadable bounds the objects that are tried again before the next pass.
const maxUnreadable = 64

// unreadablePolicy gives the pauses between tries to read one object.
func unreadablePolicy() objstore.Backoff { return objstore.Backoff{Base: scrubPause, Max: time.Hour} }

// recordUnreadable schedules another try to read an object.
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
	if s.unreadableStreak.failed(id, err) {
		s.objects.due = now.Add(scrubPause)
	}
	s.mu.Unlock()
	s.log.Warn("an object cannot be read again now; it is tried again", "object", r.Object.Name, "error", err, "retry_in", wait)
}

// clearUnreadable records that an object was read, or need not be.
func (s *Scrubber) clearUnreadable(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unreadableStreak = nil
	delete(s.unreadable, id)
}

// unreadableStep tries to read an object again that could not be read, if one is due.
func (s *Scrubber) unreadableStep(now time.Time) bool {
	s.mu.Lock()
	id := firstDue(s.unreadable, func(p *backoff) bool { return !now.Before(p.until) })
	s.mu.Unlock()
	if id == "" {
		return false
	}
	objects := s.host.Ledger().Objects()
	i := slices.IndexFunc(objects, func(r manifest.Recorded) bool { return objectID(r) == id })
	if i < 0 || !s.ReadsObjects() { // merged, or another member reads them now
		s.clearUnreadable(id)
		return true
	}
	s.scrubObject(objects[i])
	return true
}
