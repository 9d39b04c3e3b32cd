package model

import (
	"maps"
	"slices"
	"time"
)

// This file states what expiry promises, in true time. It deliberately knows nothing of periods,
// generations or the node's clock.

const (
	day             = 24 * time.Hour
	longestMonth    = 31 * day
	shorteningDelay = 7 * day
)

// A person is a subject of a tenant. As the target of a hold, a person without a name stands for the
// whole tenant.
type person struct{ tenant, name string }

// An event is one version of a key. Its person has no name if it has no subject.
type event struct {
	person
	key, value string
	seq        uint64
	written    time.Time
	isErased   bool
	isExpired  bool

	hasSeenJump bool          // the clock was wrong at some time since the write
	missedRuns  time.Duration // the time since the write in which the daily job had no lasting effect
}

func (e *event) isReadable() bool { return !e.isErased && !e.isExpired }

// A policy is a tenant's retention. With the zero value, nothing expires.
type policy struct {
	months    int
	since     time.Time
	shorter   int // replaces months at shorterAt, unless it is 0
	shorterAt time.Time
}

func (p policy) monthsAt(now time.Time) int {
	if p.shorter > 0 && !now.Before(p.shorterAt) {
		return p.shorter
	}
	return p.months
}

func (p policy) isShortenedBy(months int, now time.Time) bool {
	return months > 0 && months < p.monthsAt(now)
}

// with returns the policy after an admin has set and confirmed a number of months.
func (p policy) with(months int, now time.Time) policy {
	switch {
	case months == 0:
		return policy{}
	case p.months == 0:
		return policy{months: months, since: now}
	case p.isShortenedBy(months, now):
		return policy{months: p.monthsAt(now), since: p.since, shorter: months, shorterAt: now.Add(shorteningDelay)}
	}
	return policy{months: months, since: p.since}
}

// An expiryOracle has the facts that a restore takes back to the time of the backup.
type expiryOracle struct {
	events     []*event
	policies   map[string]policy
	holds      map[person]bool
	aheadUntil time.Time // the latest time that a wrong clock has put into the ledger
}

// clone shares the events, because a replay repeats their erasures and expiries.
func (o expiryOracle) clone() expiryOracle {
	return expiryOracle{slices.Clone(o.events), maps.Clone(o.policies), maps.Clone(o.holds), o.aheadUntil}
}

func (o expiryOracle) isHeld(p person) bool { return o.holds[p] || o.holds[person{tenant: p.tenant}] }

// timeOf returns when the retention of e ends under the policy that is in effect at now.
func (o expiryOracle) timeOf(e *event, now time.Time) (_ time.Time, canExpire bool) {
	p := o.policies[e.tenant]
	start := e.written
	if p.since.After(start) {
		start = p.since // Existing values age from when the policy is set.
	}
	return addMonths(start, p.monthsAt(now)), p.months > 0 && e.name != ""
}

// isDue reports whether the retention of e has ended, regardless of holds.
func (o expiryOracle) isDue(e *event, now time.Time) bool {
	end, canExpire := o.timeOf(e, now)
	return canExpire && !now.Before(end)
}

// mayExpire reports whether a run at now is allowed to expire e.
func (o expiryOracle) mayExpire(e *event, now time.Time) bool {
	if e.hasSeenJump {
		now = now.Add(longestMonth)
	}
	return o.isDue(e, now) && !o.isHeld(e.person)
}

// mustExpire reports whether a run at now has to expire e, because the next run would be more than a
// month and two days after its time.
func (o expiryOracle) mustExpire(e *event, now, nextRun time.Time) bool {
	end, canExpire := o.timeOf(e, now)
	deadline := addMonths(end, 1).Add(2*day + e.missedRuns)
	if e.hasSeenJump {
		deadline = deadline.Add(longestMonth)
	}
	return canExpire && !o.isHeld(e.person) && nextRun.After(deadline)
}

// addMonths counts as a contract does: one month after 31 January is the last day of February.
func addMonths(t time.Time, months int) time.Time {
	later := t.AddDate(0, months, 0)
	if later.Day() != t.Day() {
		return later.AddDate(0, 0, -later.Day())
	}
	return later
}
