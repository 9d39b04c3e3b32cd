package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
)

// apply sends the batches that move the money of a round, until each transfer is settled.
func (l *transferList) apply(ctx context.Context, round []*listedTransfer) {
	sent := l.sendTogether(ctx, selectOpen(round, func(*listedTransfer) bool { return true }))
	for _, t := range sent {
		// Any other rejection still needs its proof.
		if b := t.batch; b.isAnswered && (!isListedRejection(b.err) || isRecordTaken(b.err)) {
			l.settleApplying(t, b.receipt, b.err)
		}
	}
	l.settleRejections(ctx, sent)
	for _, t := range round {
		if t.isSettled() {
			continue
		}
		if t.batch.isAnswered {
			// The ledger has rejected that batch, but the reason may no longer hold.
			t.batch = l.c.newListedBatch(ctx, t.applyingOps())
		}
		receipt, err := l.sendAlone(ctx, t)
		l.settleApplying(t, receipt, err)
	}
}

// isListedRejection reports whether the error of an answered batch is the ledger's, and not that of its proof.
func isListedRejection(err error) bool {
	_, isResponse := err.(*Error)
	return isResponse
}

// obstacleOf returns the earlier failure that keeps t from being sent, or nil.
func (l *transferList) obstacleOf(t *listedTransfer) error {
	if l.outage == nil && t.subject != "" {
		return l.keyStoreOutage
	}
	return l.outage
}

// sendTogether sends one list with the batches that have no obstacle, and returns their transfers.
func (l *transferList) sendTogether(ctx context.Context, transfers []*listedTransfer) (sent []*listedTransfer) {
	var batches []*listedBatch
	for _, t := range transfers {
		if l.obstacleOf(t) == nil {
			sent = append(sent, t)
			batches = append(batches, t.batch)
		}
	}
	l.c.sendList(ctx, batches, isOutage)
	return sent
}

func (l *transferList) sendAlone(ctx context.Context, t *listedTransfer) (BatchReceipt, error) {
	switch cause := l.obstacleOf(t); {
	case cause != nil && t.batch.attempts.isUnknown:
		return BatchReceipt{}, unknownTransfer(cause) // The list may have applied it.
	case cause != nil:
		return BatchReceipt{}, stoppedError(cause)
	}
	t.batch.attempts.lastsLong = l.lastsLong
	return l.c.sendAlone(ctx, t.batch)
}

// settleApplying records the result of the batch that moves t's money. A rejected add must be proven.
func (l *transferList) settleApplying(t *listedTransfer, receipt BatchReceipt, err error) {
	if err != nil {
		l.noteFailure(err)
	}
	reason, isDecline := t.declineReason(err)
	switch {
	case err == nil && receipt.Repeated:
		// No earlier request has this record's salt, so the request has lost its commitments on the way.
		t.fail(unknownTransfer(invalidProof("record", "the adds of entry %d do not commit to the transfer", receipt.FirstSeq)))
	case err == nil:
		t.result = TransferResult{Outcome: TransferApplied, Seq: receipt.FirstSeq, Proven: receipt.Proven, Receipt: receipt}
	case errors.As(err, new(*OutcomeUnknownError)), IsCode(err, CodeIdempotencyMismatch):
		// The idempotency key is new, so a mismatch means that an altered attempt was applied.
		t.fail(unknownTransfer(err))
	case isRecordTaken(err):
		t.isTaken = true
	case isDecline:
		t.rejection = &reason
	default:
		t.fail(err)
	}
}

// isRecordTaken reports whether err rejects a transfer's batch because the record's key has a value.
func isRecordTaken(err error) bool {
	rejection, isRejection := errors.AsType[*Error](err)
	return isRejection && rejection.Code == CodePreconditionFailed && rejection.OpIndex == 0
}

// settleRejections settles the rejected transfers of a list whose rejection holds at their place.
func (l *transferList) settleRejections(ctx context.Context, sent []*listedTransfer) {
	places := placesOfRejections(sent)
	if len(places) == 0 || l.outage != nil {
		return
	}
	if err := l.dropUnjustified(ctx, places); err != nil {
		l.noteFailure(err)
		if isVerdict(err) { // Sending them again would hide a lie.
			for t := range places {
				t.fail(unknownTransfer(err))
			}
		}
		return
	}
	unsettledAccounts := make(map[string]bool)
	for _, t := range sent {
		if place, isJustified := places[t]; isJustified && !unsettledAccounts[place.Key] {
			l.settleApplying(t, BatchReceipt{}, t.batch.err)
		}
		if !t.isSettled() {
			t.markAccounts(unsettledAccounts)
		}
	}
}

