package client

import (
	"context"
	"errors"
	"time"
)

// SizeBefore returns the number of entries that were written before t, or that of all committed entries
// if t is zero. Several reads can use it to cover the same period. It requires Options.Verifiers. The
// number is proven, or signed if the client accepts signed answers.
func (c *Client) SizeBefore(ctx context.Context, t time.Time) (uint64, error) {
	if !c.verifiesReads() {
		return 0, errors.New("client: SizeBefore requires Options.Verifiers")
	}
	via := c.direct()
	if err := via.closeTime(ctx, t, Consistency{}); err != nil {
		return 0, err
	}
	current, err := c.checkpoints.fetchCurrent(ctx, via)
	if err != nil {
		return 0, err
	}
	if t.IsZero() {
		return current.Size, nil
	}
	return c.times.proveSize(ctx, via, t.Add(-time.Nanosecond), current)
}
