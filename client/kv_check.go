package client

import (
	"context"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/tlog"
)

// CheckKey returns an operation that writes nothing, and fails its batch unless cond holds for key.
func CheckKey(key string, cond Condition) BatchOp { return BatchOp{Op: OpCheck, Key: key, If: cond} }

// CheckRange is like CheckKey, but requires that no key in [start, end) has a version or tombstone
// with a seq of at least size. An empty end is unbounded. size is the number of entries that the
// caller's read saw: its as-of seq plus one, or 0 if the ledger was empty.
func CheckRange(start, end string, size uint64) BatchOp {
	return CheckKey(start, Condition{kind: ifUnchanged, seq: size, isRange: true, end: end})
}

// CheckPrefix is like CheckRange for the keys that start with prefix.
func CheckPrefix(prefix string, size uint64) BatchOp {
	return CheckRange(prefix, string(access.After(prefix)), size)
}

func countOps(ops []BatchOp, kind Op) (n uint64) {
	for i := range ops {
		if ops[i].Op == kind {
			n++
		}
	}
	return n
}

// withoutChecks returns the operations that append entries. The result may alias ops.
func withoutChecks(ops []requestedOp) []requestedOp {
	isCheck := func(op requestedOp) bool { return op.isCheck }
	if !slices.ContainsFunc(ops, isCheck) {
		return ops
	}
	return slices.DeleteFunc(slices.Clone(ops), isCheck)
}

func (op *requestedOp) isRangeCheck() bool { return op.isCheck && op.condition.isRange }

// isViolatedBy reports whether r violates a range check.
func (op *requestedOp) isViolatedBy(r *tlog.Record) bool {
	key, c := string(r.Key), &op.condition
	return r.Op != tlog.OpSegment && r.Seq >= c.seq && key >= string(op.record.Key) && (c.end == "" || key < c.end)
}

// findViolation returns the first proven entry with from <= seq < end that violates a range check
// of ops, or nil.
func (wc *writeChecker) findViolation(ctx context.Context, ops []requestedOp, from, end uint64) (*tlog.Record, Proven, error) {
	f := feedChecker{prover: wc.feeds, via: wc.via, next: from, end: end}
	for ; f.next < end; f.next = f.covered {
		if err := f.load(ctx, end); err != nil {
			return nil, Proven{}, err
		}
		for _, r := range f.records {
			if r.Seq < end && slices.ContainsFunc(ops, func(op requestedOp) bool { return op.isViolatedBy(&r) }) {
				return &r, f.proven, nil
			}
		}
	}
	return nil, f.proven, nil
}

// proveRangeRejection proves that the range check op is violated by the entry named in rejection.
func (wc *writeChecker) proveRangeRejection(ctx context.Context, rejection *Error, op *requestedOp) error {
	if rejection.Code != CodePreconditionFailed || !rejection.HasSeq || rejection.Seq+1 == 0 {
		return invalidProof("document", "the rejection of a range check names no entry")
	}
	found, proven, err := wc.findViolation(ctx, []requestedOp{*op}, rejection.Seq, rejection.Seq+1)
	if err != nil {
		return err
	}
	if found == nil {
		return invalidProof("record", "entry %d did not change the checked range", rejection.Seq)
	}
	rejection.Proven = using(inclusionProof).proven(0, proven.Checkpoint)
	return nil
}

// proveRangeChecks proves that the range checks of ops held in the ledger of the given size. It
// reports whether that rests on a signed answer.
func (wc *writeChecker) proveRangeChecks(ctx context.Context, ops []requestedOp, size uint64) (bool, error) {
	ranges := slices.DeleteFunc(slices.Clone(ops), func(op requestedOp) bool { return !op.isRangeCheck() })
	from := size
	for i := range ranges {
		from = min(from, ranges[i].condition.seq)
	}
	found, proven, err := wc.findViolation(ctx, ranges, from, size)
	if found != nil {
		return false, invalidProof("record", "the batch was accepted although entry %d changed a checked range", found.Seq)
	}
	return proven.Signed, err
}

// confirmChecks verifies the response to a batch that has only checks.
func (wc *writeChecker) confirmChecks(ctx context.Context, w pendingWrite, ops []requestedOp, out *BatchReceipt, prove bool) error {
	if out.FirstSeq < wc.own.sizeBefore(w) {
		// The checkpoint may lead to an accepted loss. Otherwise the response is rejected anyway.
		_, _ = wc.checkpoints.fetchPublished(ctx, wc.via)
	}
	if out.FirstSeq < wc.own.sizeBefore(w) {
		// The checks may have held only before a write that the client already knows of.
		return invalidProof("record", "the checks were evaluated at %d entries, but the ledger had %d", out.FirstSeq, w.known)
	}
	if !prove {
		return nil
	}
	return wc.proveChecks(ctx, ops, out)
}

// proveChecks proves that ops, which are checks, held at the size out.FirstSeq, and sets out.Proven.
func (wc *writeChecker) proveChecks(ctx context.Context, ops []requestedOp, out *BatchReceipt) error {
	under, err := wc.checkpoints.awaitCheckpoint(ctx, wc.via, out.FirstSeq)
	if err != nil {
		return proofRequestError("proving the checks", err)
	}
	out.Proven, err = wc.proveConditions(ctx, ops, out.FirstSeq, under, new(writeProofs))
	return proofRequestError("proving the checks", err)
}
