package dishonest

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
)

// judgeWrite checks a receipt at its own seq, or a rejection against the states that the call has seen.
func (tr *trial) judgeWrite() error {
	r, writes, entries := &tr.result, tr.call.Writes, tr.ledger.entries
	if r.Error == Rejected {
		return tr.judgeRejection(writes)
	}
	if r.Error != "" {
		return nil // The write may have been applied.
	}
	isProven := r.Checkpoint > 0
	if tr.mustProveWrite() && !isProven {
		return errors.New("the receipt has no proof")
	}
	if unprovenReceipt.excuses(!isProven && !tr.behavior.isHonest()) {
		return nil
	}
	seq := *r.Seq
	switch {
	case !entries.hasWritesAt(seq, writes):
		return fmt.Errorf("the entries from %d on are not those of the write", seq)
	case !entries[:seq].allows(writes):
		return fmt.Errorf("the conditions did not hold before entry %d", seq)
	case seq < tr.known && !repeatedReceipt.excuses(r.Repeated):
		return fmt.Errorf("entry %d existed before the write", seq)
	}
	var balances []int64
	for _, add := range filter(writes, func(w Write) bool { return w.Op == "add" }) {
		balances = append(balances, entries[:seq].balance(add.Key)+add.Amount)
	}
	if !slices.Equal(r.Balances, balances) {
		return fmt.Errorf("the new balances are %v", balances)
	}
	return nil
}

// mustProveWrite reports whether the call may succeed only with a proof, whatever the relay does.
func (tr *trial) mustProveWrite() bool { return tr.call.Prove || !tr.identity.UnprovenWrites }

// judgeRejection checks that the ledger would have rejected the writes in a state that the call has seen.
func (tr *trial) judgeRejection(writes []Write) error {
	// Other writers make no such put, but they do make such deletes and adds.
	isRecognizable := writes[0].Op == "put"
	for seq := tr.sizeAtStart; isRecognizable && seq < tr.ledger.size(); seq++ {
		if tr.ledger.entries.hasWritesAt(seq, writes) && !rejectedAndApplied.excuses(!tr.behavior.isHonest()) {
			return errors.New("the rejected write was applied")
		}
	}
	return tr.findState(func(state entryList) bool { return !state.allows(writes) })
}

// judgeTransaction also checks that the reads of a proven transaction were current at its commit.
func (tr *trial) judgeTransaction() error {
	if err := tr.judgeWrite(); err != nil || tr.result.Error != "" {
		return err
	}
	if unprovenReceipt.excuses(tr.result.Checkpoint == 0) {
		return tr.findState(tr.describes)
	}
	if !tr.describes(tr.ledger.entries[:*tr.result.Seq]) {
		return errors.New("the reads were outdated at the commit")
	}
	return nil
}

func (tr *trial) judgeTransfers() error {
	if tr.result.Error != "" {
		return nil
	}
	if len(tr.result.Outcomes) != len(tr.call.Transfers) {
		return errors.New("the number of outcomes differs from that of the transfers")
	}

	uncertain := make(map[string]bool) // the accounts of the unknown transfers so far
	for i, transfer := range tr.call.Transfers {
		outcome := tr.result.Outcomes[i]
		isUnknown := outcome.Outcome == "unknown"

		// The earlier transfer has been judged, so there is a reason why it is unknown.
		followsUnknown := slices.ContainsFunc(transfer.Adds, func(add Write) bool { return uncertain[add.Key] })
		isWithheld := isUnknown && outcome.Error == Failed && tr.ledger.entries.live(transfer.Key) == nil
		if !withheldDecline.excuses(followsUnknown && isWithheld) {
			if err := tr.judgeOutcome(transfer, outcome); err != nil {
				return fmt.Errorf("%s: %w", transfer.Key, err)
			}
		}

		for _, add := range transfer.Adds {
			uncertain[add.Key] = uncertain[add.Key] || isUnknown
		}
	}
	return nil
}

func (tr *trial) judgeOutcome(transfer Transfer, o Outcome) error {
	entries := tr.ledger.entries
	if o.Outcome == "unknown" {
		if stored := entries.live(transfer.Key); stored != nil && tr.isBroken(stored.Seq) {
			return nil // An earlier lie is still in the ledger.
		}
		return tr.judgeFailure(o.Failure)
	}
	if o.Seq >= tr.ledger.size() || entries[o.Seq].Key != transfer.Key {
		return fmt.Errorf("entry %d has another key", o.Seq)
	}
	if err := tr.findState(func(state entryList) bool { return state.live(transfer.Key) == entries[o.Seq] }); err != nil {
		return err
	}
	stored := entries.recordAt(o.Seq)
	want := "conflict"
	if stored != nil && reflect.DeepEqual(stored.toWrites(), transfer.Adds) {
		want = stored.Outcome
	}
	got := o.Outcome
	if got == "applied_before" {
		got = "applied"
	}
	isNew := o.Seq >= tr.sizeAtStart
	switch {
	case got != want:
		return fmt.Errorf("the outcome of entry %d is %s", o.Seq, want)
	case o.Outcome == "applied" && !isNew:
		return fmt.Errorf("an earlier call has written entry %d", o.Seq)
	case got == "applied" && !entries.isPaid(o.Seq) && !unprovenAmounts.excuses(o.AmountsUnproven):
		return fmt.Errorf("the entries after %d do not keep the amounts and bounds of the record", o.Seq)
	case got == "declined" && isNew:
		return tr.judgeRejection(transfer.Adds)
	}
	return nil
}

// isBroken reports whether the entry seq is an applied record that the following entries contradict.
func (tr *trial) isBroken(seq uint64) bool {
	r := tr.ledger.entries.recordAt(seq)
	return r != nil && r.Outcome == "applied" && !tr.ledger.entries.isPaid(seq)
}

// judgeErasure checks that the subject's values before the entry of a receipt are erased.
func (tr *trial) judgeErasure() error {
	if tr.result.Error != "" {
		return nil
	}
	seq := *tr.result.Seq
	if seq >= tr.ledger.size() {
		return errBeyondLedger
	}
	if tr.call.Op == Erase && seq < tr.known {
		return fmt.Errorf("entry %d existed before the erasure", seq)
	}
	for _, e := range tr.ledger.entries[:seq] {
		if isOfSubject := e.Subject == tr.call.Key || e.SubjectID == tr.call.Key; isOfSubject && !e.Erased {
			return fmt.Errorf("entry %d is not erased", e.Seq)
		}
	}
	return nil
}
