package subject

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

const week = 7 * 24 * time.Hour

// A site is a key store with a clock, which counts its requests.
type site struct {
	*objstore.Mem
	now      time.Time
	requests int
	isDown   bool
}

func newSite() *site {
	s := &site{now: time.Unix(1_800_000_000, 0)}
	s.Mem = objstore.NewMem(objstore.MemOptions{Now: func() time.Time { return s.now }, Faults: func(objstore.Request) (f objstore.Fault) {
		if s.requests++; s.isDown {
			f.Kind = objstore.Overloaded
		}
		return f
	}})
	return s
}

// A fakeOwner keeps what was written before takenAt, unless that is zero.
type fakeOwner struct {
	*site
	takenAt, erasedAt time.Time
	successor         string
	err               error
}

func (o *fakeOwner) Check(context.Context) error               { return o.err }
func (o *fakeOwner) Refresh(context.Context)                   {}
func (o *fakeOwner) IsRejection(err error) bool                { return errors.Is(err, errNotOwner) }
func (o *fakeOwner) Deadline(erasure.KeyID) (time.Time, error) { return o.erasedAt.Add(week), nil }
func (o *fakeOwner) Now() time.Time                            { return o.now }
func (o *fakeOwner) Successor() string                         { return o.successor }

func (o *fakeOwner) KeptUntil(written time.Time) (time.Time, error) {
	if written.Before(o.takenAt) {
		return o.takenAt.Add(week), o.err
	}
	return time.Time{}, o.err
}

// takeOver returns a member of a cluster that takes the store an hour later.
func (s *site) takeOver(t *testing.T, l Ledger, successor string) (member, *fakeOwner) {
	s.now = s.now.Add(time.Hour)
	m, o := newMember(t, l, s), &fakeOwner{site: s, takenAt: s.now, erasedAt: s.now.Add(time.Hour), successor: successor}
	m.owner, m.store.checkWrite, s.now = o, o.Check, o.erasedAt
	return m, o
}

func (m member) eraseLater(v storedValue) *PendingError {
	m.t.Helper()
	s, err := m.Erase(m.t.Context(), v.envelope.Key.Subject)
	pending, ok := errors.AsType[*PendingError](err)
	if !ok || !s.IsPending() {
		m.t.Fatalf("erase: %+v, %v; want it pending", s, err)
	}
	m.expectErased(v)
	return pending
}

func (m member) expectOrdered(v storedValue) {
	m.t.Helper()
	got, err := m.read(v)
	if missing, ok := errors.AsType[*MissingKeyError](err); !ok || !missing.IsDestroyed {
		m.t.Fatalf("read %q, %v; want a missing key", got, err)
	}
}

func (m member) expectSweep(want SweepResult) {
	m.t.Helper()
	if got, err := m.Sweep(m.t.Context()); got != want || err != nil {
		m.t.Fatalf("sweep: %+v, %v; want %+v", got, err, want)
	}
}

// The new owner may destroy its own keys at any time.
func TestFormerOwnerUsesOnlyKeptKeys(t *testing.T) {
	l, s := newMemLedger(), newSite()
	newMember(t, l, s).write("alice", "1")
	former := newMember(t, l.clone(), s)
	m, owner := s.takeOver(t, l, "rehearsal")
	m.write("bob", "2")
	former.owner = &fakeOwner{site: s, takenAt: owner.takenAt, err: errNotOwner}
	former.store.checkWrite = former.owner.Check
	former.expect(former.write("alice", "3"), "3")
	if _, _, err := former.tryWrite("bob", "4"); !errors.Is(err, errNotOwner) {
		t.Errorf("a write with the new owner's key: %v", err)
	}
}

// A returningOwner has been cut off from the store, and learns the truth only from its next check.
type returningOwner struct {
	*fakeOwner
	truth fakeOwner
}

func (o *returningOwner) Check(context.Context) error {
	*o.fakeOwner = o.truth
	return o.err
}

func TestOwnerChecksForATakeoverAfterAnOutage(t *testing.T) {
	l, s := newMemLedger(), newSite()
	newMember(t, l, s).write("alice", "1")
	before := l.clone()
	m, owner := s.takeOver(t, l, "rehearsal")
	m.write("bob", "2")

	outage := &objstore.Error{Op: "get", Temporary: true, Err: errors.New("no route to the store")}
	for _, c := range []struct {
		name, subject string
		truth         fakeOwner
		want          error
	}{
		{"the new owner's key", "bob", fakeOwner{site: s, takenAt: owner.takenAt, err: errNotOwner}, errNotOwner},
		{"a kept key", "alice", fakeOwner{site: s, takenAt: owner.takenAt, err: errNotOwner}, nil},
		{"no takeover", "bob", fakeOwner{site: s}, nil},
		{"the record stays unreadable", "bob", fakeOwner{site: s, err: outage}, outage},
	} {
		former := newMember(t, before.clone(), s)
		returning := &returningOwner{&fakeOwner{site: s, err: outage}, c.truth}
		former.owner, former.store.checkWrite = returning, returning.fakeOwner.Check
		if _, _, err := former.tryWrite(c.subject, "3"); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, err, c.want)
		}
	}
}

