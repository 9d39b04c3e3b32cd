package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/tlog"
)

// Some rejections of a write are statements about a key: "not found" for a delete, and a failed
// condition or add. A client with verifier keys proves them like the result of a read.

// holds reports whether the condition holds for a key whose newest version is r, which may be nil.
func (c Condition) holds(r *tlog.Record) bool {
	switch c.kind {
	case ifSeq:
		return isLive(r) && r.Seq == c.seq
	case ifAbsent:
		return !isLive(r)
	case ifExists:
		return isLive(r)
	case ifUnchanged:
		return r == nil || r.Seq < c.seq
	}
	return true
}

func isLive(r *tlog.Record) bool { return r != nil && r.Op == tlog.OpPut }

// justifyRejection reports whether the ledger rejects op with the code of e if the key's newest
// version is r.
func (wc *writeChecker) justifyRejection(ctx context.Context, e *Error, op *requestedOp, r *tlog.Record) (bool, error) {
	switch {
	case e.Code == CodePreconditionFailed:
		return !op.condition.holds(r), nil
	case op.add != nil:
		return wc.justifyAddRejection(ctx, e, op.add, r)
	}
	return isNotFound(e) && op.record.Op == tlog.OpDelete && !isLive(r), nil
}

// errRejectionOutdated indicates that the key's current state does not justify a rejection. Either
// the key has changed since, or the rejection was false.
var errRejectionOutdated = errors.New("the server rejected the write, but the key's proven state allows it")

// sendChecked calls send and verifies its rejection, if any. If the key's current state does not
// justify the rejection and the write is repeatable, it sends the write once more. By then, the
// first proof has given the client a recent checkpoint. A second rejection must be justified by a
// state that the key has had since that checkpoint.
func (wc *writeChecker) sendChecked(
	ctx context.Context, w pendingWrite, ops []requestedOp, repeatable bool, send func() error,
) error {
	since := max(w.known, 1)
	if repeatable {
		since = 0
	}
	err := wc.checkRejection(ctx, send(), ops, since)
	unknown := errors.As(err, new(*OutcomeUnknownError))
	if repeatable && errors.Is(err, errRejectionOutdated) {
		since = wc.own.knownSize()
		err = wc.checkRejection(ctx, send(), ops, since)
	}
	if errors.Is(err, errRejectionOutdated) && wc.via.d.hasUsedArchive.Load() {
		// Only a member rejects writes, and the proven state may be older than the member's.
		err = fmt.Errorf("%w: the server rejected the write, and an archive reader that may lag "+
			"has served the key's state; send writes only to members", ErrInconclusive)
	}
	if err != nil && (unknown || isVerdict(err) || errors.As(err, new(*OutcomeUnknownError))) {
		return wc.own.unknownOutcome(w, err)
	}
	return err
}

// checkRejection returns err, the result of sending ops, unless it makes a statement about a key
// that cannot be proven. If the argument since is 0, only the key's current state can justify the
// statement. Otherwise, the key's state at any ledger size >= since can justify it.
func (wc *writeChecker) checkRejection(ctx context.Context, err error, ops []requestedOp, since uint64) error {
	rejection, ok := errors.AsType[*Error](err)
	if !ok || !isAboutKey(err) || wc.planConditions().settlesForInclusion() {
		return err
	}
	i := 0
	if len(ops) > 1 {
		i = rejection.OpIndex
	}
	var failure error
	if i < 0 || i >= len(ops) || (rejection.HasOpIndex && rejection.OpIndex != i) {
		failure = invalidProof("document", "the rejection names operation %d of %d", rejection.OpIndex, len(ops))
	} else if failure = wc.proveRejection(ctx, rejection, &ops[i], since); failure == nil {
		return err
	}
	failure = fmt.Errorf("verifying the response %q: %w", rejection.Code, proofRequestError("fetching the proof", failure))
	if unknown, ok := errors.AsType[*OutcomeUnknownError](err); ok {
		return &OutcomeUnknownError{IdempotencyKey: unknown.IdempotencyKey, Err: failure}
	}
	if rejection.mayFollowWrite {
		// Only the rejection has settled the earlier attempts, and its cause may even be one of them.
		return &OutcomeUnknownError{IdempotencyKey: rejection.IdempotencyKey, Err: failure}
	}
	return failure
}

// proveRejection proves that a state of op's key justifies rejection, and records that state in it.
// Without this proof, a relay could report a conflict or a lack of funds that never existed.
// checkRejection describes since.
func (wc *writeChecker) proveRejection(ctx context.Context, rejection *Error, op *requestedOp, since uint64) error {
	if op.isRangeCheck() {
		return wc.proveRangeRejection(ctx, rejection, op)
	}

	key := string(op.record.Key)
	s, err := wc.versions.proveSelected(ctx, wc.via, key, Selector{}, Consistency{})
	if err != nil {
		return err
	}
	state := s.record
	w := wc.versions.newVersionWalk(wc.via, wc.chooser.plan(wc.via, readHistory, atSeq), key, 64)
	w.proven = s.proven
	if state != nil {
		w.rest = state.Seq
	}

	// The key may have changed since the rejection, so search its versions from the newest.
	for older := []tlog.Record(nil); ; {
		if ok, err := wc.justifyRejection(ctx, rejection, op, state); err != nil {
			return err
		} else if ok {
			break
		}

		// If since is 0, only the current state counts. Otherwise, the search ends at a version
		// from before since. All older versions were gone when the write was sent, so a relay must
		// not use them to justify a rejection.
		if since == 0 || state == nil || state.Seq < since {
			return &ProofError{Step: "record", Err: errRejectionOutdated}
		}

		if op.add != nil {
			// A busy account has too many versions to search. Skip to the one that the server names,
			// but not to one that was replaced before since.
			seq := min(state.Seq-1, max(rejection.Seq, since-1))
			if s, err = wc.versions.proveSelected(ctx, wc.via, key, AsOfSeq(seq), Consistency{}); err != nil {
				return err
			}
			state = s.record
			continue
		}
		if len(older) == 0 {
			if older, err = w.next(ctx); err != nil {
				return err
			}
		}

		// The preceding version, or the key's absence, was current until this version's seq.
		s.proven.AsOf, state = state.Seq, nil
		if len(older) > 0 {
			state, older = &older[0], older[1:]
		}
	}

	// The caller may retry with this seq, so it must be the proven one and not the server's claim.
	rejection.Proven, rejection.Seq, rejection.HasSeq = s.proven, 0, state != nil
	if state != nil {
		rejection.Seq = state.Seq
	}
	return nil
}
