package client

import (
	"context"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxUnsealed limits how many entries a localRead verifies beyond the end of a proof's segments. If
// there are more, the client asks the ledger to sort them.
const maxUnsealed = 1 << 20

// reachPin extends the proof of a localRead up to the pin, which covers the signed time. It
// collects the entries of the given keys that lie between the proof's end and the pin.
func (rr *recordReader) reachPin(ctx context.Context, via sender, x *extent, keys span) error {
	pin, era := rr.history.currentPin()
	if t := via.local.signed.Checkpoint; pin.Origin != t.Origin || pin.Origin != x.checkpoint.Origin || pin.Size < t.Size {
		return fmt.Errorf("%w: the response has a different origin from the pin, or the pin was replaced during the read", ErrUnprovable)
	}
	if x.asOf >= pin.Size {
		return nil
	}

	err := rr.walkCached(ctx, via, pin, era, x.asOf, pin.Size, func(r *tlog.Record) {
		if verify.IsVersionIn(r, keys.start, keys.end) {
			x.unsealed = append(x.unsealed, *r)
		}
	})
	x.checkpoint, x.asOf = pin, pin.Size
	return err
}
