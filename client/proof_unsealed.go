package client

import (
	"cmp"
	"context"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// A proof built on segments covers no later entries, and the server chooses where the segments end.
// The server could therefore hide a version by ending the segments before it, even under its newest
// checkpoint. The client closes that gap by reading the entries from the end of the segments to the
// pin. The client could ask the server to sort those entries instead, but sorting adds an entry, so
// an idle ledger would grow with every read.

// An extent is the coverage of a proof together with the entries after its segments.
type extent struct {
	checkpoint tlog.Checkpoint // covers the whole extent
	asOf       uint64
	unsealed   []tlog.Record // the proven entries from the end of the segments to asOf
}

// A span selects the versions of the keys in [start, end) whose seq is less than the field before.
// If end is empty or before is zero, that bound does not apply.
type span struct {
	start, end string
	before     uint64
}

// isCoveredBy reports whether the first size entries contain every version that s can select.
func (s span) isCoveredBy(size uint64) bool { return s.before > 0 && size >= s.before }

// A sealedProof fetches and verifies a proof that covers atLeast entries or more. It returns the
// proof's checkpoint and as_of.
type sealedProof func(atLeast uint64) (note string, asOf uint64, err error)

// extendToPin fetches a proof and accepts its checkpoint. Unless sealedOnly is set, it then extends
// the proof to the pin, or to keys.before if that is less. It checks the result against
// Options.MaxAge. If fetch is called more than once, the result corresponds to the last proof.
func (c *Client) extendToPin(ctx context.Context, fetch sealedProof, keys span, atLeast uint64, sealedOnly bool) (x extent, err error) {
	known := c.Pin().Size
	var note string
	if note, x.asOf, err = fetch(atLeast); err != nil {
		return x, err
	}
	if x.checkpoint, err = c.acceptCosigned(ctx, note); err != nil {
		return x, err
	}
	pin := c.Pin()
	target := min(pin.Size, cmp.Or(keys.before, pin.Size))
	switch {
	case keys.isCoveredBy(x.asOf):
	case localOf(ctx) != nil:
		if c.hasTooManyUnsealed(x.asOf, pin.Size) {
			return c.extendToPin(ctx, fetch, keys, target, true)
		}
		if err := c.records.reachPin(ctx, &x, keys); err != nil {
			return x, err
		}
	case !sealedOnly && x.asOf < min(target, max(known, x.checkpoint.Size)): // concurrent calls also move the pin
		if target-x.asOf > maxRun || c.records.bundles.forbidden.Load() {
			return c.extendToPin(ctx, fetch, keys, target, true)
		}
		x.unsealed, err = c.records.provenRecords(ctx, pin, x.asOf, target)
		if IsCode(err, CodeForbidden) {
			c.records.bundles.forbidden.Store(true)
		}
		if IsCode(err, CodeNoRoute, CodeForbidden) { // Tiles are served only for signed checkpoints.
			return c.extendToPin(ctx, fetch, keys, target, true)
		}
		if err != nil {
			return x, err
		}
		x.checkpoint, x.asOf = pin, target
	}
	if keys.isCoveredBy(x.asOf) { // Later entries cannot change the result, so it has no age.
		x.asOf = keys.before
		x.unsealed = slices.DeleteFunc(x.unsealed, func(r tlog.Record) bool { return r.Seq >= x.asOf })
		return x, nil
	}
	shown := x.checkpoint
	shown.Size = x.asOf
	return x, c.checkAge(ctx, shown)
}

// versionsIn returns the unsealed versions of the keys in [start, end), oldest first. An empty end
// is unbounded.
func (x *extent) versionsIn(start, end string) (out []tlog.Record) {
	for _, r := range x.unsealed {
		if verify.IsClientVersionIn(&r, start, end) {
			out = append(out, r)
		}
	}
	return out
}

// addAsOf requests a proof that covers at least size entries. In a localRead, a size of 0 keeps the
// server from contacting the leader.
func (q *query) addAsOf(ctx context.Context, size uint64) {
	if size > 0 || localOf(ctx) != nil {
		q.addUint("as_of", size)
	}
}

// hasTooManyUnsealed reports whether the entries in [from, to) are more than a localRead verifies.
func (c *Client) hasTooManyUnsealed(from, to uint64) bool {
	entries := min(to-min(from, to), maxUnsealed+1)
	return c.opts.thresholds.IsExceeded("client.maxUnsealed", int(entries), maxUnsealed)
}
