package tier

import (
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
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

// A lagLimiter tracks the oldest write that the archive lacks, and publishes it in time.
type lagLimiter struct {
	*env
	refills *refiller
	archive *publisher

	lagState
}

// lagState is the leader's view of the oldest write that the archive lacks. Only Step changes it.
type lagState struct {
	published, size uint64 // the sizes of the archive and the ledger at the last search
	oldest          Write
	isFound         bool
	dueSince        time.Time // since when a sealed write has been due for publication; zero if none is
}

// findUnpublishedWrite updates the state. It may read a segment, so the caller must not hold mu.
func (j *lagLimiter) findUnpublishedWrite() {
	j.mu.Lock()
	lag, published := j.lagState, j.archive.published.size
	isTracked := j.isLeader() && !j.access.readOnly && (j.archive.known || published > 0)
	j.mu.Unlock()
	switch size := j.host.Ledger().NextSeq(); {
	case !isTracked:
		lag = lagState{}
	case published != lag.published || (!lag.isFound && size != lag.size):
		lag.published, lag.size = published, size
		lag.oldest, lag.isFound = FindWrite(j.host.Ledger(), published)
	}
	j.mu.Lock()
	j.lagState = lag
	j.mu.Unlock()
}

// archiveLag returns the age of the oldest write that the archive lacks, or 0.
func (j *lagLimiter) archiveLag(now time.Time) time.Duration {
	if !j.isFound || j.oldest.Seq < j.archive.published.size {
		return 0
	}
	return j.host.Overdue(now, j.oldest.Seq, j.oldest.Time, 0)
}

// advance starts the publication that the oldest unpublished write needs, without waiting for a round.
// It leaves the uploads and the publication a tenth of Options.MinAge.
func (j *lagLimiter) advance(now time.Time) {
	sealed, lag := j.host.Ledger().Candidate(), j.archiveLag(now)
	isOldEnough := lag != 0 && lag >= j.opts.MinAge-j.opts.MinAge/10-pollInterval
	isSealed := sealed != nil && sealed.TreeSize > j.oldest.Seq
	if !isOldEnough || !isSealed {
		j.dueSince = time.Time{}
	} else if j.dueSince.IsZero() {
		j.dueSince = now
	}
	if j.isCatchingUp(now) && !j.refills.hasGaps() { // with a gap, each step would retry
		j.archive.scheduleIfComplete()
	}
}

// isCatchingUp reports whether every segment is due because of the archive's lag.
func (j *lagLimiter) isCatchingUp(now time.Time) bool {
	if j.dueSince.IsZero() {
		return false
	}
	// Without Options.MinAge, one round uploads all segments, and the next publishes them. Under steady
	// writes, however, a compaction can replace them in between, round after round. Part of the grace
	// of the problem report is left for catching up, so that this causes no alert.
	haveRoundsFailed := now.Sub(j.dueSince) >= 2*j.opts.Interval+overdueAfter/2
	return j.opts.MinAge > 0 || haveRoundsFailed
}

// problem reports an archive that lags by more than Options.MinAge, and does not catch up.
func (j *lagLimiter) problem(now time.Time) condition.Report {
	lag, grace := j.archiveLag(now), overdueAfter+2*j.opts.Interval
	if j.dueSince.IsZero() || now.Sub(j.dueSince) < grace || lag <= max(j.opts.MinAge, grace) {
		return condition.Report{}
	}
	return condition.Report{Code: condition.ArchiveOverdue, Message: fmt.Sprintf(
		"the archive lacks the entries from seq %d on, the oldest for %v, although tier.policy.min_age is %v",
		j.oldest.Seq, lag.Round(time.Second), j.opts.MinAge)}
}
