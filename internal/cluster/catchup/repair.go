package catchup

import (
	"errors"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/ledger"
)

// A read that finds corruption in a segment file fails, and the node fetches the whole file from
// another member while it keeps running. The state is unaffected. The node stops only if Apply
// needs the corrupt segment, and then rebuilds its state at the next start.

// Repair schedules the repair of a segment whose file or object is corrupt. It is safe for
// concurrent use.
func (s *Copier) Repair(id, problem string) {
	s.mu.Lock()
	// Copy the map, because the fetcher reads it without the lock.
	damaged := make(map[string]string, len(s.damaged)+1)
	maps.Copy(damaged, s.damaged)
	damaged[id] = problem
	s.damaged = damaged
	s.mu.Unlock()
	wake(s.fetchWoken)
}

// beginRepair starts fetching one corrupt segment. Segments are tried round-robin, so an
// unavailable one does not delay the others.
func (s *Copier) beginRepair() bool {
	now := s.opts.Now()
	s.retryAt = now.Add(fetchPause) // backoff that applies if a step below fails
	peers := s.opts.Peers()
	damaged := s.repairableSegments(len(peers) > 0)
	if len(damaged) == 0 {
		return false
	}
	s.repairing = nextAfter(damaged, s.repairing)
	encoded, index, err := s.opts.Ledger.Snapshot()
	if err != nil {
		return false
	}
	staging, err := s.opts.Ledger.Stage(encoded, ledger.StageOptions{Suspect: map[string]bool{s.repairing: true},
		SyncBytes: s.syncBytes()})
	if err != nil {
		s.opts.Logger.Warn("cannot repair corrupt segment yet; retrying", "segment", s.repairing, "error", err,
			"retry_in", fetchPause)
		return false
	}
	s.setCurrent(Goal{Index: index, Peers: peers, repair: true})
	s.manifest.index = index
	s.staging, s.phase, s.retryAt = staging, phaseExamine, now
	s.origins = make(map[string]string)
	s.opts.Logger.Info("repairing corrupt segment", "segment", s.repairing, "damaged", len(damaged))
	s.setProgress("repairing corrupt segments")
	return true
}

// nextAfter returns the ID that follows last in a non-empty set, wrapping around.
func nextAfter(ids map[string]bool, last string) string {
	sorted := slices.Sorted(maps.Keys(ids))
	i, found := slices.BinarySearch(sorted, last)
	if found {
		i++
	}
	return sorted[i%len(sorted)]
}

// repairableSegments returns the corrupt segments that can be fetched from another member or from
// an object. It also adds each such object to the manifest on disk.
func (s *Copier) repairableSegments(members bool) map[string]bool {
	s.mu.Lock()
	damaged := s.damaged
	s.mu.Unlock()
	out := make(map[string]bool, len(damaged))
	for _, id := range slices.Sorted(maps.Keys(damaged)) {
		if err := s.opts.Ledger.ListObject(id); err == nil || members || errors.Is(err, ledger.ErrNoSegment) {
			out[id] = true // a compacted segment needs no source, and its repair simply ends
		}
	}
	return out
}

// finishRepair replaces the corrupt files with the fetched ones.
func (s *Copier) finishRepair() error {
	repaired, origins := s.staging.Suspects(), s.origins
	if err := s.opts.Ledger.Repair(s.staging); err != nil {
		return err
	}
	s.setReporting(repaired) // before clearCorrupt, so that Repairing stays true throughout
	s.clearCorrupt(repaired)
	s.reset()
	for _, id := range slices.Sorted(maps.Keys(repaired)) {
		s.opts.Repaired(id, origins[id])
	}
	s.setReporting(nil)
	return nil
}

// setReporting sets the segments for which Options.Repaired is being called.
func (s *Copier) setReporting(repaired map[string]bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reporting = repaired
}

// clearCorrupt removes segments from the repair set.
func (s *Copier) clearCorrupt(settled map[string]bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	damaged := make(map[string]string)
	for id, problem := range s.damaged {
		if !settled[id] {
			damaged[id] = problem
		}
	}
	s.damaged = damaged
}

// Repairing reports whether a segment's repair may still succeed, or has succeeded and is being
// reported. It is safe for concurrent use.
func (s *Copier) Repairing(id string) bool {
	if s.repairableSegments(len(s.opts.Peers()) > 0)[id] {
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reporting[id] // read last, because it is set before the segment leaves the repair set
}

// hasOtherRepairs reports whether more than one segment needs repair.
func (s *Copier) hasOtherRepairs() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.damaged) > 1
}

// AwaitsRepair reports whether a segment still needs repair. It is safe for concurrent use.
func (s *Copier) AwaitsRepair(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, is := s.damaged[id]
	return is
}

// PendingRepairs returns the segments that need repair and the reason for each. The caller must not
// modify the map.
func (s *Copier) PendingRepairs() map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.damaged
}
