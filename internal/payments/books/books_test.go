package books

import (
	"math/big"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestSpool(t *testing.T) {
	for _, count := range []uint64{0, chunkItems, chunkItems + 1, 2*chunkItems + 1} {
		var s spool[Finding]
		var want, forward, backward []uint64
		for seq := range count {
			want = append(want, seq)
			testkit.NoError(t, s.add(Finding{Source: &Source{Seq: seq, Writer: "app"}, Amount: new(big.Int).SetUint64(seq)}))
		}
		testkit.NoError(t, s.visit(func(f Finding) { forward = append(forward, f.Source.Seq) }))
		testkit.NoError(t, s.visitBackward(func(f Finding) error {
			backward = append(backward, f.Amount.Uint64())
			return nil
		}))
		slices.Reverse(backward)
		if !slices.Equal(forward, want) || !slices.Equal(backward, want) || (s.file != nil) != (count > chunkItems) {
			t.Errorf("%d items give %d forward and %d backward, using the file %v", count, len(forward), len(backward), s.file)
		}
		testkit.NoError(t, s.close())
	}
}
