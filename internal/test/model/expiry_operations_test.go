package model

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/backup"
)

// runOperations draws what happens between two runs of the daily job.
func (w *expiryWorld) runOperations() {
	for _, op := range []struct {
		everyDays int // on average
		run       func()
	}{
		{2, w.writeEvent},
		{5, w.updateEvent},
		{15, w.changeRetention},
		{30, w.holdPerson},
		{70, w.holdTenant},
		{25, w.releaseHold},
		{30, w.erasePerson},
		{20, w.previewExpiry},
		{60, w.evict},
		{80, w.restart},
		{40, w.saveBackup},
		{3, w.resumeExpiry},
		{130, w.restoreAndReplay},
	} {
		if w.oneIn(op.everyDays) {
			op.run()
		}
	}
}

func (p person) subject() client.Subject { return client.Subject{Tenant: p.tenant, Name: p.name} }

func (w *expiryWorld) putEvent(p person, key string, o client.PutOptions) {
	value := fmt.Sprint("event-", len(w.events))
	w.logStep("put %s=%s of %q", key, value, p.name)
	receipt, err := w.plain.Put(w.ctx, key, []byte(value), o)
	w.must(err)
	w.events = append(w.events, &event{person: p, key: key, value: value, seq: receipt.Seq,
		written: w.now, hasSeenJump: !w.isTimeRight()})
}

func (w *expiryWorld) writeEvent() {
	p := person{tenant: pick(w.rand, expiryTenants)}
	if !w.oneIn(10) {
		p.name = pick(w.rand, expiryNames)
	}
	w.putEvent(p, fmt.Sprint(p.tenant, "/", len(w.events)), client.PutOptions{Subject: p.name})
}

// updateEvent overwrites a key. The new version ages from now, even if it inherits its subject from a
// version that is about to expire.
func (w *expiryWorld) updateEvent() {
	e := pick(w.rand, w.events)
	var o client.PutOptions
	if !e.isReadable() {
		o.Subject = e.name
	}
	w.reach("update inherited its subject", o.Subject != e.name)
	w.putEvent(e.person, e.key, o)
}

func (w *expiryWorld) changeRetention() {
	tenant, months := pick(w.rand, expiryTenants), pick(w.rand, []int{0, 1, 1, 2, 3, 13})
	isRemovalOfFirst := months == 0 && tenant == expiryTenants[0]
	// Nothing is promised about when a repeated shortening, or one by a wrong clock, takes effect.
	isRepetition := months > 0 && months == w.policies[tenant].shorter
	if !isRemovalOfFirst && !isRepetition && w.isTimeRight() {
		w.setRetention(tenant, months)
	}
}

func (w *expiryWorld) setRetention(tenant string, months int) {
	w.logStep("retention of %s: %d months", tenant, months)
	before := w.policies[tenant]
	isShorter := before.isShortenedBy(months, w.now)
	_, err := w.plain.SetRetention(w.ctx, tenant, months)
	if isShorter {
		w.wantCode(err, client.CodeConfirmationRequired)
		_, err = w.plain.ShortenRetention(w.ctx, tenant, months)
	}
	w.must(err)
	w.policies[tenant] = before.with(months, w.now)
	w.checkTenants()
	w.reach("shortened a retention", isShorter)
	w.reach("lengthened a retention", before.months > 0 && months > before.months)
	w.reach("removed a retention", before.months > 0 && months == 0)
}

func (w *expiryWorld) wantCode(err error, code client.Code) {
	w.t.Helper()
	if !client.IsCode(err, code) {
		w.t.Fatalf("%s: got %v, want %s", w.now, err, code)
	}
}

// drawPerson returns a person who has had a value, which may no longer be readable.
func (w *expiryWorld) drawPerson() person {
	return pick(w.rand, filter(w.events, func(e *event) bool { return e.name != "" })).person
}

func (w *expiryWorld) holdPerson() {
	p := w.drawPerson()
	w.logStep("hold %v", p)
	status, err := w.plain.Hold(w.ctx, p.subject())
	w.must(err)
	w.heldPeople[status.ID] = p
	w.holds[p] = true
}

func (w *expiryWorld) holdTenant() {
	tenant := pick(w.rand, expiryTenants)
	w.logStep("hold %s", tenant)
	_, err := w.plain.HoldTenant(w.ctx, tenant)
	w.must(err)
	w.holds[person{tenant: tenant}] = true
}

