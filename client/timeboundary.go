package client

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// proveTimeBoundary returns the number of entries of an accepted checkpoint whose time is at or
// before t. Times never decrease, so a binary search over proven records finds it.
func (rr *recordReader) proveTimeBoundary(ctx context.Context, t time.Time, under tlog.Checkpoint) (uint64, error) {
	low, high := uint64(0), under.Size
	for low < high {
		// Examine the bundle that holds the middle entry, which costs no more than one record.
		middle := low + (high-low)/2
		from := max(low, middle-middle%merkle.TileWidth)
		records, err := rr.provenRecords(ctx, under, from, min(high, from-from%merkle.TileWidth+merkle.TileWidth))
		if err != nil {
			return 0, err
		}
		for _, r := range records {
			if time.UnixMicro(r.Time).After(t) {
				high = r.Seq
				break
			}
			low = r.Seq + 1
		}
	}
	return low, nil
}
