package subject

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A gatedStore holds each read of a key until maxRequests of them are in flight.
type gatedStore struct {
	objstore.Store
	reads atomic.Int64
	full  chan struct{}
}

func (s *gatedStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	if strings.HasPrefix(key, keysPrefix) {
		if s.reads.Add(1) == maxRequests {
			close(s.full)
		}
		select {
		case <-s.full:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return s.Store.Get(ctx, key, off, n)
}

func TestBackupReadsNewKeysConcurrently(t *testing.T) {
	l, objects := newMemLedger(), objstore.NewMem(objstore.MemOptions{})
	writer, gated := newMember(t, l, objects), &gatedStore{Store: objects, full: make(chan struct{})}
	c, err := OpenCopy(t.Context(), objstore.NewMem(objstore.MemOptions{}))
	if err != nil {
		t.Fatal(err)
	}
	for round, added := range []int{maxRequests, 1} {
		for i := range added {
			writer.write(fmt.Sprint(round, "/", i), "value")
		}
		for o, err := range newMember(t, l, gated).BackupExcept(t.Context(), ParseDigests(c.Digests())) {
			if err != nil {
				t.Fatal(err)
			}
			if _, err := c.Add(t.Context(), []Object{o}); err != nil {
				t.Fatal(err)
			}
		}
	}
	if reads := gated.reads.Load(); reads != maxRequests+1 || c.Len() != maxRequests+1 {
		t.Errorf("%d reads copied %d keys, want %d of each", reads, c.Len(), maxRequests+1)
	}
}

func TestKeysBeyondTheDigestsAreSentAgain(t *testing.T) {
	m := newMember(t, newMemLedger(), objstore.NewMem(objstore.MemOptions{}))
	c, err := OpenCopy(t.Context(), objstore.NewMem(objstore.MemOptions{}))
	testkit.NoError(t, err)
	backUp := func(limit, wantSent, wantAdded, wantKept int) {
		t.Helper()
		var objects []Object
		for o, err := range m.BackupExcept(t.Context(), ParseDigests(c.encodeDigests(limit))) {
			testkit.NoError(t, err)
			objects = append(objects, o)
		}
		added, err := c.Add(t.Context(), objects)
		testkit.NoError(t, err)
		testkit.NoError(t, c.Commit(t.Context()))
		stored, err := OpenCopy(t.Context(), c.Store())
		testkit.NoError(t, err)
		sent := len(objects) - 1 // the keyring is always sent
		if sent != wantSent || added != wantAdded || stored.Len() != wantKept {
			t.Fatalf("with %d digests, %d objects were sent, %d keys added and %d kept; want %d, %d and %d",
				limit, sent, added, stored.Len(), wantSent, wantAdded, wantKept)
		}
	}
	var values []storedValue
	for i := range 5 {
		values = append(values, m.write(fmt.Sprint("subject-", i), "value"))
	}
	backUp(5, 5, 5, 5)
	backUp(5, 0, 0, 5)
	backUp(3, 2, 0, 5)

	m.write("new", "value")
	backUp(3, 3, 1, 6)

	m.erase(values[0])
	backUp(0, 6, 0, 5) // a tombstone takes effect among keys that are sent again
	backUp(3, 3, 0, 5) // its digest takes the place of a key's
}

// A later backup removes an erased key and replaces the keyring, after a reader has listed the copy.
func TestCopyFollowsALaterBackup(t *testing.T) {
	m := newMember(t, newMemLedger(), objstore.NewMem(objstore.MemOptions{}))
	writer, err := OpenCopy(t.Context(), objstore.NewMem(objstore.MemOptions{}))
	testkit.NoError(t, err)
	backUp := func() {
		for o, err := range m.Backup(t.Context()) {
			testkit.NoError(t, err)
			_, err = writer.Add(t.Context(), []Object{o})
			testkit.NoError(t, err)
		}
		testkit.NoError(t, writer.Commit(t.Context()))
	}
	erased := m.write("erased", "value")
	m.write("kept", "value")
	backUp()
	reader, err := OpenCopy(t.Context(), writer.Store())
	testkit.NoError(t, err)
	unlucky, err := OpenCopy(t.Context(), writer.Store())
	testkit.NoError(t, err)

	m.erase(erased)
	backUp()
	rotated := Object{Name: keyringPrefix + "00000002", Content: make([]byte, keyringBaseBytes+2*len(secret{}))}
	_, err = writer.Add(t.Context(), []Object{rotated})
	testkit.NoError(t, err)
	testkit.NoError(t, writer.Commit(t.Context()))

	var names []string
	for o, err := range reader.Objects(t.Context()) {
		testkit.NoError(t, err)
		names = append(names, o.Name)
	}
	if len(names) != 3 || names[0] != rotated.Name || reader.Len() != 1 || len(reader.Erasures()) != 1 {
		t.Errorf("got %q, want the new keyring, a key and a tombstone", names)
	}

	// An object without a tombstone or a replacement is lost.
	testkit.NoError(t, writer.Store().Delete(t.Context(), names[0]))
	testkit.NoError(t, writer.Store().Delete(t.Context(), names[1]))
	lost := 0
	for _, err := range unlucky.Objects(t.Context()) {
		if IsLost(err) {
			lost++
		}
	}
	if lost != 2 {
		t.Errorf("%d objects are lost, want the keyring and a key", lost)
	}
}

func TestBackupKeepsAHeldKeyThatAnotherClusterHasDestroyed(t *testing.T) {
	l, objects := newMemLedger(), newMemStore()
	m := newMember(t, l, objects)
	v := m.write("alice", "1")
	other := newMember(t, l.clone(), objects)
	_, err := m.SetHold(t.Context(), v.envelope.Key.Subject, true)
	testkit.NoError(t, err)
	c, err := OpenCopy(t.Context(), newMemStore())
	testkit.NoError(t, err)
	update := func() {
		_, err := c.Add(t.Context(), backUp(t, m))
		testkit.NoError(t, err)
		testkit.NoError(t, c.Commit(t.Context()))
	}
	update()

	other.erase(v)
	update()
	if !c.Has(v.envelope.Key) {
		t.Fatal("the backup has dropped the last copy of a held key")
	}

	_, err = m.SetHold(t.Context(), v.envelope.Key.Subject, false)
	testkit.NoError(t, err)
	update()
	if c.Has(v.envelope.Key) {
		t.Error("the backup keeps the key after the release")
	}
}
