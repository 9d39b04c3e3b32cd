package catchup

import (
	"errors"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/ledger"
)

// A read that meets damage in a segment's file fails, and the node has the whole file fetched from another member while it
// goes on. The state is not affected. Only when Apply needs the damaged segment does the node end, to rebuild its state at
// the next start.

// Repair has a segment repaired whose file or object is damaged. Any goroutine may call it.
func (s *Copier) Repair(id, problem string) {
	s.mu.Lock()
	// The map is replaced, since the fetcher reads the old one without the lock.
	damaged := make(map[string]string, len(s.damaged)+1)
	maps.Copy(damaged, s.damaged)
	damaged[id] = problem
	s.damaged = damaged
	s.mu.Unlock()
	wake(s.fetchWoken)
}

// beginRepair begins to fetch one damaged segment. The damaged segments take turns, so that one that nobody can give now
// delays no other.
func (s *Copier) beginRepair() bool {
	now := s.opts.Now()
	s.retryAt = now.Add(fetchPause) // a failure below leaves this pause
	peers := s.opts.Peers()
	damaged := s.repairable(len(peers) > 0)
	if len(damaged) == 0 {
		return false
	}
	s.repairing = nextAfter(damaged, s.repairing)
	encoded, index, err := s.opts.Ledger.Snapshot()
	if err != nil {
		return false
	}
	staging, err := s.opts.Ledger.Stage(encoded, ledger.StageOptions{Doubt: map[string]bool{s.repairing: true},
		SyncBytes: s.syncBytes()})
	if err != nil {
		s.opts.Logger.Warn("a damaged segment cannot be repaired now; it is tried again", "segment", s.repairing, "error", err,
			"retry_in", fetchPause)
		return false
	}
	s.setCurrent(Goal{Index: index, Peers: peers, repair: true})
	s.manifest.index = index
	s.staging, s.phase, s.retryAt = staging, phaseExamine, now
	s.origins = make(map[string]string)
	s.opts.Logger.Info("repairing a damaged segment", "segment", s.repairing, "damaged", len(damaged))
	s.setProgress("repairing damaged segments")
	return true
}

// nextAfter returns the id that follows last in a set that is not empty; after the greatest comes the least.
func nextAfter(ids map[string]bool, last string) string {
	sorted := slices.Sorted(maps.Keys(ids))
	i, found := slices.BinarySearch(sorted, last)
	if found {
		i++
	}
	return sorted[i%len(sorted)]
}

// repairable returns the damaged segments that can be fetched: from other members, if there are any, or from an object. It
// has the manifest on disk list such an object.
func (s *Copier) repairable(members bool) map[string]bool {
	s.mu.Lock()
	damaged := s.damaged
	s.mu.Unlock()
	out := make(map[string]bool, len(damaged))
	for _, id := range slices.Sorted(maps.Keys(damaged)) {
		if err := s.opts.Ledger.ListObject(id); err == nil || members || errors.Is(err, ledger.ErrNoSegment) {
			out[id] = true // a segment that was merged needs no source: its repair just ends
		}
	}
	return out
}

// finishRepair takes the fetched files into use.
func (s *Copier) finishRepair() error {
	repaired, origins := s.staging.Doubted(), s.origins
	if err := s.opts.Ledger.Repair(s.staging); err != nil {
		return err
	}
	s.setReporting(repaired) // before clearDamaged, or Repairing would be false in between
	s.clearDamaged(repaired)
	s.reset()
	for _, id := range slices.Sorted(maps.Keys(repaired)) {
		s.opts.Repaired(id, origins[id])
	}
	s.setReporting(nil)
	return nil
}

// setReporting sets the segments whose repair Options.Repaired is being told of.
func (s *Copier) setReporting(repaired map[string]bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reporting = repaired
}

// clearDamaged ends the repair of segments.
func (s *Copier) clearDamaged(settled map[string]bool) {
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

// Repairing says whether a segment's repair may still succeed, or has succeeded and is being reported. Any goroutine may call
// it.
func (s *Copier) Repairing(id string) bool {
	if s.repairable(len(s.opts.Peers()) > 0)[id] {
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reporting[id] // read last, since it is set before the segment leaves damaged
}

// otherRepairs says whether more than one segment is to be repaired.
func (s *Copier) otherRepairs() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.damaged) > 1
}

// AwaitsRepair says whether a segment is still to be repaired. Any goroutine may call it.
func (s *Copier) AwaitsRepair(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, is := s.damaged[id]
	return is
}

// Damaged returns the segments that are to be repaired, and what is wrong with each. The caller must not change the map.
func (s *Copier) Damaged() map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.damaged
}
