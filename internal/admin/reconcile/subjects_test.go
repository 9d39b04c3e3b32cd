package reconcile

import (
	"testing"

	"github.com/scribe-ledger/scribe/client"
)

func (f *fork) putFor(subject, key string) {
	_, err := f.user.Put(f.Context(), key, []byte("secret"), client.PutOptions{Subject: subject})
	f.must(err)
}

func (f *fork) erase(subject string) {
	id, _, err := f.node.Subjects().Identify(f.Context(), subject)
	f.must(err)
	_, err = f.node.Subjects().Erase(f.Context(), id)
	f.must(err)
}

// lose replaces the tail with one that diverges at the end of the ledger.
func (f *fork) lose(lost string) {
	tail, err := Open(f.Context(), f.user, f.tailOf(lost), "")
	f.must(err)
	f.Cleanup(tail.Close)
	f.tail = tail
}

func TestErasureChangesWhatWasRead(t *testing.T) {
	f := newFork(t, common, "unused=1", "")
	f.putFor("ann", "b")
	f.putFor("bob", "q")
	f.lose("k=1?b j=1?a-c i=1?q h=1?p-r")
	f.erase("ann")
	f.must(f.append(Unchanged))
	f.want("i=1 h=1", 2)
}

func TestUnencryptedWritesOfKeysWithSubjects(t *testing.T) {
	f := newFork(t, common, "unused=1", "")
	f.putFor("ann", "optedOut")
	f.putFor("bob", "erased")
	f.erase("bob")
	f.lose("optedOut=1 later=1 deleted=1 erased=1 other=1")
	f.putFor("eve", "later")
	f.putFor("joe", "deleted")
	f.erase("joe")
	f.write("deleted")
	counts, err := f.tail.Append(t.Context(), All, func(*Row) error { return nil })
	f.must(err)
	if counts[SubjectConflict] != 2 {
		t.Errorf("%v, want 2 writes in conflict with a subject", counts)
	}
	f.erase("ann")
	f.want("deleted optedOut=1 erased=1 other=1", 3)
}
