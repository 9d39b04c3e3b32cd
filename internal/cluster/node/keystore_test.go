package node

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A versionedStore is a bucket whose versioning can be turned on, and that denies the deletion of
// versions.
type versionedStore struct {
	objstore.Store
	isVersioned atomic.Bool
}

func (s *versionedStore) IsVersioned(context.Context, string) (bool, error) {
	return s.isVersioned.Load(), nil
}

func (s *versionedStore) Delete(ctx context.Context, key string) error {
	if s.isVersioned.Load() {
		return objstore.ErrAccessDenied
	}
	return s.Store.Delete(ctx, key)
}

func TestErasureStaysPendingIfVersionsCannotBeDeleted(t *testing.T) {
	bucket := &versionedStore{Store: newObjects()}
	n := openWithKeys(t, vfs.NewMem(), keyStoreOn(t, bucket, "a"))
	writeFor(t, n, "alice", "k")
	bucket.isVersioned.Store(true)
	if err := eraseSubject(t.Context(), n, "alice"); !errors.Is(err, objstore.ErrAccessDenied) {
		t.Fatalf("got %v", err)
	}
	wantValue(t, n, "k", subject.ErrErased)
	testkit.Await(t, "the erasure is reported", func() bool { return n.Status().WarningCode == condition.ErasurePending })
	bucket.isVersioned.Store(false)
	testkit.Await(t, "the erasure is complete", func() bool { return len(n.Ledger().Erasure().Pending) == 0 })
}

func TestFollowerReportsWrongMasterKey(t *testing.T) {
	objects := newObjects()
	right, wrong := keyStoreOn(t, objects, "a"), keyStoreOn(t, objects, "b")
	var file atomic.Pointer[subject.MasterKeys]
	file.Store(right.Master())
	h := startWithKeys(t, right, right, &subject.Store{Objects: objects, Master: file.Load})
	n := h.node(3)
	writeFor(t, n, "alice", "k")
	file.Store(wrong.Master())
	testkit.Await(t, "the key is reported", func() bool { return n.Status().WarningCode == condition.KeyStoreUnavailable })
	wantValue(t, n, "k", nil)
	file.Store(right.Master())
	testkit.Await(t, "the report clears", func() bool { return n.Status().Warning == "" })
}

// A member that still has only the old key first must not report a rotation. The operator would then
// discard the only key that opens the store.
func TestRotationNeedsANewKey(t *testing.T) {
	n := openWithKeys(t, vfs.NewMem(), keyStoreOn(t, newObjects(), "ab"))
	writeFor(t, n, "alice", "k")
	if _, err := n.Subjects().RotateMaster(t.Context()); !errors.Is(err, subject.ErrSameMaster) {
		t.Errorf("got %v", err)
	}
}

func TestRetryCreatesNoKeyForErasedSubject(t *testing.T) {
	keys := keyStoreOn(t, newObjects(), "a")
	n := openWithKeys(t, vfs.NewMem(), keys)
	cmd, run := putFor("alice", "k", "v"), putFor("alice", "k", "v")
	cmd.IdempotencyKey, run.Claims = "once", []*command.Claim{{Key: "once", Count: 1}}
	first, err := n.Write(t.Context(), cmd)
	testkit.NoError(t, err)
	testkit.NoError(t, eraseSubject(t.Context(), n, "alice"))

	first.Replayed = true
	if again, err := n.Write(t.Context(), cmd); again != first || err != nil {
		t.Errorf("got %+v, %v; want %+v", again, err, first)
	}
	r := n.WriteAll(t.Context(), []*ledger.Command{put("a", "v"), cmd, run, put("b", "v")})
	if r[1].Receipt != first || r[2].Err != ledger.ErrIdempotencyMismatch || r[3].Receipt.FirstSeq != r[0].Receipt.FirstSeq+1 {
		t.Errorf("got %+v", r)
	}
	if page, _ := keys.Objects.List(t.Context(), "subjects/", "", 0); len(page.Objects) != 1 {
		t.Errorf("the store has %v, want only a tombstone", page.Objects)
	}
}
