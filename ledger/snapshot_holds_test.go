package ledger

import "testing"

func TestHeldFilesAtTheWatermark(t *testing.T) {
	for _, yields := range []bool{false, true} {
		_, _, r := newTiered(t, 2)
		r.l.opts.DiskPolicy = func(uint64) DiskPolicy { return DiskPolicy{HeadroomBytes: 1} }
		held, err := r.l.Hold()
		if err != nil {
			t.Fatal(err)
		}
		wantFiles := 2
		if yields {
			held.YieldToEviction()
			wantFiles = 0
		}
		if isHeld := r.l.Placements()[0].IsHeld; isHeld == yields {
			t.Errorf("yields %v: IsHeld is %v", yields, isHeld)
		}
		evictAll(t, r.l)
		if files, _ := r.files(t); files != wantFiles {
			t.Errorf("yields %v: %d files remain", yields, files)
		}
		held.Release()
		r.l.compactor.removeAllObsolete()
		if files, _ := r.files(t); files != 0 {
			t.Errorf("yields %v: %d files remain after the release", yields, files)
		}
	}
}
