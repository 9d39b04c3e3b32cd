package model

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

const daysPerSeed = 200

// The first tenant always has a retention, so that the daily job always has work.
var (
	expiryTenants = []string{"acme", "globex", "initech"}
	expiryNames   = []string{"ann", "ben", "zoe"}
)

// A clockJump puts the node's clock ahead, for one run of the job or permanently.
type clockJump struct {
	days        int
	isCorrected bool
}

// The even seeds take turns at clockJumps, so that the default seeds have each of them.
var clockJumps = []clockJump{{3653, true}, {3653, false}, {45, true}, {45, false}, {5, true}}

// expirySituations are like situations, for TestExpiryModel.
var expirySituations = []string{
	"lengthened a retention", "shortened a retention", "removed a retention", "update inherited its subject",
	"expired a value", "expired a value older than its policy", "expired under a shortened retention",
	"expired a value of an erased person", "erased a person after an expiry", "hold rejected an erasure",
	"personal hold kept a due value", "tenant's hold kept a due value",
	"jump expired a value early", "stall", "expired after a stall",
	"pause kept a due value", "replayed a tenant's hold", "replayed an expiry", "expired after a restore",
}

// An expiryWorld is a world that lives through months. It sets the node's wall clock, because ticking
// through that much virtual time would take hours.
type expiryWorld struct {
	*world
	expiryOracle
	job *client.Client // has the role expirer

	now        time.Time     // the true time
	nextRun    time.Time     // of the daily job
	clockError time.Duration // by which the node's clock is ahead
	wasErased  map[person]bool
	heldPeople map[string]person // all who were ever held, by subject id
	isPaused   bool

	saved   expiryOracle // as of the latest backup
	savedAt time.Time
}

func TestExpiryModel(t *testing.T) { runSeeds(t, defaultSeeds, expirySituations, runExpirySeed) }

func runExpirySeed(t *testing.T, seed uint64, reached map[string]int) {
	w := newExpiryWorld(t, seed, reached)
	jumpDay := -1
	if seed%2 == 0 {
		jumpDay = 30 + w.rand.IntN(daysPerSeed/2)
	}
	schedule := w.now
	for today := range daysPerSeed {
		// A job starts up to an hour after its scheduled time.
		schedule = schedule.Add(day)
		w.nextRun = schedule.Add(time.Duration(w.rand.IntN(60)) * time.Minute)
		if today == jumpDay {
			w.runJobAfterJump(clockJumps[seed/2%uint64(len(clockJumps))])
		} else {
			w.runJob()
		}
		w.setTime(w.now.Add(time.Duration(2+w.rand.IntN(20)) * time.Hour))
		w.runOperations()
		w.setTime(w.nextRun)
	}
	w.checkEvents(w.verifying)
	w.checkPeople()
	w.auditServer()
}

func newExpiryWorld(t *testing.T, seed uint64, reached map[string]int) *expiryWorld {
	w := &expiryWorld{
		world:        newWorld(t, seed, reached, func(w *world) { w.config.subjects = expiryNames }),
		expiryOracle: expiryOracle{policies: map[string]policy{}, holds: map[person]bool{}},
		heldPeople:   map[string]person{},
		wasErased:    map[person]bool{},
	}
	if w.adminKey == "" {
		w.protect(seed)
		w.verifying = w.connect(w, w.trust.originKey)
	}
	w.job = w.connectAs(w.addKey("expiry", "expirer"), w)
	w.setTime(drawStart(w.rand))
	for _, tenant := range expiryTenants {
		_, err := w.plain.CreateTenant(w.ctx, tenant)
		w.must(err)
		w.putEvent(person{tenant, expiryNames[0]}, tenant+"/first", client.PutOptions{Subject: expiryNames[0]})
	}
	w.setRetention(expiryTenants[0], 1+w.rand.IntN(3))
	w.saveBackup()
	return w
}

// drawStart returns a full hour in one of four years, one of which is a leap year.
func drawStart(r *rand.Rand) time.Time {
	return time.Date(2027, time.January, 1+r.IntN(4*365), r.IntN(24), 0, 0, 0, time.UTC)
}

