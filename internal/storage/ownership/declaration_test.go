package ownership

import (
	"strings"
	"testing"
)

func TestDeclarationCoversEarlierOwners(t *testing.T) {
	for _, tc := range []struct {
		owners, declaring string // one letter for each cluster
		wantLost          string
	}{
		{"ab", "b", "a"},
		{"ab", "", ""},
		{"abb", "b", "a"},
		{"abc", "c", "ab"},
		{"abc", "b", ""},
		{"abcb", "b", "a"},
		{"aba", "ab", ""},
	} {
		w := newWorld(t)
		for cluster := range strings.SplitSeq(tc.owners, "") {
			m := w.start(member{cluster: cluster, kind: Archive})
			var made Declaration
			m.opts.Declaration = func() Declaration { return made }
			if err := m.Take(t.Context(), false); err != nil {
				t.Fatal(err)
			}
			if strings.Contains(tc.declaring, cluster) {
				made.Restored = w.now
			}
			w.now = w.now.Add(RetryPause) // a declaration does not wait for the next renewal
			m.Step(t.Context())
		}
		r, err := Read(t.Context(), w.store)
		if err != nil || r.HasDeclaredLost("another ledger", "a") {
			t.Fatalf("%+v: %+v, %v", tc, r, err)
		}
		for _, cluster := range []string{"a", "b", "c"} {
			if got := r.HasDeclaredLost("ledger", cluster); got != strings.Contains(tc.wantLost, cluster) {
				t.Errorf("%+v: cluster %s is lost: %v", tc, cluster, got)
			}
		}
	}
}