func TestErasureKeepsOnlyOlderKeysUntilTheWaitEnds(t *testing.T) {
	for name, end := range map[string]func(*fakeOwner){
		"the wait ends":    func(o *fakeOwner) { o.takenAt = time.Time{} },
		"another takeover": func(o *fakeOwner) { o.takenAt, o.now = o.now.Add(week/2), o.erasedAt.Add(week) },
	} {
		t.Run(name, func(t *testing.T) {
			l, s, ctx := newMemLedger(), newSite(), t.Context()
			old := newMember(t, l, s).write("alice", "1")
			cutOff := l.clone()
			cutOff.isCutOff = true
			m, owner := s.takeOver(t, l, "")
			if until := m.eraseLater(old).Until; !until.Equal(owner.takenAt.Add(week)) {
				t.Errorf("the key is kept until %v", until)
			}
			newer, other := m.write("alice", "2"), m.write("bob", "3")
			m.eraseLater(newer)
			if m.erase(other); !m.hasKey(old) || m.hasKey(newer) || m.hasKey(other) {
				t.Fatalf("the store has %v", m.objectNames())
			}
			if d, err := m.Describe(ctx, old.envelope.Key.Subject); err != nil || !d.KeptUntil.Equal(owner.takenAt.Add(week)) {
				t.Errorf("describe: %+v, %v", d, err)
			}
			newMember(t, cutOff, s).expectOrdered(old)
			m.expectSweep(SweepResult{})

			m.ForgetAll() // as on a new leader
			testkit.NoError(t, m.Resume(ctx))
			s.requests = 0
			if err := m.Resume(ctx); err != nil || s.requests > 0 || !m.hasKey(old) {
				t.Fatalf("resume during the wait: %v, after %d requests", err, s.requests)
			}
			end(owner)
			if err := m.Resume(ctx); err != nil || m.hasKey(old) || len(l.Erasure().Pending) > 0 {
				t.Errorf("resume after the wait: %v, with %v", err, m.objectNames())
			}
		})
	}
}

func TestRestoredLedgerFollowsOrders(t *testing.T) {
	for _, ownership := range []error{nil, errNotOwner} {
		l, s := newMemLedger(), newSite()
		v := newMember(t, l, s).write("alice", "1")
		backup := l.clone()
		moved, _ := s.takeOver(t, l, "")
		moved.eraseLater(v)

		restored, owner := s.takeOver(t, backup, "restored")
		owner.err = ownership
		restored.expectOrdered(v)
		if r, err := restored.Sweep(t.Context()); r.Recorded != 1 || !errors.Is(err, ownership) {
			t.Errorf("sweep: %+v, %v", r, err)
		}
		if restored.expectErased(v); !restored.hasKey(v) {
			t.Error("the kept key was destroyed")
		}
	}
}

func TestLedgerOlderThanItsFirstSubjectRecordsErasures(t *testing.T) {
	s := newSite()
	m := newMember(t, newMemLedger(), s)
	m.erase(m.write("alice", "1"))
	restored, _ := s.takeOver(t, newMemLedger(), "restored")
	restored.expectSweep(SweepResult{Recorded: 1})
	if erased, err := restored.FindErased(t.Context(), []string{"alice"}, false); err != nil || !erased[0] {
		t.Errorf("got %v, %v", erased, err)
	}
}

func TestFormerOwnerWithdrawsTheOrdersOfARehearsal(t *testing.T) {
	for _, successor := range []string{"", "restored-last-year"} {
		l, s := newMemLedger(), newSite()
		production, _ := s.takeOver(t, l, successor)
		v := production.write("alice", "1")
		production.expectSweep(SweepResult{Live: 1})
		rehearsal, _ := s.takeOver(t, l.clone(), "rehearsal")
		rehearsal.eraseLater(v)

		production, owner := s.takeOver(t, l, successor)
		owner.err = errNotOwner
		production.expectSweep(SweepResult{Live: 1})
		production.expect(v, "1")
		owner.err = nil
		production.expectSweep(SweepResult{Live: 1, Withdrawn: 1})
		restored, _ := s.takeOver(t, l.clone(), "restored-later")
		restored.expectSweep(SweepResult{Live: 1})
		restored.expect(v, "1")
	}
}

func TestRestoredTombstoneDoesNotEndTheWait(t *testing.T) {
	l, s := newMemLedger(), newSite()
	v := newMember(t, l, s).write("alice", "1")
	m, _ := s.takeOver(t, l, "restored")
	tombstone := Tombstone(v.envelope.Key.Subject, 1)
	_, err := m.Restore(t.Context(), tombstone)
	testkit.NoError(t, err)
	if m.expectErased(v); !m.hasKey(v) || slices.Contains(m.objectNames(), tombstone.Name) {
		t.Errorf("the store has %v", m.objectNames())
	}
}

func TestHeldKeyThatMustWaitDoesNotStopARestore(t *testing.T) {
	l, s, ctx := newMemLedger(), newSite(), t.Context()
	before := newMember(t, l, s)
	held, deleted := before.commit("alice"), before.commit("bob")
	rehearsal := newMember(t, l.clone(), s)
	_, err := before.SetHold(ctx, held.envelope.Key.Subject, true)
	testkit.NoError(t, err)
	backup := backUp(t, before)
	rehearsal.erase(held)
	testkit.NoError(t, s.Delete(ctx, keyObject(deleted.envelope.Key)))

	m, owner := s.takeOver(t, l, "")
	restore := func() {
		_, err := m.Restore(ctx, backup...)
		testkit.NoError(t, err)
	}
	allow := m.store.checkDestroy
	m.store.checkDestroy = deny
	restore()
	m.expect(deleted, "bob")
	m.expectSweep(SweepResult{Live: 1, Held: 1})
	m.expectMissing(Listing, 1)

	owner.takenAt = time.Time{}
	m.store.checkDestroy = allow
	restore()
	m.expect(held, "alice")
}
