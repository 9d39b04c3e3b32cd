package subject

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// refreshLater calls Refresh as it runs once cacheTTL has passed.
func (m member) refreshLater() error {
	expired := *m.ring.Load()
	expired.expires = time.Unix(1, 0)
	m.ring.Store(&expired)
	m.refreshAt = expired.expires
	return m.Refresh(m.t.Context())
}

func TestKeysInUseOutlastAnOutage(t *testing.T) {
	l, s := newMemLedger(), newSite()
	writer, reader := newMember(t, l, s), newMember(t, l, s)
	v := writer.write("alice", "1")
	reader.expect(v, "1")
	s.isDown = true
	for _, m := range []member{writer, reader} {
		m.checkStore = func(ctx context.Context) error { return m.WithProbe(ctx, func(*Probe) error { return nil }) }
		for range 3 {
			if m.refreshLater() == nil {
				t.Fatal("the outage is not reported")
			}
		}
		m.expect(v, "1")
		m.expect(m.write("alice", "2"), "2")
	}
}

func TestRefreshDropsIdleAndLostKeys(t *testing.T) {
	s, ctx := newSite(), t.Context()
	m := newMember(t, newMemLedger(), s)
	used, lost := m.write("alice", "1"), m.write("bob", "2")
	m.write("carol", "3")
	testkit.NoError(t, s.Delete(ctx, keyObject(lost.envelope.Key)))
	for _, want := range []int{2, 1, 1} {
		if err := m.refreshLater(); err != nil || m.Cached() != want {
			t.Fatalf("%d subjects are cached, want %d: %v", m.Cached(), want, err)
		}
		m.expect(used, "1")
	}
	testkit.NoError(t, s.Delete(ctx, m.ring.Load().object()))
	m.refreshLater()
	if _, _, err := m.tryWrite("alice", "4"); !errors.Is(err, errNoKeyring) || m.Cached() > 0 {
		t.Errorf("a write after the loss of the store: %v", err)
	}
}

// coldHistory is a ledger whose entries cannot be read.
type coldHistory struct{ *memLedger }

func (coldHistory) ScanSubjectKeys(_ context.Context, from uint64, _ func(erasure.KeyID) error) (uint64, error) {
	return from, errors.New("the cold tier is down")
}

func TestErasureDuringAnOutage(t *testing.T) {
	for _, isCold := range []bool{false, true} {
		l, s, ctx := newMemLedger(), newSite(), t.Context()
		m := newMember(t, l, s)
		first := m.write("alice", "1")
		newMember(t, l.clone(), s).erase(first) // a failover loses this erasure
		second := newMember(t, l, s).write("alice", "2")
		l.used = []erasure.KeyID{first.envelope.Key, second.envelope.Key}
		if isCold {
			m.index.History = coldHistory{l}
		} else {
			m.ForgetAll()
		}
		s.isDown = true
		typo, _, err := m.Identify(ctx, "Alice")
		testkit.NoError(t, err)
		if _, err := m.Erase(ctx, typo); errors.Is(err, ErrUnknown) == isCold || l.Erasure().HasStatuses() {
			t.Fatalf("cold %t: the erasure of an unknown name: %v", isCold, err)
		}
		if pending := m.eraseLater(second); pending.Cause == nil {
			t.Errorf("cold %t: %+v", isCold, pending)
		}
		s.isDown = false
		later := m.write("alice", "3")
		if err := m.Resume(ctx); err != nil || m.hasKey(second) || len(l.Erasure().Pending) > 0 {
			t.Errorf("cold %t: resume: %v, with %v", isCold, err, m.objectNames())
		}
		m.expect(later, "3")
	}
}
