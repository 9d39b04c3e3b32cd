package tier

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/vfs"
)

// repairWait is how long Pass waits for the repairs that it has begun.
const repairWait = 30 * time.Second

// findings are those whose repair a caller is waiting for. Scrubber.mu guards them and all their fields.
type findings map[findingKey][]*nodeapi.ScrubFinding

type findingKey struct{ what, segment string }

// watch has a finding updated by every repair of its copy, until unwatch is called.
func (s *Scrubber) watch(what string, f *nodeapi.ScrubFinding) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := findingKey{what, f.Segment}
	s.watched[key] = append(s.watched[key], f)
}

func (s *Scrubber) unwatch(what string, f *nodeapi.ScrubFinding) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := findingKey{what, f.Segment}
	s.watched[key] = slices.DeleteFunc(s.watched[key], func(o *nodeapi.ScrubFinding) bool { return o == f })
	if len(s.watched[key]) == 0 {
		delete(s.watched, key)
	}
}

// reportDamage counts and logs damage that was found.
func (s *Scrubber) reportDamage(what string, f *nodeapi.ScrubFinding, damage error) {
	s.metrics.findings.WithLabelValues(what).Inc()
	s.log.Error("the scrubber found damage", "what", what, "segment", f.Segment, "error", damage)
}

// describeDamage fills in what the damage is.
func (s *Scrubber) describeDamage(f *nodeapi.ScrubFinding, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f.Offset, f.Reason = damageOf(err)
}

// damageOf returns where damage is, and what it is.
func damageOf(err error) (offset int64, reason string) {
	if corrupt := (*vfs.CorruptError)(nil); errors.As(err, &corrupt) {
		return corrupt.Offset, corrupt.Reason
	}
	return 0, err.Error()
}

// addReason adds to the description of a finding.
func (s *Scrubber) addReason(f *nodeapi.ScrubFinding, reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f.Reason += "; " + reason
}

// recordRepair counts and logs that a damaged copy was replaced by a good one, and marks its findings as repaired.
func (s *Scrubber) recordRepair(what string, f *nodeapi.ScrubFinding, from string) {
	s.metrics.repairs.WithLabelValues(what, repairSource(from)).Inc()
	s.log.Warn("damage repaired", "what", what, "segment", f.Segment, "from", from)
	s.markRepaired(what, f, from)
}

// markRepaired marks a finding, and all watched ones of the same copy, as repaired.
func (s *Scrubber) markRepaired(what string, f *nodeapi.ScrubFinding, from string) {
	s.mu.Lock()
	f.Repaired, f.From = true, from
	for _, o := range s.watched[findingKey{what, f.Segment}] {
		o.Repaired, o.From = true, from
	}
	s.mu.Unlock()
	s.wakeWaiters()
}

// wakeWaiters wakes awaitRepair and Step.
func (s *Scrubber) wakeWaiters() {
	s.mu.Lock()
	close(s.repairEnded)
	s.repairEnded = make(chan struct{})
	s.mu.Unlock()
	wake(s.wake)
}

// awaitRepair waits for the repair of a finding while that is under way, and returns the finding as it is then.
func (s *Scrubber) awaitRepair(ctx context.Context, what string, f *nodeapi.ScrubFinding) nodeapi.ScrubFinding {
	defer s.unwatch(what, f)
	for {
		// The order matters: a repair that ends after this line closes changed, and it marks the finding before UnderRepair
		// turns false.
		s.mu.Lock()
		changed := s.repairEnded
		s.mu.Unlock()
		pending := s.UnderRepair(what, f.Segment)
		s.mu.Lock()
		out := *f
		s.mu.Unlock()
		if out.Repaired || !pending || s.host.Manual {
			if pending && !out.Repaired {
				out.Reason += "; it is being repaired"
			}
			return out
		}
		select {
		case <-changed:
		case <-ctx.Done():
			out.Reason += "; it is being repaired"
			return out
		}
	}
}

// UnderRepair says whether the repair of a segment's file or object is under way or will be tried again. Any goroutine may
// call it.
func (s *Scrubber) UnderRepair(what, id string) bool {
	if what == whatObject {
		s.mu.Lock()
		defer s.mu.Unlock()
		b := s.damagedObjects[id]
		return s.retrying == id || b != nil && (b.fileRequested || !b.retryAt.IsZero() && !s.host.Now().Before(b.retryAt))
	}
	return what == whatFile && s.host.Repairing(id)
}
