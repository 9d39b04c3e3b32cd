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

// When a read finds corruption in an object, the read fails. The node's scrubber then checks that
// object and its local meta tail before anything else. Every node does this, because the leader may
// have the segment's file and never read the object.

// ReportCorruptObject reports corruption that a read found in an object. It is safe for concurrent
// use.
func (s *Scrubber) ReportCorruptObject(err error) {
	if id := corruptSegmentID(err, s.store); id != "" {
		s.addSuspect(id)
	}
}

// corruptSegmentID returns the ID of the segment whose object is named in err, or "" if that is
// unknown.
func corruptSegmentID(err error, store objstore.Store) string {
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

// addSuspect schedules a segment to be checked next, but no sooner than scrubPause after its last
// check. It is safe for concurrent use.
func (s *Scrubber) addSuspect(id string) {
	now := s.host.Now()
	s.mu.Lock()
	_, known := s.suspects[id]
	known = known || s.corruptObjects[id] != nil
	if !known {
		s.suspects[id] = now
		if until := s.checkedUntil[id]; now.Before(until) {
			s.suspects[id] = until
		}
	}
	s.mu.Unlock()
	if !known {
		s.log.Warn("read found corruption in object; checking it", "segment", id)
		notify(s.wake)
	}
}

// suspectStep checks a suspect's object and meta tail if one is due.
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
		if f, _ := s.checkFile(s.ctx, copies[i], s.throttleRead); f != nil {
			s.unwatchFinding(whatMeta, f)
		}
	}
	if o, outdated := s.host.Ledger().Outdated(id); outdated && s.store != nil {
		s.checkOutdated(id, o)
		return true
	}
	objects := s.host.Ledger().Objects()
	if i := slices.IndexFunc(objects, func(r manifest.Recorded) bool { return objectID(r) == id }); i >= 0 && s.store != nil {
		f, err := s.checkObject(s.ctx, objects[i], s.throttleRead)
		if f != nil {
			s.unwatchFinding(whatObject, f)
		}
		if err != nil && s.ctx.Err() == nil {
			s.addSuspect(id) // recheck after a delay
		}
	}
	return true
}

// checkOutdated checks an object whose segment the other members have compacted. Only members that
// lag behind the compaction still need the object, and no member has a file from which to repair
// it. If the object is corrupt, this member adopts the compaction's output object once the output
// is intact. If adoption is impossible, it tries rebuildAbsorbed. Otherwise this member fails, and
// copies another member's state at its next start.
func (s *Scrubber) checkOutdated(id string, o manifest.Object) {
	corruption, err := s.confirmCorruption(s.ctx, o, s.throttleRead)
	switch _, outdated := s.host.Ledger().Outdated(id); {
	case !outdated || s.ctx.Err() != nil:
	case err != nil || (corruption != nil && s.hasIntactCompaction(id)):
		s.addSuspect(id) // recheck after a delay
	case corruption != nil:
		s.replaceOutdated(id, corruption)
	}
}

// replaceOutdated handles the corrupt input of a compaction whose output this member cannot adopt.
func (s *Scrubber) replaceOutdated(id string, corruption *vfs.CorruptError) {
	isAbsorbed, err := s.rebuildAbsorbed(s.ctx, id, corruption)
	switch {
	case err != nil:
		// Failing would discard this member's state, although the store may still have the entries.
		s.log.Warn("failed to rebuild segment whose object is missing; will retry", "segment", id, "error", err)
		s.addSuspect(id)
	case !isAbsorbed && len(s.host.OtherMembers()) > 0:
		s.metrics.copies.WithLabelValues(whatObject).Inc()
		corruption.Reason = "this member needs the object for a compaction that the other members have finished: " + corruption.Reason
		s.host.Fail(corruption)
	}
}

// hasIntactCompaction reports whether the compaction that absorbed a segment has an intact object,
// as far as this member knows. If another member is the leader, that member repairs a corrupt
// object. If this member is the leader, it has no file to repair from, so it reads the object now
// and requires it to be intact.
func (s *Scrubber) hasIntactCompaction(id string) bool {
	first, last, err := tlog.ParseSegmentID(id)
	if err != nil {
		return false
	}
	now, ok := s.host.Ledger().SegmentContaining(manifest.Range{FirstSeq: first, LastSeq: last})
	if !ok || !now.Object.Exists() {
		return false
	}
	if !s.ReadsObjects() || !s.HasCorruptObject(objectID(now)) {
		return true
	}
	corruption, err := s.readObject(s.ctx, now.Object, s.throttleRead)
	if corruption == nil && err == nil { // another leader repaired it
		s.MarkGood(objectID(now))
	}
	return corruption == nil
}
