package ledger_test

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
)

// TestRangeProofSeeksPastVersions checks that neither form reads the versions that it omits.
func TestRangeProofSeeksPastVersions(t *testing.T) {
	for _, compact := range []bool{false, true} {
		s := ledger.NewScatteredLedger(t, 4<<20, 2)
		s.TakeBytesRead()
		opts := prove.RangeProofOptions{AsOf: ledger.ScatteredEntries / 2, Keys: 9, Bytes: 1 << 20, Compact: compact}
		for more := true; more; {
			p, err := prove.New(s.Ledger()).ProveRange(opts, nil)
			testkit.NoError(t, err)
			opts.Start, more = p.End, p.More
		}
		read, whole := s.TakeBytesRead(), int64(s.Ledger().Manifest().Segments[0].Bytes)
		if read > whole/6 {
			t.Errorf("compact %v: read %d bytes of a segment of %d", compact, read, whole)
		}
	}
}

// TestColdGapsEndAPage checks that one page waits for a limited number of round trips.
func TestColdGapsEndAPage(t *testing.T) {
	const keys = 256 // twice prove.maxColdGaps
	s := ledger.NewScatteredLedger(t, 4<<20, keys)
	opts := prove.RangeProofOptions{Keys: 1_000, Bytes: 1 << 20, Compact: true}
	if p, err := prove.New(s.Ledger()).ProveRange(opts, nil); err != nil || p.More {
		t.Fatalf("local segments need several pages: %v", err)
	}
	s.Evict(t)
	if p, err := prove.New(s.Ledger()).ProveRange(opts, nil); err != nil || !p.More {
		t.Errorf("cold segments take one page: %v", err)
	}
}
