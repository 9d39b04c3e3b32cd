package tier

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/vfs"
)

// repairWait is how long Pass waits for the repairs it started.
const repairWait = 30 * time.Second

// findings holds the findings whose repair a caller is waiting for. Scrubber.mu guards the map and
// the findings' fields.
type findings map[findingKey][]*nodeapi.ScrubFinding

type findingKey struct{ what, segment string }

// watchFinding registers f to be updated when the copy that it describes is repaired. Call
// unwatchFinding to unregister it.
func (s *Scrubber) watchFinding(what string, f *nodeapi.ScrubFinding) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := findingKey{what, f.Segment}
	s.watched[key] = append(s.watched[key], f)
}

func (s *Scrubber) unwatchFinding(what string, f *nodeapi.ScrubFinding) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := findingKey{what, f.Segment}
	s.watched[key] = slices.DeleteFunc(s.watched[key], func(o *nodeapi.ScrubFinding) bool { return o == f })
	if len(s.watched[key]) == 0 {
		delete(s.watched, key)
	}
}

// reportCorruption counts and logs a finding.
func (s *Scrubber) reportCorruption(what string, f *nodeapi.ScrubFinding, corruption error) {
	s.metrics.findings.WithLabelValues(what).Inc()
	s.log.Error("scrubber found corruption", "what", what, "segment", f.Segment, "error", corruption)
}

// describeCorruption sets f's offset and reason from err.
func (s *Scrubber) describeCorruption(f *nodeapi.ScrubFinding, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f.Offset, f.Reason = corruptionDetails(err)
}

// corruptionDetails returns the offset and reason in err.
func corruptionDetails(err error) (offset int64, reason string) {
	if corrupt := (*vfs.CorruptError)(nil); errors.As(err, &corrupt) {
		return corrupt.Offset, corrupt.Reason
	}
	return 0, err.Error()
}

// addReason appends to a finding's reason.
func (s *Scrubber) addReason(f *nodeapi.ScrubFinding, reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f.Reason += "; " + reason
}

// recordRepair counts and logs the replacement of a corrupt copy, and marks its findings as
// repaired.
func (s *Scrubber) recordRepair(what string, f *nodeapi.ScrubFinding, from string) {
	s.metrics.repairs.WithLabelValues(what, repairSource(from)).Inc()
	s.log.Warn("corruption repaired", "what", what, "segment", f.Segment, "from", from)
	s.markRepaired(what, f, from)
}

// markRepaired marks f and all watched findings for the same copy as repaired.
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
	notify(s.wake)
}

// awaitRepair waits while a finding's repair is in progress, and returns a copy of the finding.
func (s *Scrubber) awaitRepair(ctx context.Context, what string, f *nodeapi.ScrubFinding) nodeapi.ScrubFinding {
	defer s.unwatchFinding(what, f)
	for {
		// Order matters: a repair that ends after this line closes changed, and it marks the
		// finding before UnderRepair becomes false.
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

// UnderRepair reports whether the repair of a segment's file or object is in progress or is due for
// a retry. It is safe for concurrent use.
func (s *Scrubber) UnderRepair(what, id string) bool {
	if what == whatObject {
		s.mu.Lock()
		defer s.mu.Unlock()
		b := s.corruptObjects[id]
		return s.retrying == id || (b != nil && (b.fileRequested || (!b.retryAt.IsZero() && !s.host.Now().Before(b.retryAt))))
	}
	return what == whatFile && s.host.Repairing(id)
}
