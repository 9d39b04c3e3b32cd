package client

import (
	"context"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// A segmentProver fetches and verifies the proofs in JSON, and makes them current.
//
// A proof built on segments covers no later entries, and the server chooses where the segments end.
// The server could therefore hide a version by ending the segments before it, even under its newest
// checkpoint. The client closes that gap by reading the entries from the end of the segments to the
// pin. The client could ask the server to sort those entries instead, but sorting adds an entry, so
// an idle ledger would grow with every read.
type segmentProver struct {
	checkpoints *checkpointAcceptor
	own         *ownWrites
	age         *ageChecker
	records     *recordReader
	thresholds  *threshold.Set
}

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
func (sp *segmentProver) extendToPin(
	ctx context.Context, via sender, fetch sealedProof, keys span, atLeast uint64, sealedOnly bool,
) (x extent, err error) {
	known := sp.checkpoints.history.pinned().Size
	var note string
	if note, x.asOf, err = fetch(atLeast); err != nil {
		return x, err
	}
	if x.checkpoint, err = sp.checkpoints.acceptCosigned(ctx, via, note); err != nil {
		return x, err
	}
	pin, era := sp.checkpoints.history.currentPin()
	target := limitTo(pin.Size, keys.before)
	// Concurrent calls also move the pin, and this proof need not cover what they have seen since.
	endsEarly := x.asOf < min(target, max(known, x.checkpoint.Size))
	askToSeal := func() (extent, error) { return sp.extendToPin(ctx, via, fetch, keys, target, true) }
	switch {
	case keys.isCoveredBy(x.asOf):
		// The segments have every version that the read can select.
	case via.isLocal():
		// Sealing needs the leader, so a local read prefers to read many entries.
		if sp.hasTooManyUnsealed(x.asOf, pin.Size) {
			return askToSeal()
		}
		if err := sp.records.reachPin(ctx, via, &x, keys); err != nil {
			return x, err
		}
	case endsEarly && !sealedOnly:
		if target-x.asOf > maxRun || sp.records.bundles.forbidden.Load() {
			return askToSeal()
		}
		// In an idle ledger, every read needs the same few entries.
		err = sp.records.walkCached(ctx, via, pin, era, x.asOf, target, func(r *tlog.Record) {
			x.unsealed = append(x.unsealed, *r)
		})
		if IsCode(err, CodeForbidden) {
			sp.records.bundles.forbidden.Store(true)
		}
		if IsCode(err, CodeNoRoute, CodeForbidden) { // Tiles are served only for signed checkpoints.
			return askToSeal()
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
	return x, sp.age.checkAge(ctx, via, shown)
}

// coveringOwnWrites calls prove with the number of entries that a proof must cover: asOf, or more
// if the client has a receipt beyond its pin. prove must cover the pin in any case.
func (sp *segmentProver) coveringOwnWrites(
	ctx context.Context, via sender, asOf uint64, prove func(atLeast uint64) error,
) error {
	known := sp.own.knownSize()
	if known <= max(asOf, sp.checkpoints.history.pinned().Size) {
		return prove(asOf)
	}
	err := prove(known)
	if !IsCode(err, CodeBadRequest) || isVerdict(err) {
		return err
	}
	// The ledger has fewer entries. That is legitimate only after a failover.
	if _, err := sp.checkpoints.fetchPublished(ctx, via); err != nil {
		return err
	}
	if sp.own.knownSize() < known {
		return prove(asOf)
	}
	return err
}

// isUnsealable reports whether err can mean that the server cannot record further segments under a
// signed checkpoint. An archive never can, and neither can a cluster in which no member can sign.
func isUnsealable(err error) bool {
	unsigned, isUnsigned := errors.AsType[*UnsignedError](err)
	hasNoSignature := isUnsigned && len(unsigned.By) == 0
	return hasNoSignature || (IsCode(err, CodeNotReady, CodeNoSigner) && !isVerdict(err))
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
func (q *query) addAsOf(via sender, size uint64) {
	if size > 0 || via.isLocal() {
		q.addUint("as_of", size)
	}
}

// hasTooManyUnsealed reports whether the entries in [from, to) are more than a localRead verifies.
func (sp *segmentProver) hasTooManyUnsealed(from, to uint64) bool {
	entries := min(to-min(from, to), maxUnsealed+1)
	return sp.thresholds.IsExceeded("client.maxUnsealed", int(entries), maxUnsealed)
}
