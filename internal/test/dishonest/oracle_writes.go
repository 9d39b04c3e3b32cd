package dishonest

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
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

	for i, transfer := range tr.call.Transfers {
		if err := tr.judgeOutcome(transfer, tr.result.Outcomes[i]); err != nil {
			return fmt.Errorf("%s: %w", transfer.Key, err)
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
	if stored != nil && tr.hasSameContent(stored, transfer) {
		want = stored.Outcome
	}
	got := o.Outcome
	if got == "applied_before" {
		got = "applied"
	}
	isOwn := stored != nil && tr.Relay.hasSalt(stored.Salt)
	before := entries[:o.Seq]
	switch {
	case got != want:
		return fmt.Errorf("the outcome of entry %d is %s", o.Seq, want)
	case o.Outcome == "applied" && !isOwn:
		return fmt.Errorf("another call has written entry %d", o.Seq)
	case isOwn && (got == "conflict" || !stored.isExactly(transfer)):
		return fmt.Errorf("entry %d has the salt of the call, but not its request", o.Seq)
	case got == "applied" && !(entries.isPaid(o.Seq) && before.keepsBounds(transfer.Adds)) && !unprovenAmounts.excuses(o.AmountsUnproven):
		return fmt.Errorf("the entries after %d do not keep the amounts and bounds of the record and the call", o.Seq)
	case got == "declined" && !before.declines(transfer.Adds) && !otherCallsDecline.excuses(!isOwn):
		return fmt.Errorf("the state before entry %d allows the transfer", o.Seq)
	}
	return nil
}

// hasSameContent reports whether a record has the content of a transfer of the call, which has no data.
func (tr *trial) hasSameContent(r *record, transfer Transfer) bool {
	var action, timeout string
	if tr.call.Op != Pay {
		action = string(tr.call.Op)
	}
	if tr.call.Op == Reserve {
		timeout = fmt.Sprint(holdTimeout.Seconds())
	}

	isSameMoney := slices.EqualFunc(r.toWrites(), transfer.Adds, func(a, b Write) bool { return a.Key == b.Key && a.Amount == b.Amount })
	isSameData := tr.call.Op == Void || (r.Data == nil && !r.HasSubject)
	return isSameMoney && isSameData && r.Hold.Action == action && r.Hold.Timeout == timeout
}

// isExactly reports whether a record with the content of a transfer has nothing that the transfer lacks.
func (r *record) isExactly(transfer Transfer) bool {
	for _, add := range r.Adds {
		if add.Force {
			return false
		}
	}
	return r.Data == nil && reflect.DeepEqual(r.toWrites(), transfer.Adds)
}

// keepsBounds reports whether the adds stay within their bounds in s.
func (s entryList) keepsBounds(adds []Write) bool {
	bounded := slices.Clone(adds)
	for i := range bounded {
		bounded[i].IfExists = false
	}
	return s.allows(bounded)
}

// declines reports whether s declines a transfer that starts with its debit.
func (s entryList) declines(adds []Write) bool {
	payer := s.terms(adds[0].Key)
	minimum, err := strconv.ParseInt(payer.Min, 10, 64)
	isOverdrawn := err == nil && s.balance(adds[0].Key)+adds[0].Amount < minimum
	return !s.allows(adds) || payer.State != "open" || isOverdrawn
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
