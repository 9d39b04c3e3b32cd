package client

import (
	"context"
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// proveTimeBoundary returns the number of entries of an accepted checkpoint whose time is at or
// before t.
func (c *Client) proveTimeBoundary(ctx context.Context, t time.Time, under tlog.Checkpoint) (uint64, error) {
	size, err := c.answers.sizeAt(ctx, t, Consistency{})
	if errors.Is(err, errNoStateProof) {
		size, err = c.records.searchTime(ctx, t, under)
	}
	return min(size, under.Size), err
}

// searchTime finds a time boundary by a binary search over proven records, whose times never decrease.
func (rr *recordReader) searchTime(ctx context.Context, t time.Time, under tlog.Checkpoint) (uint64, error) {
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
