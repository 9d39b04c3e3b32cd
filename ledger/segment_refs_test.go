package ledger

import (
	"maps"
	"slices"
	"testing"
)

func TestFileRemovedAfterLastUser(t *testing.T) {
	u := newFileRefs(func() {})
	offered := func(gone bool, want ...string) {
		t.Helper()
		var got []string
		u.collect(func(id string) []string { return []string{id + ".seg"} }, func(name string) bool {
			got = append(got, name)
			return gone
		})
		if !slices.Equal(got, want) {
			t.Fatalf("offered %q, want %q", got, want)
		}
	}
	u.hold("a.seg")
	u.pin("b")
	u.markObsolete("a")
	u.markObsolete("b")
	offered(true)
	u.release("a.seg")
	offered(false, "a.seg")
	u.unpin("b")
	offered(true, "a.seg", "b.seg")
	if u.hasObsolete() {
		t.Error("obsolete files remain")
	}
}

// pinCounts returns the pin count of each pinned segment.
func (u *fileRefs) pinCounts() map[string]int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return maps.Clone(u.pins)
}
