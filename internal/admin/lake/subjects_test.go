package lake

import (
	"context"
	"fmt"
	"maps"
	"testing"

	"github.com/scribe-ledger/scribe/internal/admin/history"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func subjectID(n int) string { return fmt.Sprintf("%016x%016x", n, 0) }

// A tracingStore records which objects are read.
type tracingStore struct {
	objstore.Store
	read map[string]bool
}

func (s tracingStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	s.read[key] = true
	return s.Store.Get(ctx, key, off, n)
}

func TestSubjectsAreReadBackToTheLastList(t *testing.T) {
	ctx := t.Context()
	folder, err := OpenFolder(t.TempDir(), userfile.Public)
	testkit.NoError(t, err)
	store := tracingStore{folder, make(map[string]bool)}
	want := make(history.SubjectSet)
	x := &exporter{store: store, reader: &history.Reader{Subjects: want}, state: state{Version: formatVersion}}
	x.reader.Cursor.HasSubjects = true
	add := func(op, id string) {
		testkit.NoError(t, x.addRow(ctx, history.Row{Op: op, SubjectID: id}))
		testkit.NoError(t, want.AddRow(op, id))
	}
	// With this many subjects, every third file lists them.
	for n := range 5 * backlogPerFile / backlogPerSubject / 2 {
		add("put", subjectID(n))
	}
	for part, wantRead := range []int{1, 2, 1, 2, 3, 1, 2} {
		add("erasure", subjectID(1e6+part)) // earlier versions listed those of other prefixes
		add("put", "")
		add("put", subjectID(2e6+part))
		testkit.NoError(t, x.publishFile(ctx))

		files, err := listFiles(ctx, store)
		testkit.NoError(t, err)
		clear(store.read)
		got := make(history.SubjectSet)
		backlog, err := readSubjects(ctx, store, files, got)
		testkit.NoError(t, err)
		if !maps.Equal(got, want) || backlog != x.backlog || len(store.read) != wantRead {
			t.Fatalf("part %d: %d subjects and a backlog of %d from %d files, want %d and %d from %d",
				part, len(got), backlog, len(store.read), len(want), x.backlog, wantRead)
		}
	}
}

func TestListOfSubjectsIsDue(t *testing.T) {
	for _, c := range []struct {
		subjects int
		backlog  int64
		want     bool
	}{
		{10, 10*backlogPerSubject - 1, false},
		{10, 10 * backlogPerSubject, true},
		{maxListedSubjects, 1 << 40, true},
		{maxListedSubjects + 1, 1 << 40, false},
	} {
		if got := isListDue(c.subjects, c.backlog); got != c.want {
			t.Errorf("%d subjects and a backlog of %d: got %t", c.subjects, c.backlog, got)
		}
	}
}
