package subject

import (
	"context"
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// Members may have joined with copies of the store, which an erasure does not reach.
func TestUnsharedStoreStopsWritesAndErasures(t *testing.T) {
	l := newMemLedger()
	m := newMember(t, l, newMemStore())
	v := m.write("alice", "1")
	errUnshared := errors.New("too few members can read it")
	m.checkStore = func(context.Context) error { return errUnshared }
	if _, _, err := m.tryWrite("alice", "2"); !errors.Is(err, errUnshared) {
		t.Errorf("a write with a cached key: %v", err)
	}
	if _, err := m.Erase(t.Context(), v.envelope.Key.Subject); !errors.Is(err, errUnshared) || len(l.Erasure().Pending) != 1 {
		t.Errorf("erase: %v, with %d pending", err, len(l.Erasure().Pending))
	}
	if m.expectErased(v); m.hasKey(v) {
		t.Error("the member's own store still has the key")
	}
}

func TestRestoredHoldBringsNoKeyBack(t *testing.T) {
	l, objects := newMemLedger(), newMemStore()
	m := newMember(t, l, objects)
	v := m.write("alice", "1")
	m.SetHold(t.Context(), v.envelope.Key.Subject, true)
	backup, held := backUp(t, m), newMember(t, l.clone(), objects)
	m.SetHold(t.Context(), v.envelope.Key.Subject, false)
	m.erase(v)
	for _, o := range backup {
		_, err := held.Restore(t.Context(), o)
		testkit.NoError(t, err)
	}
	if held.hasKey(v) {
		t.Error("a key was restored next to its tombstone")
	}
}

func TestReplayOnLedgerOlderThanItsKeyStore(t *testing.T) {
	objects, empty := newMemStore(), newMemStore()
	v := newMember(t, newMemLedger(), objects).write("alice", "1")
	id, status := v.envelope.Key.Subject, erasure.Status{Erased: 1}
	m := newMember(t, newMemLedger(), objects)
	if _, err := m.Replay(t.Context(), id, status); err != nil || m.hasKey(v) {
		t.Errorf("the key was not destroyed: %v", err)
	}
	// A new keyring would keep the store's backup from being restored.
	_, err := newMember(t, newMemLedger(), empty).Replay(t.Context(), id, status)
	if page, _ := empty.List(t.Context(), "", "", 0); err != ErrUnknown || len(page.Objects) > 0 {
		t.Errorf("with an empty store: %v, %v", err, page.Objects)
	}
}