// placesOfRejections returns the rejected account of each transfer that the list's response declines, and
// the ledger's size at that transfer. The size is 0 if no receipt shows it.
func placesOfRejections(sent []*listedTransfer) map[*listedTransfer]stateproof.KeyAt {
	var size uint64
	for _, t := range sent {
		if t.result.Outcome == TransferApplied {
			size = t.result.Receipt.LastSeq + 1
		}
	}
	places := make(map[*listedTransfer]stateproof.KeyAt)
	for _, t := range slices.Backward(sent) {
		if t.result.Outcome == TransferApplied {
			// 0 would select the current state. A record as the first entry changes no account.
			size = max(t.result.Receipt.FirstSeq, 1)
		}
		if reason, isDecline := t.declineReason(t.batch.err); isDecline && !t.isSettled() {
			places[t] = stateproof.KeyAt{Key: reason.Key, Before: size}
		}
	}
	return places
}

// dropUnjustified removes the transfers whose rejection the proven state at their place does not explain.
func (l *transferList) dropUnjustified(ctx context.Context, places map[*listedTransfer]stateproof.KeyAt) error {
	wc := &l.c.writes
	if !l.c.verifiesReads() || wc.planConditions().settlesForInclusion() {
		return nil
	}
	states, _, err := wc.provePlaces(ctx, wc.via, slices.Collect(maps.Values(places)))
	if err != nil {
		return proofRequestError("proving the rejections of a list", err)
	}
	for t, place := range places {
		rejection, _ := errors.AsType[*Error](t.batch.err)
		isJustified, err := wc.justifyRejection(ctx, rejection, &newRequestedBatch(t.batch.ops)[rejection.OpIndex], states[place])
		if err != nil {
			return proofRequestError("proving the rejections of a list", err)
		}
		if !isJustified {
			delete(places, t)
		}
	}
	return nil
}

// recordDeclines records the rejections of a round. Until its record exists, another call can still apply
// a transfer, so a failure here must not look like a decline.
func (l *transferList) recordDeclines(ctx context.Context, round []*listedTransfer) {
	var declines []*listedTransfer
	l.forEachDecline(round, func(t *listedTransfer) {
		if cause := l.obstacleOf(t); cause != nil {
			t.fail(unknownTransfer(cause))
			return
		}
		t.batch = l.c.newListedBatch(ctx, t.decliningOps(*t.rejection))
		declines = append(declines, t)
	})
	for _, t := range l.sendTogether(ctx, declines) {
		if t.batch.isAnswered {
			l.settleDeclining(t, t.batch.receipt, t.batch.err)
		}
	}
	l.forEachDecline(round, func(t *listedTransfer) {
		receipt, err := l.sendAlone(ctx, t)
		l.settleDeclining(t, receipt, err)
	})
}

// forEachDecline visits the rejected transfers of a round in order. A transfer becomes unknown instead if
// an earlier unknown one may still change the rejected account.
func (l *transferList) forEachDecline(round []*listedTransfer, visit func(*listedTransfer)) {
	uncertain := make(map[string]bool) // because of this round
	for _, t := range round {
		switch {
		case !t.isOpen() || t.isTaken:
		case uncertain[t.rejection.Key] || l.uncertain[t.rejection.Key]:
			t.fail(unknownTransfer(fmt.Errorf("the add to %q fails, but an earlier transfer of that account has no outcome; "+
				"repeat both in their order", t.rejection.Key)))
		default:
			visit(t)
		}
		t.markUncertain(uncertain)
	}
}

func (l *transferList) settleDeclining(t *listedTransfer, receipt BatchReceipt, err error) {
	switch {
	case err == nil:
		t.result = TransferResult{Outcome: TransferDeclined, Seq: receipt.FirstSeq, Proven: receipt.Proven, Reason: *t.rejection}
	case isRecordTaken(err):
		t.isTaken = true
	case IsCode(err, CodeRuleViolated):
		t.fail(err) // The rules have changed since the add was rejected, and neither batch has been written.
	default:
		l.noteFailure(err)
		t.fail(unknownTransfer(err))
	}
}
