package journal

import (
	"fmt"
	"slices"
	"testing"
)

func TestCombinedGapsCoverEveryPeriod(t *testing.T) {
	const books = 3 * maxGaps
	var gaps Gaps
	gaps.add(Gap{Kind: GapDropped, Records: "dropped/", First: 0, Count: 1, Open: 1})
	for i := range uint64(books) {
		gaps.add(Gap{Kind: GapNotDecided, Records: fmt.Sprint(i), First: 1 + i, Count: 1, Open: 1})
	}
	if len(gaps) != maxGaps || gaps[0].Records != "dropped/" || gaps[1].Records != "" || gaps[1].First != 1 {
		t.Fatalf("the gaps are %+v", gaps)
	}

	for i := range uint64(books) {
		end := 1000 + i
		gaps.end(GapNotDecided, fmt.Sprint(i), end)
		covers := func(g Gap) bool { return g.Kind == GapNotDecided && g.First <= 1+i && (g.IsOpen() || g.Last >= end) }
		if !slices.ContainsFunc(gaps, covers) {
			t.Errorf("no gap covers book %d", i)
		}
	}

	var count uint64
	for _, g := range gaps {
		count += g.Count
		if g.IsOpen() != (g.Kind == GapDropped) {
			t.Errorf("after all conversions, a gap is %+v", g)
		}
	}
	if count != books+1 {
		t.Errorf("the gaps have %d periods", count)
	}
}

func TestDistantRestoredDeclinesAreSeparateGaps(t *testing.T) {
	var gaps Gaps
	for _, seq := range []uint64{1, 1 + maxRestoredDistance, 2 + 2*maxRestoredDistance} {
		gaps.addRestored("t/", seq)
	}
	if len(gaps) != 2 || gaps[0].Count != 2 || gaps[1].Count != 1 {
		t.Errorf("the gaps are %+v", gaps)
	}
}
