package ledger

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A compaction is stuck once its attempts have failed for a time that depends on the cause. Only
// manifest.MaxMerges compactions can be pending, so the leader abandons those that are stuck.
const (
	stuckWithoutSpace     = 10 * time.Second // even evictions would not make it fit
	stuckAfterFailures    = time.Minute
	stuckAwaitingEviction = 10 * time.Minute // gigabytes may have to be uploaded first
)

var errQuorumStuck = errors.New("too few voters can build it; see the health of the other members")

// A StuckCompaction is a compaction that cannot be completed.
type StuckCompaction struct {
	manifest.Range
	Err error // why the last attempt failed
}

// compactionStalls tracks the compactions whose last attempt failed. It is safe for concurrent use.
type compactionStalls struct {
	mu     sync.Mutex
	bySpan map[manifest.Range]compactionStall // guarded by mu
}

type compactionStall struct {
	err   error
	since time.Time // the first failure
	// isStuck is set by a failure, and not by the clock, so a long attempt after one failure is safe.
	isStuck bool
}

func stuckTimeout(err error) time.Duration {
	switch {
	case errors.Is(err, errAwaitingEviction):
		return stuckAwaitingEviction
	case vfs.IsNoSpace(err):
		return stuckWithoutSpace
	}
	return stuckAfterFailures
}

// recordFailure records that an attempt to build span has failed.
func (s *compactionStalls) recordFailure(span manifest.Range, err error, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	stall, hasFailed := s.bySpan[span]
	if !hasFailed {
		stall.since = now
	}
	stall.err = err
	stall.isStuck = now.Sub(stall.since) >= stuckTimeout(err)
	if s.bySpan == nil {
		s.bySpan = make(map[manifest.Range]compactionStall)
	}
	s.bySpan[span] = stall
}

// forget drops the failures of the selected compactions.
func (s *compactionStalls) forget(selects func(manifest.Range) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.bySpan, func(span manifest.Range, _ compactionStall) bool { return selects(span) })
}

func (s *compactionStalls) listStuck() (stuck []StuckCompaction) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for span, stall := range s.bySpan {
		if stall.isStuck {
			stuck = append(stuck, StuckCompaction{span, stall.err})
		}
	}
	return stuck
}

// StuckCompactions returns, in seq order, the compactions that this member keeps failing to build. On
// a leader, it includes those that too few other voters can build (see SetCompactionLimit).
func (l *Ledger) StuckCompactions() []StuckCompaction {
	stuck := l.compactor.stalls.listStuck()
	if l.planner.isQuorumStuck.Load() {
		for _, d := range l.MergedRoots() {
			stuck = append(stuck, StuckCompaction{manifest.Range{FirstSeq: d.FirstSeq, LastSeq: d.LastSeq}, errQuorumStuck})
		}
	}
	slices.SortFunc(stuck, func(a, b StuckCompaction) int {
		return cmp.Or(cmp.Compare(a.FirstSeq, b.FirstSeq), cmp.Compare(a.LastSeq, b.LastSeq))
	})
	return stuck
}

// LacksFileToUpload reports whether a stuck compaction is recorded and has no object. It can no longer be
// abandoned, and only a member that has built its output can upload that.
func (l *Ledger) LacksFileToUpload() bool {
	return slices.ContainsFunc(l.compactor.stalls.listStuck(), func(stuck StuckCompaction) bool {
		recorded, ok := l.partition.Load().findExact(stuck.Range)
		return ok && !recorded.Object.Exists()
	})
}

// DueAbandonments returns the commands that abandon the stuck compactions that are pending. The
// compactions of RestoreCommands are never stuck, because their outputs exist already.
func (l *Ledger) DueAbandonments() (out []MaintenanceCommand) {
	for _, stuck := range l.StuckCompactions() {
		if !l.partition.Load().isCompactionPending(stuck.Range) {
			continue // the other members have completed it
		}
		l.planner.postpone(stuck.Range)
		out = append(out, MaintenanceCommand{
			Key:  MaintenanceKey{Kind: command.KindAbandon, First: stuck.FirstSeq, Last: stuck.LastSeq},
			Data: command.EncodeAbandon(stuck.Range),
		})
	}
	return out
}

// applyAbandonment cancels the compaction of exactly r, if it is pending. Its inputs stay as they are.
func (a *applier) applyAbandonment(r manifest.Range) {
	p := a.l.partition.Load()
	if !p.isCompactionPending(r) {
		return
	}
	id := tlog.SegmentID(r.FirstSeq, r.LastSeq)
	a.l.partition.Store(p.withoutCompaction(r))
	a.l.compactor.stalls.forget(func(span manifest.Range) bool { return span == r })
	a.l.files.markObsolete(id) // an earlier process may have built the output
	a.l.metrics.compactAbandoned.Inc()
	a.l.opts.Logger.Warn("stuck compaction abandoned; its segments are unchanged", "segment", id)
	a.l.notifyPartition()
}
