package subject

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A putDenyingStore serves reads and rejects new objects.
type putDenyingStore struct{ objstore.Store }

func (putDenyingStore) Put(_ context.Context, key string, _ objstore.Body, _ objstore.PutOptions) (objstore.Object, error) {
	return objstore.Object{}, &objstore.Error{Op: "put", Key: key, Err: objstore.ErrAccessDenied}
}

func TestRejectedWriteIsReportedWhileReadsWork(t *testing.T) {
	objects := newMemStore()
	m := newMember(t, newMemLedger(), objects)
	v := m.write("alice", "1")
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	_, _ = m.store.get(canceled, "absent")
	if _, err := m.store.get(t.Context(), "absent"); !errors.Is(err, objstore.ErrNotFound) || m.RecentFailure() != nil {
		t.Fatalf("a working store: %v, %v", err, m.RecentFailure())
	}

	m.store.objects = putDenyingStore{objects}
	if _, _, err := m.tryWrite("bob", "2"); err == nil {
		t.Fatal("the write succeeded")
	}
	if !m.hasKey(v) || !errors.Is(m.RecentFailure(), objstore.ErrAccessDenied) {
		t.Errorf("after a successful read: %v", m.RecentFailure())
	}
	if err := m.store.writes.recent(time.Now().Add(failureTTL)); err != nil {
		t.Errorf("an idle node keeps reporting %v", err)
	}

	m.store.objects = objects
	if m.write("bob", "2"); m.RecentFailure() != nil {
		t.Errorf("after a successful write: %v", m.RecentFailure())
	}
}

func TestMissingFolderIsReported(t *testing.T) {
	var f lastFailure
	gone := f.record(time.Now(), &objstore.Error{Op: "list", Err: objstore.ErrNotFound})
	_ = f.record(time.Now(), &objstore.Error{Op: "get", Err: objstore.ErrNotFound})
	if err := f.recent(time.Now()); err != gone {
		t.Errorf("got %v, want %v", err, gone)
	}
}
