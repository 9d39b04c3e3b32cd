package migrate_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func (f *fixture) wantRecord(revision int, text string) {
	f.t.Helper()
	r, err := f.c.Get(f.t.Context(), fmt.Sprintf("migrations/%s@%012d", f.opts.Prefix, revision), client.GetOptions{})
	if testkit.NoError(f.t, err); !strings.Contains(string(r.Data), text) {
		f.t.Fatalf("%s is not in %.500s", text, r.Data)
	}
}

func TestEtcdGap(t *testing.T) {
	for _, prefix := range []string{"p/", ""} {
		t.Run("prefix="+prefix, func(t *testing.T) {
			f := newFixture(t)
			f.opts.Prefix = prefix
			f.etcd.commit("z=1")
			f.wantWritten(f.source(), 5)
			before := f.countEntries()
			f.etcd.commit("a", "c=lost", "e=")
			f.etcd.commit("c=4", "z")
			f.etcd.compacted = 9
			f.etcd.commit("e")
			for _, f.opts.DryRun = range []bool{true, false} {
				f.notes = ""
				if r := f.wantWritten(f.source(), 2); r.Gaps != 1 || !strings.Contains(f.notes, "revisions 8 to 9") {
					t.Fatalf("got %+v and %q", r, f.notes)
				}
			}
			if r := f.wantWritten(f.source(), 0); r.Gaps != 1 || f.countEntries() != before+7 {
				t.Fatalf("got %+v and %d new entries", r, f.countEntries()-before)
			}
			f.wantEqualFrom(9)
			f.wantRecord(9, `"gap_from":8`)
			f.wantRecord(9, `"mod_revision":8`)

			f.etcd.commit("x=1")
			f.etcd.commit("x")
			f.etcd.compacted = 12
			if r := f.wantWritten(f.source(), 1); r.Gaps != 2 {
				t.Fatalf("got %+v", r)
			}
			f.wantRecord(12, `"gap_from":11,"compacted_at":12,"changes":[]`)
		})
	}
}

// TestEtcdSplitResumes interrupts an import between the two parts of revision 7.
func TestEtcdSplitResumes(t *testing.T) {
	const keys = 10_000
	for name, c := range map[string]struct {
		before, after int64 // the compaction before and after the interruption
		revision      int
		record        string
		splits        int64
	}{
		"transaction":         {0, 0, 7, `"revision":7,"part":2,"changes"`, 1},
		"gap":                 {7, 7, 7, `"gap_from":7,"part":2,"compacted_at"`, 1},
		"compacted meanwhile": {0, 8, 8, `"gap_from":7,"compacted_at"`, 0},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.wantWritten(f.source(), 4)
			before, ops := f.countEntries(), []string{"a"}
			for i := range keys - 1 {
				ops = append(ops, fmt.Sprintf("k%04d=", i))
			}
			f.etcd.commit(ops...)
			f.etcd.commit("k0000")
			f.etcd.compacted = c.before
			f.wantInterrupted(0)
			f.wantRecord(7, `"part":1,"continued":true`)

			f.etcd.compacted = c.after
			revisions := 9 - c.revision
			r := f.wantWritten(f.source(), int64(revisions))
			if r.Splits != c.splits || strings.Contains(f.notes, "are split") != (c.splits > 0) {
				t.Fatalf("got %+v and %q", r, f.notes)
			}
			if changes := f.countEntries() - before - (1 + revisions); changes != keys+1 {
				t.Fatalf("%d changes were written", changes)
			}
			f.wantRecord(c.revision, c.record)
			f.wantEqualFrom(int64(c.revision))
		})
	}
}
