package subject

import (
	"errors"
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// commit is like write, and adds the entry to the ledger.
func (m member) commit(name string) storedValue {
	m.t.Helper()
	v, l := m.write(name, name), m.ledger.(*memLedger)
	l.used = append(l.used, v.envelope.Key)
	return v
}

func (m member) lose(v storedValue) {
	testkit.NoError(m.t, m.store.objects.Delete(m.t.Context(), keyObject(v.envelope.Key)))
}

func (m member) corrupt(v storedValue) {
	m.lose(v)
	testkit.NoError(m.t, m.store.put(m.t.Context(), keyObject(v.envelope.Key), []byte("garbage")))
}

func (m member) expectMissing(depth Depth, want int) {
	m.t.Helper()
	if got, err := m.FindMissing(m.t.Context(), depth); got.Keys != want || err != nil {
		m.t.Fatalf("found %d missing keys, %v; want %d", got.Keys, err, want)
	}
}

func (m member) expectLoss(o LossOptions, want LossResult) {
	m.t.Helper()
	if got, err := m.RecordLoss(m.t.Context(), o); got != want || err != nil {
		m.t.Fatalf("recorded %+v, %v; want %+v", got, err, want)
	}
}

func (m member) expectLost(v storedValue) {
	m.t.Helper()
	_, err := m.read(v)
	if missing, ok := errors.AsType[*MissingKeyError](err); !ok || !missing.IsLost {
		m.t.Fatalf("read: %v; want it lost", err)
	}
}

func TestMissingKeysAreFoundUntilRestored(t *testing.T) {
	l := newMemLedger()
	m := newMember(t, l, newMemStore())
	var values []storedValue
	for i := range 3 * maxExamples {
		values = append(values, m.commit(fmt.Sprint(i%(2*maxExamples+4))))
	}
	m.erase(values[0])
	m.expectMissing(Reading, 0)
	backup := backUp(t, m)
	values = append(values[1:2*maxExamples+1], m.commit("late"))
	for _, v := range values[1:] {
		m.lose(v)
	}
	m.corrupt(values[0])
	m.expectMissing(Listing, len(values)-1)
	m.expectMissing(Reading, len(values))
	_, err := m.Restore(t.Context(), backup...)
	testkit.NoError(t, err)
	m.expectMissing(Reading, 1)
	if l.scanned != len(l.used) {
		t.Errorf("%d entries were read %d times", len(l.used), l.scanned)
	}
}

func TestKeyIndexIsRebuilt(t *testing.T) {
	l := newMemLedger()
	m := newMember(t, l, newMemStore())
	m.lose(m.commit("alice"))
	m.expectMissing(Listing, 1)
	content, err := vfs.ReadFile(m.index.FS, m.index.path(), 1<<10)
	testkit.NoError(t, err)
	for _, corrupt := range [][]byte{nil, content[1:], append([]byte{^content[0]}, content[1:]...)} {
		testkit.NoError(t, vfs.WriteFileAtomic(m.index.FS, m.index.Dir, indexName, corrupt))
		if found, err := m.FindMissing(t.Context(), Listing); err != nil || found.Keys != 1 || found.Examples[0] != l.used[0] {
			t.Fatalf("found %+v, %v", found, err)
		}
	}
	l.used, m.missing.found = nil, Missing{} // a failover has lost the entry
	m.commit("bob")
	m.expectMissing(Listing, 0)
}

func TestLossOfSingleKeys(t *testing.T) {
	l, objects := newMemLedger(), newMemStore()
	m, other := newMember(t, l, objects), newMember(t, l, objects)
	alice, bob, carol := other.commit("alice"), other.commit("bob"), other.commit("carol")
	backup := backUp(t, m)
	m.lose(alice)
	m.corrupt(bob)
	m.expectLoss(LossOptions{IsDryRun: true}, LossResult{Keys: 2})
	m.expectMissing(Reading, 2)
	m.expectLoss(LossOptions{}, LossResult{Keys: 2})
	m.expectLoss(LossOptions{}, LossResult{})
	m.expectMissing(Reading, 0)
	other.expectLost(bob)
	m.expect(other.commit("bob"), "bob") // not with the key that the other member had cached

	m.lose(carol)
	m.expectMissing(Listing, 1) // an earlier loss does not cover it
	m.erase(alice)
	_, err := m.Restore(t.Context(), backup...)
	testkit.NoError(t, err)
	m.expectErased(alice)
	m.expect(bob, "bob")
}

func TestLossOfStoreOrMasterKey(t *testing.T) {
	for _, isStoreLost := range []bool{true, false} {
		l, objects := newMemLedger(), objstore.Store(newMemStore())
		old := newMember(t, l, objects)
		old.erase(old.commit("alice"))
		alice, bob := old.commit("alice"), old.commit("bob")
		if isStoreLost {
			objects = newMemStore()
		}
		m, before := newMember(t, l, objects, 2), l.clone()
		if _, err := m.RecordLoss(t.Context(), LossOptions{}); !isKeyringLost(err) {
			t.Fatalf("without permission to replace the store: %v", err)
		}
		if m.store.checkDestroy = deny; !isStoreLost {
			_, err := m.RecordLoss(t.Context(), LossOptions{MayReplaceStore: true})
			m.expectDenied("hiding the keyring", err)
			m = newMember(t, l, objects, 2)
		}
		m.expectLoss(LossOptions{MayReplaceStore: true}, LossResult{2, true})
		m.expectLoss(LossOptions{MayReplaceStore: true}, LossResult{})
		m = newMember(t, l, objects, 2)
		m.expectLost(alice)
		again := m.commit("alice")
		m.expect(again, "alice")
		m.expectMissing(Reading, 0)
		if _, _, err := m.Identify(t.Context(), "bob"); err != ErrUnknown {
			t.Errorf("a name of the lost store: %v", err)
		}
		restored := newMember(t, l.clone(), newMemStore(), 2)
		_, err := restored.Restore(t.Context(), backUp(t, m)...)
		testkit.NoError(t, err)
		restored.expect(again, "alice")
		if m.erase(bob); m.hasKey(bob) {
			t.Error("the lost store's key survives an erasure")
		}
		m.expectErased(bob)

		// This ledger lacks the replacement, as after a crash.
		behind := newMember(t, before, objects, 2)
		behind.expectLoss(LossOptions{MayReplaceStore: true}, LossResult{2, true})
		behind.expect(again, "alice")
		if state, err := erasure.DecodeState(before.Erasure().Encode()); err != nil || state.LostThrough != 2 || state.Losses != 1 {
			t.Errorf("decoded %+v, %v", state, err)
		}
	}
}

func TestForeignOrUnreachableStoreIsNotLost(t *testing.T) {
	l, foreign := newMemLedger(), newMemStore()
	newMember(t, l, newMemStore()).commit("alice")
	newMember(t, newMemLedger(), foreign).commit("bob")
	down := objstore.NewMem(objstore.MemOptions{Faults: func(objstore.Request) objstore.Fault { return objstore.Fault{Kind: objstore.Refused} }})
	for _, objects := range []objstore.Store{foreign, down} {
		_, err := newMember(t, l, objects).RecordLoss(t.Context(), LossOptions{MayReplaceStore: true})
		if !errors.As(err, new(*StoreError)) || l.Erasure().Losses > 0 {
			t.Errorf("got %v, and %d losses", err, l.Erasure().Losses)
		}
	}
}

// A restore keeps offering the keys of its backup until they are accepted.
func TestRestoreEndsAfterLossOfMasterKey(t *testing.T) {
	l, objects := newMemLedger(), newMemStore()
	newMember(t, l, objects).commit("alice")
	rotated := newMember(t, l, objects, 2, 1)
	_, err := rotated.RotateMaster(t.Context())
	testkit.NoError(t, err)
	backup := backUp(t, rotated)
	m := newMember(t, l, newMemStore(), 3)
	m.expectLoss(LossOptions{MayReplaceStore: true}, LossResult{1, true})
	restored, err := m.RestoreMissing(t.Context(), streamOf(backup))
	if restored.Restored != 0 || err != nil {
		t.Errorf("restored %d objects, %v", restored.Restored, err)
	}
}

func TestWipedStoreIsNotTakenForAnUnknownSubject(t *testing.T) {
	objects := objstore.NewMem(objstore.MemOptions{})
	m := newMember(t, newMemLedger(), objects)
	ann := m.write("ann", "v").envelope.Key.Subject
	m.write("bob", "v")
	for name, err := range m.store.list(t.Context(), "") {
		if err := errors.Join(err, objects.Delete(t.Context(), name)); err != nil {
			t.Fatal(err)
		}
	}
	if status, err := m.Erase(t.Context(), ann); !errors.As(err, new(*PendingError)) || !status.IsPending() {
		t.Errorf("the erasure got %+v, %v", status, err)
	}
	if _, _, err := m.tryWrite("bob", "v"); !errors.Is(err, errNoKeyring) {
		t.Errorf("a write with a cached key got %v", err)
	}
	if err := m.CheckMaster(t.Context()); !errors.Is(err, errNoKeyring) {
		t.Errorf("the check of the store got %v", err)
	}
}