// setTime sets the true time, and the node's clock with it.
func (w *expiryWorld) setTime(now time.Time) {
	w.now = now
	w.wallOffset.Store(int64(time.Until(now) + w.clockError))
}

// logStep is like logf, with the true time.
func (w *expiryWorld) logStep(format string, args ...any) {
	w.t.Helper()
	w.logf(w.now.Format(time.DateTime)+" "+format, args...)
}

// runJobAfterJump sets the clock ahead before the daily job.
func (w *expiryWorld) runJobAfterJump(jump clockJump) {
	w.clockError = time.Duration(jump.days) * day
	w.logStep("the clock jumps by %d days; corrected: %t", jump.days, jump.isCorrected)
	w.setTime(w.now)
	for _, e := range w.events {
		e.hasSeenJump = true
	}
	w.writeEvent()
	for range 3 { // A retried job must not multiply the cost.
		w.runJob()
	}
	if jump.isCorrected {
		w.aheadUntil = w.now.Add(w.clockError)
		w.clockError = 0
	}
}

// runJob runs the daily job, and checks what it has expired and what it has left.
func (w *expiryWorld) runJob() {
	result, err := w.job.Expire(w.ctx, client.ExpiryOptions{})
	isStalled := w.aheadUntil.Sub(w.now) > day/2
	if w.isPaused || isStalled {
		w.checkBlockedJob(err, isStalled)
		return
	}
	w.must(err)
	affected := map[person]bool{}
	entries := w.readEvents(w.plain)
	for _, e := range filter(w.events, (*event).isReadable) {
		if entries[e.seq].Erased {
			w.acceptExpiry(e, entries[e.seq])
			affected[e.person] = true
		} else {
			w.acceptSurvival(e)
		}
	}
	reported := 0
	for _, tenant := range result.Tenants {
		reported += tenant.Expired
	}
	if reported < len(affected) {
		w.t.Fatalf("%s: the job reports %d subjects, but has expired values of %v", w.now, reported, affected)
	}
	w.checkExpiryStatus(false)
	if reported > 0 {
		w.checkEvents(w.verifying)
		w.checkPeople()
	}
}

func (w *expiryWorld) checkBlockedJob(err error, isStalled bool) {
	if !client.IsCode(err, client.CodeExpiryBlocked) {
		w.t.Fatalf("%s: paused %t, stalled %t, but the job returned %v", w.now, w.isPaused, isStalled, err)
	}
	w.checkExpiryStatus(isStalled)
	w.checkEvents(w.plain)
	w.reach("stall", isStalled)
	for _, e := range w.events {
		e.missedRuns += day
		w.reach("pause kept a due value", w.isPaused && e.isReadable() && w.mayExpire(e, w.now))
	}
}

// acceptExpiry records that the job has made e unreadable, if the oracle allows that.
func (w *expiryWorld) acceptExpiry(e *event, entry *client.Entry) {
	w.logStep("expired %s", e.value)
	if !w.mayExpire(e, w.now) {
		w.failEvent(e, "has expired early or under a hold")
	}
	if !entry.Expired {
		w.failEvent(e, "is reported as erased, and not as expired")
	}
	e.isExpired = true
	p := w.policies[e.tenant]
	w.reach("expired a value", true)
	w.reach("expired a value older than its policy", e.written.Before(p.since))
	w.reach("expired under a shortened retention", p.monthsAt(w.now) < p.months)
	w.reach("expired a value of an erased person", w.wasErased[e.person])
	w.reach("jump expired a value early", !w.isDue(e, w.now))
	w.reach("expired after a stall", !w.aheadUntil.IsZero())
	w.reach("expired after a restore", w.trust.missedRestores > 0)
}

// acceptSurvival checks that the job was allowed to leave e readable.
func (w *expiryWorld) acceptSurvival(e *event) {
	if w.mustExpire(e, w.now, w.nextRun) {
		w.failEvent(e, "expires late")
	}
	isLongDue := w.isDue(e, w.now.Add(-longestMonth))
	w.reach("personal hold kept a due value", isLongDue && w.holds[e.person])
	w.reach("tenant's hold kept a due value", isLongDue && w.holds[person{tenant: e.tenant}])
}
