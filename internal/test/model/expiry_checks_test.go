package model

import (
	"time"

	"github.com/scribe-ledger/scribe/client"
)

func (w *expiryWorld) failEvent(e *event, problem string) {
	w.t.Helper()
	end, _ := w.timeOf(e, w.now)
	w.t.Fatalf("%s: %s of %v %s\nwritten %s, its time is %s (%d months), held: %t, jump: %t, missed runs: %s",
		w.now.Format(time.DateTime), e.value, e.person, problem, e.written.Format(time.DateTime), end.Format(time.DateTime),
		w.policies[e.tenant].monthsAt(w.now), w.isHeld(e.person), e.hasSeenJump, e.missedRuns)
}

// readEvents returns the entries of all tenants by seq. Expiry removes none of them.
func (w *expiryWorld) readEvents(c *client.Client) map[uint64]*client.Entry {
	entries := map[uint64]*client.Entry{}
	for _, tenant := range expiryTenants {
		for e, err := range c.Entries(w.ctx, client.EntriesOptions{Prefix: tenant + "/"}) {
			w.must(err)
			entries[e.Seq] = e
		}
	}
	for _, e := range w.events {
		if entries[e.seq] == nil {
			w.failEvent(e, "is not listed")
		}
	}
	return entries
}

// checkEvents checks that exactly those events are readable that the oracle says are.
func (w *expiryWorld) checkEvents(c *client.Client) {
	w.t.Helper()
	entries := w.readEvents(c)
	for _, e := range w.events {
		got := entries[e.seq]
		switch {
		case e.isReadable() && (string(got.Value) != e.value || got.Subject != e.name):
			w.failEvent(e, "is not readable")
		case !e.isReadable() && (!got.Erased || len(got.Value) > 0):
			w.failEvent(e, "is readable again")
		case e.isExpired && !e.isErased && !got.Expired:
			w.failEvent(e, "is no longer reported as expired")
		}
	}
}

// checkPeople checks that erasures, and only erasures, make a person count as erased.
func (w *expiryWorld) checkPeople() {
	for _, tenant := range expiryTenants {
		var puts []client.BatchOp
		for _, name := range expiryNames {
			puts = append(puts, client.BatchOp{Op: client.OpPut, Key: tenant + "/new", Subject: name})
		}
		isErased, err := w.plain.FindErasedPuts(w.ctx, puts)
		w.must(err)
		for i, name := range expiryNames {
			if p := (person{tenant, name}); isErased[i] != w.wasErased[p] {
				w.t.Fatalf("%s: %v counts as erased: %t", w.now, p, isErased[i])
			}
		}
	}
}

// checkTenants checks the months and holds that an admin sees before resuming expiry.
func (w *expiryWorld) checkTenants() {
	for _, name := range expiryTenants {
		got, err := w.plain.Tenant(w.ctx, name)
		w.must(err)
		months := 0
		if got.Retention != nil {
			months = got.Retention.Months
		}
		hasWrongMonths := w.isTimeRight() && months != w.policies[name].monthsAt(w.now)
		if hasWrongMonths || got.Hold != w.holds[person{tenant: name}] {
			w.t.Fatalf("%s: got %+v with %+v, want %+v", w.now, got, got.Retention, w.policies[name])
		}
	}
}

// checkExpiryStatus checks what doctor and the alert see after the daily job.
func (w *expiryWorld) checkExpiryStatus(isStalled bool) {
	status, err := w.plain.Status(w.ctx)
	w.must(err)
	got := status.Expiry
	if got == nil || got.IsPaused != w.isPaused || got.StalledUntil.IsZero() == isStalled {
		w.t.Fatalf("%s: paused %t, stalled %t, but the status is %+v", w.now, w.isPaused, isStalled, got)
	}
	if isOverdue := got.Overdue > 0; !w.isPaused && isOverdue != isStalled {
		w.t.Fatalf("%s: stalled %t, but %d tenants are overdue", w.now, isStalled, got.Overdue)
	}
}

// isTimeRight reports whether both the node's clock and the ledger's time are the true time.
func (w *expiryWorld) isTimeRight() bool { return w.clockError == 0 && w.now.After(w.aheadUntil) }
