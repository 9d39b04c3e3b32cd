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

// revocations is the leader's progress in publishing revocations.
type revocations struct {
	// through is the size that the archive must reach, or 0. seen is the newest revision of the
	// access keys for which the daemon was woken. Neither requires Daemon.mu.
	through, seen atomic.Uint64
	// levelThrough is like through, for the feature level.
	levelThrough atomic.Uint64

	compared      keyComparison   // the last one; repeating it would give the same result
	comparedLevel levelComparison // likewise
	request       *request        // the latest attempt, or nil
	began         time.Time       // when that attempt began
}

// A keyComparison identifies the inputs from which revocations.through is derived.
type keyComparison struct {
	revision  uint64
	published string // name of the manifest object
	sealed    *manifest.State
}

// A levelComparison identifies the inputs from which revocations.levelThrough is derived.
type levelComparison struct {
	level, published uint16
	sealed           *manifest.State
}

// urgentSize returns the size that the archive must reach without waiting for the policy, or 0.
func (r *revocations) urgentSize() uint64 { return max(r.through.Load(), r.levelThrough.Load()) }

// compareLevels sets levelThrough if a published or sealed state has a lower feature level than the
// cluster. The caller must hold mu.
func (t *Daemon) compareLevels() {
	r, l, was := &t.revocations, t.host.Ledger(), &t.archive.published
	c := levelComparison{t.host.Status().Members.Level, was.level, l.Candidate()}
	// A seal captures the level only if there is an entry to seal.
	canSeal := l.NextSeq() > was.size
	if c == r.comparedLevel || !t.archive.known || !canSeal {
		return
	}
	r.comparedLevel = c
	isPublishedLower := was.size > 0 && was.level < c.level
	isSealedLower := c.sealed != nil && c.sealed.TreeSize > was.size && levelOf(c.sealed) < c.level
	isSealedCurrent := c.sealed != nil && c.sealed.TreeSize > was.size && !isSealedLower
	switch {
	case isSealedCurrent && (isPublishedLower || r.levelThrough.Load() > 0):
		r.levelThrough.Store(c.sealed.TreeSize)
	case isPublishedLower || isSealedLower:
		r.levelThrough.Store(l.NextSeq())
		t.host.WakeRaftLoop()
	}
}

// publishRevocations starts a request if the archive lacks a revocation or a feature level that is
// sealed. The caller must hold mu.
func (t *Daemon) publishRevocations(now time.Time) {
	r, l, was := &t.revocations, t.host.Ledger(), &t.archive.published
	if !t.IsLeader() || !t.access.usable {
		r.through.Store(0)
		r.levelThrough.Store(0)
		r.compared, r.comparedLevel = keyComparison{}, levelComparison{}
		return
	}
	c := keyComparison{l.Access().Revision(), was.manifest, l.Candidate()}
	if c != r.compared && c.revision > max(was.size, r.through.Load()) && t.archive.known {
		r.compared = c
		if (was.size > 0 && l.RevokedSince(was.keys)) || (c.sealed != nil && l.RevokedSince(c.sealed.Access)) {
			r.through.Store(c.revision)
			t.host.WakeRaftLoop()
		}
	}
	t.compareLevels()
	switch through := r.urgentSize(); {
	case was.size >= through:
		r.through.Store(0)
		r.levelThrough.Store(0)
		r.request = nil
	case c.sealed != nil && c.sealed.TreeSize >= through && r.mayRetry(now):
		if t.running[jobPublish] == 0 {
			t.archive.candidate = c.sealed // The request uploads all of its segments.
		}
		r.request, r.began = t.newRequest(false), now
		t.requests = append(t.requests, r.request)
	}
}

// mayRetry reports whether another attempt may begin.
func (r *revocations) mayRetry(now time.Time) bool {
	if r.request == nil {
		return true
	}
	wait := pollInterval
	if r.request.err != nil {
		wait = revocationRetry
	}
	return r.request.stage == stageEnded && now.Sub(r.began) >= wait
}

// revocationSeals returns the command that seals an unpublished revocation, and wakes the daemon if
// the access keys have changed. It is lock-free.
func (t *Daemon) revocationSeals() []ledger.MaintenanceCommand {
	l := t.host.Ledger()
	if revision := l.Access().Revision(); t.revocations.seen.Swap(revision) != revision {
		t.Wake()
	}
	return l.DueSealsThrough(t.revocations.urgentSize())
}
