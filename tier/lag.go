package tier

import (
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// The age of a segment does not limit the archive's lag, because compactions keep merging old
// entries with new ones. The leader therefore tracks the oldest write that the archive lacks. Shortly
// before that write is Options.MinAge old, it uploads and publishes all segments. It seals nothing
// for this purpose.

// overdueAfter is how long a publication that is due may take, beyond two rounds, before it is
// reported.
const overdueAfter = time.Minute

// A Write identifies an entry that is not the record of a segment.
type Write struct {
	Seq  uint64
	Time int64 // in Unix microseconds
}

// FindWrite returns the first write at or after seq, and reports whether there is one. It does not
// read the object store. If the entries cannot be read locally, it assumes a write at seq that is as
// old as its segment.
func FindWrite(l *ledger.Ledger, seq uint64) (_ Write, found bool) {
	if seq >= l.NextSeq() {
		return Write{}, false
	}
	assumed := Write{Seq: seq}
	if sealed := l.Candidate(); sealed != nil {
		g, _ := sealed.Segment(seq)
		assumed.Time = g.FirstTime
	}
	if slices.ContainsFunc(l.Placements(), func(p ledger.Placed) bool { return p.Cold && p.LastSeq >= seq }) {
		return assumed, true
	}
	it, err := l.Entries(ledger.EntriesOptions{From: seq, KeysOnly: true})
	if err != nil {
		return assumed, true
	}
	defer it.Close()
	for it.Next() {
		if e := it.Entry(); e.Op != tlog.OpSegment {
			return Write{e.Seq, e.Time}, true
		}
	}
	return assumed, it.Err() != nil
}

// lagState is the leader's view of the oldest write that the archive lacks. Only Step changes it.
type lagState struct {
	published, size uint64 // the sizes of the archive and the ledger at the last search
	oldest          Write
	isFound         bool
	dueSince        time.Time // since when a sealed write has been due for publication; zero if none is
}

// findUnpublishedWrite updates t.lag. It may read a segment, so the caller must not hold mu.
func (t *Daemon) findUnpublishedWrite() {
	t.mu.Lock()
	lag, published := t.lag, t.archive.published.size
	isTracked := t.IsLeader() && !t.access.readOnly && (t.archive.known || published > 0)
	t.mu.Unlock()
	switch size := t.host.Ledger().NextSeq(); {
	case !isTracked:
		lag = lagState{}
	case published != lag.published || (!lag.isFound && size != lag.size):
		lag.published, lag.size = published, size
		lag.oldest, lag.isFound = FindWrite(t.host.Ledger(), published)
	}
	t.mu.Lock()
	t.lag = lag
	t.mu.Unlock()
}

// archiveLag returns the age of the oldest write that the archive lacks, or 0. The caller must hold
// mu, as for the functions below.
func (t *Daemon) archiveLag(now time.Time) time.Duration {
	if !t.lag.isFound || t.lag.oldest.Seq < t.archive.published.size {
		return 0
	}
	return t.host.Overdue(now, t.lag.oldest.Seq, t.lag.oldest.Time, 0)
}

// limitLag starts the uploads and the publication that the oldest unpublished write needs, without
// waiting for a round. It leaves them a tenth of Options.MinAge.
func (t *Daemon) limitLag(now time.Time) {
	a, sealed := &t.archive, t.host.Ledger().Candidate()
	if lag := t.archiveLag(now); lag == 0 || lag < t.opts.MinAge-t.opts.MinAge/10-pollInterval ||
		sealed == nil || sealed.TreeSize <= t.lag.oldest.Seq {
		t.lag.dueSince = time.Time{}
	} else if t.lag.dueSince.IsZero() {
		t.lag.dueSince = now
	}
	if !t.isCatchingUp(now) {
		return
	}
	t.uploadsDue = true
	if t.running[jobPublish] == 0 && len(t.gaps.byName) == 0 { // with a gap, each step would retry
		state, next, _ := t.selectState(a.published, a.candidate) // the next round reports an error
		if state == nil {
			a.candidate = next
		} else if state.TreeSize > a.published.size {
			a.due = true
		}
	}
}

// isCatchingUp reports whether every segment is due because of the archive's lag.
func (t *Daemon) isCatchingUp(now time.Time) bool {
	if t.lag.dueSince.IsZero() {
		return false
	}
	// Without Options.MinAge, one round uploads all segments, and the next publishes them. Under steady
	// writes, however, a compaction can replace them in between, round after round. Part of the grace
	// of lagProblem is left for catching up, so that this causes no alert.
	haveRoundsFailed := now.Sub(t.lag.dueSince) >= 2*t.opts.Interval+overdueAfter/2
	return t.opts.MinAge > 0 || haveRoundsFailed
}

// lagProblem reports an archive that lags by more than Options.MinAge, and does not catch up.
func (t *Daemon) lagProblem(now time.Time) condition.Report {
	lag, grace := t.archiveLag(now), overdueAfter+2*t.opts.Interval
	if t.lag.dueSince.IsZero() || now.Sub(t.lag.dueSince) < grace || lag <= max(t.opts.MinAge, grace) {
		return condition.Report{}
	}
	return condition.Report{Code: condition.ArchiveOverdue, Message: fmt.Sprintf(
		"the archive lacks the entries from seq %d on, the oldest for %v, although tier.policy.min_age is %v",
		t.lag.oldest.Seq, lag.Round(time.Second), t.opts.MinAge)}
}
