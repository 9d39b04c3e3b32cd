package dishonest

import (
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/client"
)

// answer returns the true result of a read in a state.
func (c *Call) answer(state entryList) (want entryList, uncovered uint64) {
	state = c.requested(state)
	switch {
	case c.Index != "":
		want, uncovered = state.query(c.Eq, c.History)
	case c.Op == History || c.Op == Statement:
		want = filter(state.versions(c.Key), func(e *client.Entry) bool { return !e.Time.Before(c.FromTime) })
		slices.Reverse(want)
	case c.Op == VerifyRange:
		want = state.newestByKey(c.Prefix)
	case c.Op == Evidence && c.History:
		want = state.changes(c.Prefix)
	case c.Prefix != "":
		want = state.newestByKey(c.Prefix).puts()
	case c.Op == VerifyLatest || c.Op == Verify:
		want = entryList{state.newest(c.Key)}
	case c.Key != "":
		want = entryList{state.live(c.Key)}
	default:
		for _, key := range c.Keys {
			want = append(want, state.live(key))
		}
	}
	want = filter(want, func(e *client.Entry) bool { return e != nil })
	if c.Reverse {
		slices.Reverse(want)
	}
	return want, uncovered
}

// describes reports whether the result and its coverage are both true of a state.
func (tr *trial) describes(state entryList) bool {
	want, uncovered := tr.call.answer(state)
	if tr.result.Error == Erased {
		return len(want) == 1 && want[0].Erased
	}
	if tr.continued != nil {
		want = want[min(tr.continued.passed, len(want)):]
	}
	coverage := tr.result.Coverage
	isCovered := coverage == nil || coverage.Uncovered == uncovered || (!coverage.Exact && coverage.Uncovered < uncovered)
	return isCovered && tr.hasItems(want)
}

// judgeRead checks that a read describes one allowed state, and that each claim about it is true.
func (tr *trial) judgeRead() error {
	switch k := tr.continued; {
	case k != nil && forgedCursor.excuses(k.isInvalid):
		return nil
	case k != nil && !tr.describes(k.state):
		return fmt.Errorf("the result is not the rest of the list of %d entries that its cursor continues", len(k.state))
	case k != nil:
		return nil
	}
	if onlyIncluded.excuses(tr.call.InclusionOnly && tr.behavior != forwarding) {
		tr.known = 0
	}
	if err := tr.findState(tr.describes); err != nil {
		return err
	}
	claims := []Claim{tr.result.Claim}
	for _, item := range tr.result.Items {
		claims = append(claims, item.Claim)
	}
	for _, claim := range claims {
		if err := tr.judgeClaim(claim); err != nil {
			return err
		}
	}
	return nil
}

// judgeClaim checks that the whole result is true of the state that one of its parts names.
func (tr *trial) judgeClaim(claim Claim) error {
	if claim.AsOf == nil {
		return nil
	}
	if *claim.AsOf > tr.ledger.size() {
		return errBeyondLedger
	}
	tr.state = tr.ledger.entries[:*claim.AsOf]
	if !tr.describes(tr.state) {
		return fmt.Errorf("the result is not true of the first %d entries, as it claims", *claim.AsOf)
	}
	return nil
}

func (tr *trial) judgeStatement() error {
	if err := tr.judgeRead(); err != nil {
		return err
	}
	return tr.judgeLines()
}

// judgeLines checks the amounts and the transfers of a statement's lines.
func (tr *trial) judgeLines() error {
	entries := tr.ledger.entries
	for _, line := range tr.result.Items {
		if line.Amount == nil || *line.Amount != entries.amountOf(line.Seq) {
			return fmt.Errorf("the amount of entry %d is %d", line.Seq, entries.amountOf(line.Seq))
		}
		own := ""
		if seq, exists := entries.transferOf(line.Seq); exists {
			own = entries[seq].Key
		}
		mayLackName := claimedBatch.excuses(tr.behavior != forwarding)
		if line.Transfer != own && (line.Transfer != "" || !mayLackName) {
			return fmt.Errorf("the transfer of entry %d is %q, and not %q", line.Seq, own, line.Transfer)
		}
	}
	return nil
}

// judgeEvidence also checks a file against the end that it states itself.
func (tr *trial) judgeEvidence() error {
	end := tr.result.End
	if chosenEnd.excuses(!end.IsZero() && tr.behavior != forwarding) {
		tr.known = tr.search.written
	}
	if err := tr.judgeRead(); err != nil {
		return err
	}
	if !end.IsZero() && !tr.describes(tr.ledger.entries.before(end)) {
		return fmt.Errorf("the file does not have the records before %v", end)
	}
	return nil
}

// judgeSize checks a number of entries.
func (tr *trial) judgeSize() error {
	if tr.result.Error != "" {
		return nil
	}
	if tr.call.Op == Checkpoint && olderState.excuses(tr.behavior != forwarding) {
		tr.known = 0 // A checkpoint claims no state.
	}
	return tr.findState(func(state entryList) bool { return uint64(len(tr.call.requested(state))) == *tr.result.Seq })
}

func (tr *trial) judgePrefixes() error {
	if isLimited := len(tr.result.Prefixes) > 0; isLimited && !(tr.isTenant && slices.Equal(tr.result.Prefixes, []string{shopPrefix})) {
		return errors.New("the access key does not have these prefixes")
	}
	return nil
}

func (tr *trial) judgeAudited() error {
	if tr.result.IsAudited && tr.result.Checkpoint > tr.ledger.audited {
		return fmt.Errorf("the auditor has confirmed only %d entries", tr.ledger.audited)
	}
	return nil
}

func (tr *trial) judgeSubjectRecords() error {
	for _, item := range tr.result.Items {
		if e := tr.ledger.entries[item.Seq]; e.Subject != tr.call.Key {
			return fmt.Errorf("entry %d is about %q", e.Seq, e.Subject)
		}
	}
	if claimedSubjectRecords.excuses(tr.behavior != forwarding) || tr.result.Error != "" {
		return nil
	}
	return tr.findState(func(state entryList) bool {
		return tr.hasItems(filter(state, func(e *client.Entry) bool { return e.Subject == tr.call.Key }))
	})
}
