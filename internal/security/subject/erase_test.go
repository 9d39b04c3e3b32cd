package subject

import (
	"context"
	"errors"
	"iter"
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

func TestOnlyTheOwnersExplicitRestoreRevivesHeldKey(t *testing.T) {
	l, objects := newMemLedger(), newMemStore()
	m := newMember(t, l, objects)
	v := m.write("alice", "1")
	m.SetHold(t.Context(), v.envelope.Key.Subject, true)
	backup, held, reader := backUp(t, m), newMember(t, l.clone(), objects), newMember(t, l.clone(), objects)
	m.SetHold(t.Context(), v.envelope.Key.Subject, false)
	m.erase(v)
	_, err := held.RestoreMissing(t.Context(), streamOf(backup))
	testkit.NoError(t, err)
	reader.store.checkDestroy = deny
	_, err = reader.Restore(t.Context(), backup...)
	if reader.expectDenied("restore", err); held.hasKey(v) {
		t.Fatal("a key was restored next to its tombstone")
	}

	_, err = held.Restore(t.Context(), backup...)
	testkit.NoError(t, err)
	if r, err := held.Sweep(t.Context()); err != nil || r != (SweepResult{Live: 1}) {
		t.Errorf("the sweep: %+v, %v", r, err)
	}
	if held.expect(v, "1"); len(backUp(t, held)) != len(backup) {
		t.Error("the next backup differs")
	}
}

func streamOf(objects []Object) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		for _, o := range objects {
			if !yield(o, nil) {
				return
			}
		}
	}
}

func TestForeignKeyFailsOnlyItself(t *testing.T) {
	l := newMemLedger()
	m, other := newMember(t, l, newMemStore()), newMember(t, newMemLedger(), newMemStore())
	v := m.write("alice", "1")
	other.write("bob", "2")
	own, foreign := backUp(t, m), backUp(t, other)
	mixed := []Object{own[0], foreign[1], own[1]}
	for name, restore := range map[string]func(member) (RestoreResult, error){
		"explicit":  func(m member) (RestoreResult, error) { return m.Restore(t.Context(), mixed...) },
		"automatic": func(m member) (RestoreResult, error) { return m.RestoreMissing(t.Context(), streamOf(mixed)) },
	} {
		restored := newMember(t, l.clone(), newMemStore())
		if r, err := restore(restored); err != nil || r != (RestoreResult{Restored: 2, Rejected: 1}) {
			t.Errorf("%s: %+v, %v", name, r, err)
		}
		restored.expect(v, "1")
	}
	if _, err := m.Restore(t.Context(), foreign...); !errors.Is(err, ErrInvalidBackup) {
		t.Errorf("the backup of another key store: %v", err)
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
