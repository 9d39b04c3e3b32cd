package bulk

import (
	"os"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/internal/admin/bulk/datafile"
)

func TestSorter(t *testing.T) {
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	rapid.Check(t, func(t *rapid.T) {
		s := sorter{compare: byKey, limit: rapid.IntRange(1, 3000).Draw(t, "limit")}
		defer s.close()
		var want, got []*item
		for i := range rapid.IntRange(0, 60).Draw(t, "items") {
			n, text := rapid.Uint64().Draw(t, "number"), rapid.String().Draw(t, "text")
			it := &item{order: uint64(i), source: n / 2, replaces: n,
				Record: datafile.Record{Key: string(rune(n % 7)), Value: []byte(text), ContentType: text + "t", Delete: n%2 == 0, Line: i + 1}}
			if err := s.add(it); err != nil || s.bytes >= s.limit {
				t.Fatalf("%d bytes in memory: %v", s.bytes, err)
			}
			want = append(want, it)
		}
		if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
			t.Fatalf("a kill would leave %v: %v", left, err)
		}
		err := s.forEachSorted(t.Context(), func(it *item) error { got = append(got, it); return nil })
		if slices.SortFunc(want, byKey); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%d of %d items, or other ones: %v", len(got), len(want), err)
		}
	})
}
