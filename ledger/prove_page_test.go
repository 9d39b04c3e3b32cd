package ledger

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestRangeProofSeeksPastVersions checks that neither form reads the versions that it omits.
func TestRangeProofSeeksPastVersions(t *testing.T) {
	for _, compact := range []bool{false, true} {
		s := newScatteredLedger(t, 4<<20, 2)
		s.read = 0
		opts := RangeProofOptions{AsOf: scatteredEntries / 2, Keys: 9, Bytes: 1 << 20, Compact: compact}
		for more := true; more; {
			p, err := s.l.ProveRange(opts, nil)
			testkit.NoError(t, err)
			opts.Start, more = p.End, p.More
		}
		if whole := int64(s.l.Manifest().Segments[0].Bytes); s.read > whole/6 {
			t.Errorf("compact %v: read %d bytes of a segment of %d", compact, s.read, whole)
		}
	}
}

// TestColdGapsEndAPage checks that one page waits for a limited number of round trips.
func TestColdGapsEndAPage(t *testing.T) {
	s := newScatteredLedger(t, 4<<20, 2*maxColdGaps)
	opts := RangeProofOptions{Keys: 1_000, Bytes: 1 << 20, Compact: true}
	if p, err := s.l.ProveRange(opts, nil); err != nil || p.More {
		t.Fatalf("local segments need several pages: %v", err)
	}
	s.cluster.tier(s.store, s.replica)
	evictAll(t, s.l)
	if p, err := s.l.ProveRange(opts, nil); err != nil || !p.More {
		t.Errorf("cold segments take one page: %v", err)
	}
}
