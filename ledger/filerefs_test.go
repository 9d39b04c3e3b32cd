package ledger

import (
	"slices"
	"testing"
)

func TestFileGoesBehindItsLastUser(t *testing.T) {
	u := newFileRefs(func() {})
	offered := func(gone bool, want ...string) {
		t.Helper()
		var got []string
		u.Collect(func(id string) []string { return []string{id + ".seg"} }, func(name string) bool {
			got = append(got, name)
			return gone
		})
		if !slices.Equal(got, want) {
			t.Fatalf("offered %q, want %q", got, want)
		}
	}
	u.Hold("a.seg")
	u.Pin("b")
	u.MarkObsolete("a")
	u.MarkObsolete("b")
	offered(true)
	u.Release("a.seg")
	offered(false, "a.seg")
	u.Unpin("b")
	offered(true, "a.seg", "b.seg")
	if u.HasObsolete() {
		t.Error("something is left")
	}
}
