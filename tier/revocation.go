package tier

import (
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// Archive readers and restored ledgers use the access keys of the published state. If the ledger
// revokes access that a published or sealed state allows, the leader therefore does not wait for
// the tiering policy. It seals the memtable that contains the revocation, and then starts a request
// that uploads and publishes everything. The leader detects an unpublished revocation by comparing
// these states with the ledger, so a new leader continues the work.
//
// A higher feature level is published in the same way. A restore has the level of the published state,
// and would otherwise lack the features that the operator relies on, such as fencing the original.

// revocationRetry is the time between attempts while the store fails. It does not grow, because
// readers accept the revoked key until an attempt succeeds.
const revocationRetry = 3 * time.Second

// A revocationTracker is the leader's progress in publishing revocations.
type revocationTracker struct {
	*env
	archive  *publisher
	requests *requestQueue

	// through is the size that the archive must reach, or 0. seen is the newest revision of the
	// access keys for which the daemon was woken. Neither requires mu.
	through, seen atomic.Uint64
	// levelThrough is like through, for the feature level.
	levelThrough atomic.Uint64

	compared      keyComparison   // the last one; repeating it would give the same result
	comparedLevel levelComparison // likewise
	request       *request        // the latest attempt, or nil
	began         time.Time       // when that attempt began
}

// A keyComparison identifies the inputs from which through is derived.
type keyComparison struct {
	revision  uint64
	published string // name of the manifest object
	sealed    *manifest.State
}

// A levelComparison identifies the inputs from which levelThrough is derived.
type levelComparison struct {
	level, published uint16
	sealed           *manifest.State
}

// urgentSize returns the size that the archive must reach without waiting for the policy, or 0. It
// does not require mu.
func (j *revocationTracker) urgentSize() uint64 { return max(j.through.Load(), j.levelThrough.Load()) }

// isWaitingForSeal reports whether something must be published, but no attempt has begun.
func (j *revocationTracker) isWaitingForSeal() bool { return j.urgentSize() > 0 && j.request == nil }

// compareLevels sets levelThrough if a published or sealed state has a lower feature level than the
// cluster.
func (j *revocationTracker) compareLevels() {
	l, was := j.host.Ledger(), &j.archive.published
	c := levelComparison{j.host.Status().Members.Level, was.level, l.Candidate()}
	// A seal captures the level only if there is an entry to seal.
	canSeal := l.NextSeq() > was.size
	if c == j.comparedLevel || !j.archive.known || !canSeal {
		return
	}
	j.comparedLevel = c
	isPublishedLower := was.size > 0 && was.level < c.level
	isSealedLower := c.sealed != nil && c.sealed.TreeSize > was.size && levelOf(c.sealed) < c.level
	isSealedCurrent := c.sealed != nil && c.sealed.TreeSize > was.size && !isSealedLower
	switch {
	case isSealedCurrent && (isPublishedLower || j.levelThrough.Load() > 0):
		j.levelThrough.Store(c.sealed.TreeSize)
	case isPublishedLower || isSealedLower:
		j.levelThrough.Store(l.NextSeq())
		j.host.WakeRaftLoop()
	}
}

// advance starts a request if the archive lacks a revocation or a feature level that is
// sealed.
func (j *revocationTracker) advance(now time.Time) {
	l, was := j.host.Ledger(), &j.archive.published
	if !j.isLeader() || !j.access.usable {
		j.through.Store(0)
		j.levelThrough.Store(0)
		j.compared, j.comparedLevel = keyComparison{}, levelComparison{}
		return
	}
	c := keyComparison{l.Access().Revision(), was.manifest, l.Candidate()}
	if c != j.compared && c.revision > max(was.size, j.through.Load()) && j.archive.known {
		j.compared = c
		if (was.size > 0 && l.RevokedSince(was.keys)) || (c.sealed != nil && l.RevokedSince(c.sealed.Access)) {
			j.through.Store(c.revision)
			j.host.WakeRaftLoop()
		}
	}
	j.compareLevels()
	switch through := j.urgentSize(); {
	case was.size >= through:
		j.through.Store(0)
		j.levelThrough.Store(0)
		j.request = nil
	case c.sealed != nil && c.sealed.TreeSize >= through && j.mayRetry(now):
		j.archive.preferState(c.sealed) // The request uploads all of its segments.
		j.request, j.began = j.requests.add(false, time.Time{}), now
	}
}

// mayRetry reports whether another attempt may begin.
func (j *revocationTracker) mayRetry(now time.Time) bool {
	if j.request == nil {
		return true
	}
	wait := pollInterval
	if j.request.err != nil {
		wait = revocationRetry
	}
	return j.request.stage == stageEnded && now.Sub(j.began) >= wait
}

// sealCommands returns the command that seals an unpublished revocation, and wakes the daemon if
// the access keys have changed. It is lock-free.
func (j *revocationTracker) sealCommands() []ledger.MaintenanceCommand {
	l := j.host.Ledger()
	if revision := l.Access().Revision(); j.seen.Swap(revision) != revision {
		notify(j.wake)
	}
	return l.DueSealsThrough(j.urgentSize())
}