func (w *expiryWorld) releaseHold() {
	if len(w.holds) == 0 {
		return
	}
	byName := func(a, b person) int { return cmp.Compare(a.tenant+"/"+a.name, b.tenant+"/"+b.name) }
	w.release(pick(w.rand, slices.SortedFunc(maps.Keys(w.holds), byName)))
}

func (w *expiryWorld) release(p person) {
	w.logStep("release %v", p)
	var err error
	if p.name == "" {
		_, err = w.plain.ReleaseTenant(w.ctx, p.tenant)
	} else {
		_, err = w.plain.Release(w.ctx, p.subject())
	}
	w.must(err)
	delete(w.holds, p)
}

func (w *expiryWorld) erasePerson() {
	p := w.drawPerson()
	events := filter(w.events, func(e *event) bool { return e.person == p && !e.isErased })
	if len(events) == 0 {
		return
	}
	w.logStep("erase %v", p)
	_, err := w.verifying.Erase(w.ctx, p.subject())
	if w.isHeld(p) {
		w.wantCode(err, client.CodeLegalHold)
		w.reach("hold rejected an erasure", true)
	} else {
		w.must(err)
		w.wasErased[p] = true
		for _, e := range events {
			e.isErased = true
			w.reach("erased a person after an expiry", e.isExpired)
		}
	}
	w.checkEvents(w.plain)
	w.checkPeople()
}

// previewExpiry checks that a dry run counts the values without a subject, and expires nothing.
func (w *expiryWorld) previewExpiry() {
	result, err := w.job.Expire(w.ctx, client.ExpiryOptions{DryRun: true})
	w.must(err)
	for _, got := range result.Tenants {
		plain := filter(w.events, func(e *event) bool { return e.person == person{tenant: got.Tenant} })
		if got.Unencrypted != uint64(len(plain)) {
			w.t.Fatalf("%s: got %+v, want %d values without a subject", w.now, got, len(plain))
		}
	}
	w.checkEvents(w.plain)
}

func (w *expiryWorld) saveBackup() {
	w.logStep("back up")
	_, err := backup.Take(w.ctx, w.backup.store, backup.Options{Client: w.plain, TakeOver: w.backup.needsTakeOver})
	w.must(err)
	w.backup.needsTakeOver = false
	w.saved = w.clone()
	w.savedAt = w.now
}

// restoreSaved loses everything since the latest backup, except the list of erasures and holds that it returns.
func (w *expiryWorld) restoreSaved() []client.SubjectStatus {
	w.logStep("restore")
	var statuses []client.SubjectStatus
	for status, err := range w.plain.Subjects(w.ctx) {
		w.must(err)
		statuses = append(statuses, status)
	}
	w.server.stop()
	w.server = w.startFromBackup()
	w.backup.needsTakeOver = true
	w.trust.originKey = w.fetchKey()
	w.trust.missedRestores++
	w.verifying = w.connect(w, w.trust.originKey)
	return statuses
}

func (w *expiryWorld) restoreAndReplay() {
	statuses := w.restoreSaved()
	lostHolds := w.holds
	w.expiryOracle = w.saved.clone()
	w.isPaused = true
	_, err := w.job.Expire(w.ctx, client.ExpiryOptions{})
	w.wantCode(err, client.CodeExpiryBlocked)

	entries := w.readEvents(w.plain)
	for _, e := range w.events {
		e.missedRuns += w.now.Sub(w.savedAt)
		w.reach("replayed an expiry", e.isExpired && !entries[e.seq].Erased)
	}
	for _, status := range statuses {
		w.replay(status)
	}
	for p := range lostHolds { // A replay releases no hold.
		w.reach("replayed a tenant's hold", p.name == "" && !w.holds[p])
		w.holds[p] = true
	}
	w.checkEvents(w.verifying)
	w.checkPeople()
	w.checkTenants()
}

// replay repeats one status. A personal hold that was released after the backup is back, and blocks
// that, so the admin releases it again as the manual says. A tenant's hold must not block a replay.
func (w *expiryWorld) replay(status client.SubjectStatus) {
	_, err := w.plain.ReplaySubject(w.ctx, status)
	if p, isKnown := w.heldPeople[status.ID]; isKnown && w.holds[p] && client.IsCode(err, client.CodeLegalHold) {
		w.release(p)
		_, err = w.plain.ReplaySubject(w.ctx, status)
	}
	w.must(err)
}

func (w *expiryWorld) resumeExpiry() {
	if w.isPaused {
		w.logStep("resume")
		w.must(w.plain.ResumeExpiry(w.ctx))
		w.isPaused = false
	}
}
