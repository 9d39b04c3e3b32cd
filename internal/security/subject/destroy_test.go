package subject

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

var errNotOwner = errors.New("another cluster owns it")

func deny(context.Context) error { return errNotOwner }

func (m member) expectDenied(action string, err error) {
	m.t.Helper()
	if store, ok := errors.AsType[*StoreError](err); !ok || store.Err != errNotOwner {
		m.t.Errorf("%s: %v; want it denied", action, err)
	}
}

func (m member) objectNames() (names []string) {
	for name, err := range m.store.list(m.t.Context(), "") {
		testkit.NoError(m.t, err)
		names = append(names, name)
	}
	return names
}

func TestClusterThatMayNotWriteOnlyReads(t *testing.T) {
	l, objects, ctx := newMemLedger(), newMemStore(), t.Context()
	_, _, err := objstore.PutSame(ctx, objects, "owner", objstore.BytesBody([]byte("{}")), objstore.PutOptions{})
	testkit.NoError(t, err)
	owner := newMember(t, l, objects)
	alice, bob := owner.write("alice", "1"), owner.write("bob", "2")
	m, fresh := newMember(t, l.clone(), objects, 2, 1), newMember(t, newMemLedger(), objects)
	m.store.checkWrite, m.store.checkDestroy, fresh.store.checkWrite = deny, deny, deny
	owner.erase(bob)
	before, revision := m.objectNames(), m.ledger.Erasure().Revision

	m.expect(alice, "1")
	_, _, err = m.tryWrite("carol", "3")
	m.expectDenied("a new subject", err)
	_, _, err = fresh.tryWrite("alice", "3")
	m.expectDenied("adoption", err)
	_, err = m.Erase(ctx, alice.envelope.Key.Subject)
	m.expectDenied("erase", err)
	_, err = m.Replay(ctx, alice.envelope.Key.Subject, l.statuses[bob.envelope.Key.Subject])
	m.expectDenied("replay", err)
	_, err = m.RotateMaster(ctx)
	m.expectDenied("rotation", err)
	if m.ledger.Erasure().Revision != revision || fresh.ledger.Erasure().Revision != 0 {
		t.Error("a rejected request was recorded")
	}
	backup := backUp(t, m)
	if _, err := m.Restore(ctx, backup...); err != nil || len(backup) != 3 {
		t.Errorf("a restore of %d objects that are present: %v", len(backup), err)
	}
	if r, err := m.Sweep(ctx); err != nil || r.Recorded != 1 || len(m.ledger.Erasure().Pending) > 0 {
		t.Errorf("a sweep that changes only the ledger: %+v, %v", r, err)
	}
	if after := m.objectNames(); !slices.Equal(before, after) {
		t.Errorf("the store changed from %v to %v", before, after)
	}
}

func TestErasureWaitsForPermissionToDestroy(t *testing.T) {
	l, objects, ctx := newMemLedger(), newMemStore(), t.Context()
	v := newMember(t, l, objects).write("alice", "1")
	m := newMember(t, l, objects, 2, 1)
	m.store.checkDestroy = deny
	m.write("bob", "2")
	before := m.objectNames()
	_, err := m.Erase(ctx, v.envelope.Key.Subject)
	m.expectDenied("erase", err)
	m.expectDenied("resume", m.Resume(ctx))
	_, err = m.RotateMaster(ctx)
	m.expectDenied("rotation", err)
	_, err = m.Restore(ctx, Object{Name: tombstoneObject(v.envelope.Key.Subject, 1)})
	m.expectDenied("a restored tombstone", err)
	if after := m.objectNames(); !slices.Equal(before, after) || len(l.Erasure().Pending) != 1 {
		t.Errorf("the store changed from %v to %v, with %d pending", before, after, len(l.Erasure().Pending))
	}
	var calls atomic.Int32
	m.store.checkDestroy = func(context.Context) error { calls.Add(1); return nil }
	if err := m.Resume(ctx); err != nil || m.hasKey(v) || calls.Load() != 1 {
		t.Errorf("resume: %v, after %d checks", err, calls.Load())
	}
}
