package client

import (
	"context"

	"github.com/scribe-ledger/scribe/tlog"
)

// A proof that stands on segments says nothing of the entries behind them, and the server chooses where they end. It could hide any version
// behind an early end, under its newest checkpoint. So the client reads the entries from there to the pin itself. To have them sealed
// instead would make an idle ledger grow with every read, as each seal adds an entry.

// extent says how far a proof reaches together with the entries behind its segments.
type extent struct {
	checkpoint tlog.Checkpoint // covers all of it
	asOf       uint64
	unsealed   []tlog.Record // the proven entries from the end of the segments to asOf
}

// span are the keys in [start, end). An empty end is no bound.
type span struct{ start, end string }

// sealedProof fetches and checks a proof that is as of atLeast entries or more. It returns the proof's checkpoint and its as_of.
type sealedProof func(atLeast uint64) (note string, asOf uint64, err error)

// extend has a proof fetched, accepts its checkpoint and, unless sealedOnly is set, makes it reach the pin. The result is held against
// Options.MaxAge, and belongs to the proof that was fetched last.
func (c *Client) extend(ctx context.Context, fetch sealedProof, keys span, atLeast uint64, sealedOnly bool) (x extent, err error) {
	var note string
	if note, x.asOf, err = fetch(atLeast); err != nil {
		return x, err
	}
	if x.checkpoint, err = c.acceptCosigned(ctx, note); err != nil {
		return x, err
	}
	if pin := c.Pin(); localOf(ctx) != nil {
		if pin.Size > x.asOf+maxUnsealed {
			return c.extend(ctx, fetch, keys, pin.Size, true)
		}
		if err := c.reachPin(ctx, &x, keys); err != nil {
			return x, err
		}
	} else if !sealedOnly && x.asOf < pin.Size {
		if pin.Size-x.asOf > maxRun {
			return c.extend(ctx, fetch, keys, pin.Size, true)
		}
		x.unsealed, err = c.provenRecords(ctx, pin, x.asOf, pin.Size)
		if IsCode(err, CodeNoRoute) { // tiles are served for signed checkpoints only
			return c.extend(ctx, fetch, keys, pin.Size, true)
		}
		if err != nil {
			return x, err
		}
		x.checkpoint, x.asOf = pin, pin.Size
	}
	shown := x.checkpoint
	shown.Size = x.asOf
	return x, c.fresh(ctx, shown)
}

// versions returns the unsealed versions of the keys in [start, end), the oldest first. An empty end is no bound.
func (x *extent) versions(start, end string) (out []tlog.Record) {
	for _, r := range x.unsealed {
		if isVersionIn(&r, start, end) {
			out = append(out, r)
		}
	}
	return out
}

func isVersionIn(r *tlog.Record, start, end string) bool {
	return r.Op != tlog.OpSegment && string(r.Key) >= start && (end == "" || string(r.Key) < end)
}

// addAsOf asks for a proof that is as of so many entries at least. In a localRead, 0 tells the server to seal nothing.
func (q *query) addAsOf(ctx context.Context, size uint64) {
	if size > 0 || localOf(ctx) != nil {
		q.addUint("as_of", size)
	}
}
