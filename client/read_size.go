package client

import (
	"context"
	"errors"
	"time"
)

// SizeBefore returns the number of entries that were written before t, or that of all committed entries
// if t is zero. Several reads can use it to cover the same period. It requires Options.Verifiers. The
// number is proven, or signed if the client accepts signed answers. Like any read, it describes a state
// that covers the pin and the client's own writes, so it is final only once a later entry is proven.
func (c *Client) SizeBefore(ctx context.Context, t time.Time) (uint64, error) {
	if !c.verifiesReads() {
		return 0, errors.New("client: SizeBefore requires Options.Verifiers")
	}
	via := c.direct()
	if err := via.closeTime(ctx, t, Consistency{}); err != nil {
		return 0, err
	}
	current, err := c.checkpoints.fetchCovering(ctx, via, &c.own)
	if err != nil {
		return 0, err
	}
	if t.IsZero() {
		return current.Size, nil
	}
	return c.times.proveSize(ctx, via, t.Add(-time.Nanosecond), current)
}
