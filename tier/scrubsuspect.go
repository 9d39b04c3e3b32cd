package tier

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A read that meets damage in an object fails, and the scrubber of the same node checks that object next, and the meta tail
// that is kept of it. Every node does this, not the leader alone: the leader may have the segment's file and never read the
// object.

// ObjectDamaged reports damage that a read has met in an object. Any goroutine may call it.
func (s *Scrubber) ObjectDamaged(err error) {
	if id := damagedSegment(err, s.store); id != "" {
		s.addSuspect(id)
	}
}

// damagedSegment returns the segment whose object an error is about; empty when that is not known.
func damagedSegment(err error, store objstore.Store) string {
	if cold := (*ledger.ColdError)(nil); errors.As(err, &cold) {
		return cold.Segment
	}
	var corrupt *vfs.CorruptError
	if store == nil || !errors.As(err, &corrupt) {
		return ""
	}
	p, err := objstore.ParseSegmentName(strings.TrimPrefix(corrupt.File, store.Name()+"/"))
	if err != nil {
		return ""
	}
	return tlog.SegmentID(p.FirstSeq, p.LastSeq)
}

// addSuspect has a segment checked next, or scrubPause after its last check. Any goroutine may call it.
func (s *Scrubber) addSuspect(id string) {
	now := s.host.Now()
	s.mu.Lock()
	_, known := s.suspects[id]
	if known = known || s.damagedObjects[id] != nil; !known {
		s.suspects[id] = now
		if until := s.checkedUntil[id]; now.Before(until) {
			s.suspects[id] = until
		}
	}
	s.mu.Unlock()
	if !known {
		s.log.Warn("a read met damage in an object, which is looked at", "segment", id)
		wake(s.wake)
	}
}

// suspectStep checks the object and the meta tail of a suspected segment, if one is due.
func (s *Scrubber) suspectStep(now time.Time) bool {
	s.mu.Lock()
	id := firstDue(s.suspects, func(at time.Time) bool { return !now.Before(at) })
	delete(s.suspects, id)
	maps.DeleteFunc(s.checkedUntil, func(_ string, until time.Time) bool { return !now.Before(until) })
	if id != "" {
		s.checkedUntil[id] = now.Add(scrubPause)
	}
	s.mu.Unlock()
	if id == "" {
		return false
	}
	copies := s.host.Ledger().Copies()
	if i := slices.IndexFunc(copies, func(c ledger.Copy) bool { return c.ID == id && c.Meta }); i >= 0 {
		if f, _ := s.checkFile(s.ctx, copies[i], s.pace); f != nil {
			s.unwatch(whatMeta, f)
		}
	}
	if o, outdated := s.host.Ledger().Outdated(id); outdated && s.store != nil {
		s.checkOutdated(id, o)
		return true
	}
	objects := s.host.Ledger().Objects()
	if i := slices.IndexFunc(objects, func(r manifest.Recorded) bool { return objectID(r) == id }); i >= 0 && s.store != nil {
		f, err := s.checkObject(s.ctx, objects[i], s.pace)
		if f != nil {
			s.unwatch(whatObject, f)
		}
		if err != nil && s.ctx.Err() == nil {
			s.addSuspect(id) // it is checked again after a pause
		}
	}
	return true
}

// checkOutdated checks an object whose segment the other members have merged. Only members that lag behind the merge still
// need the object, and this is one of them. No member can repair it, because none has the segment's file any more. If it is
// damaged, this member takes over the merge's own object, once that is good. When that cannot be, the member fails, and takes
// over the state of another one at its next start.
func (s *Scrubber) checkOutdated(id string, o manifest.Object) {
	damage, err := s.confirmDamage(s.ctx, o, s.pace)
	switch _, outdated := s.host.Ledger().Outdated(id); {
	case !outdated || s.ctx.Err() != nil:
	case err != nil || damage != nil && s.hasGoodMerge(id):
		s.addSuspect(id) // it is checked again after a pause
	case damage != nil && len(s.host.OtherMembers()) > 0:
		s.metrics.copies.WithLabelValues(whatObject).Inc()
		damage.Reason = "the segment is merged elsewhere and was not here, which takes this object: " + damage.Reason
		s.host.Fail(damage)
	}
}

// hasGoodMerge says whether the merge that has taken in a segment has a good object, as far as this member knows. If another
// member leads, that one repairs a damaged object. If this member leads, it has no file to repair it from, so the object must
// prove good now.
func (s *Scrubber) hasGoodMerge(id string) bool {
	first, last, err := tlog.ParseSegmentID(id)
	if err != nil {
		return false
	}
	now, ok := s.host.Ledger().Holder(manifest.Range{FirstSeq: first, LastSeq: last})
	if !ok || !now.Object.Exists() {
		return false
	}
	if !s.ReadsObjects() || !s.HasDamagedObject(objectID(now)) {
		return true
	}
	damage, err := s.readObject(s.ctx, now.Object, s.pace)
	if damage == nil && err == nil { // another leader has repaired it
		s.MarkGood(objectID(now))
	}
	return damage == nil
}
