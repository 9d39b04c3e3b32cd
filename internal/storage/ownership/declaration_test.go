package ownership

import (
	"strings"
	"testing"
)

func TestDeclarationCoversEarlierOwners(t *testing.T) {
	for _, tc := range []struct {
		owners, declaring string // one letter for each cluster
		isBelowLevel      bool
		wantLost          string
	}{
		{"ab", "b", false, "a"},
		{"ab", "b", true, ""},
		{"ab", "", false, ""},
		{"abb", "b", false, "a"},
		{"abc", "c", false, "ab"},
		{"abc", "b", false, ""},
		{"abcb", "b", false, "a"},
		{"aba", "ab", false, ""},
	} {
		w := newWorld(t)
		for cluster := range strings.SplitSeq(tc.owners, "") {
			m := w.start(member{cluster: cluster, kind: Archive})
			var made Declaration
			m.opts.Declaration = func() (Declaration, bool) { return made, !tc.isBelowLevel }
			if err := m.Take(t.Context(), false); err != nil {
				t.Fatal(err)
			}
			if strings.Contains(tc.declaring, cluster) && !tc.isBelowLevel {
				made.Restored = w.now
			}
			w.now = w.now.Add(RetryPause) // a declaration does not wait for the next renewal
			m.Step(t.Context())
		}
		r, err := Read(t.Context(), w.store)
		if err != nil || (tc.isBelowLevel && r.Predecessors != nil) || r.HasDeclaredLost("another ledger", "a") {
			t.Fatalf("%+v: %+v, %v", tc, r, err)
		}
		for _, cluster := range []string{"a", "b", "c"} {
			if got := r.HasDeclaredLost("ledger", cluster); got != strings.Contains(tc.wantLost, cluster) {
				t.Errorf("%+v: cluster %s is lost: %v", tc, cluster, got)
			}
		}
	}
}
