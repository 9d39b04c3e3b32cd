package dishonest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// A trial is one call, with all that the oracle needs to judge its result.
type trial struct {
	*search
	kind      *callKind
	call      Call
	continued *continuation // nil unless the call has a cursor or a position

	behavior    behavior
	began       time.Time
	known       uint64 // when the call began
	sizeAtStart uint64

	result Result
	state  entryList // the state that a read has described; set by judge
}

func (s *search) newTrial(kind *callKind, c Call) *trial {
	return &trial{search: s, kind: kind, call: c}
}

func (tr *trial) begin(b behavior) {
	tr.behavior, tr.began = b, time.Now()
	tr.known, tr.sizeAtStart = tr.search.known, tr.ledger.size()
	if tr.call.Op == Watch || tr.call.Op == WatchBatches {
		// A watch would wait for further entries.
		tr.call.Limit = min(tr.call.Limit, uint64(len(tr.pendingEvents())))
	}
}

// judge returns an error if the result is false, or if the call has failed without a reason.
func (tr *trial) judge() error {
	if err := tr.judgeFailure(tr.result.Failure); err != nil {
		return err
	}
	for _, item := range tr.result.Items {
		if err := tr.judgeItem(item); err != nil {
			return err
		}
	}
	return tr.kind.judge(tr)
}

func (tr *trial) judgeFailure(f Failure) error {
	hasBadCursor := tr.continued != nil && (tr.continued.isInvalid || tr.continued.mayBeLost)
	// The subject may have no values, or no erasure.
	mayLackSubject := slices.Contains([]Op{Erase, ErasureReceipt, SubjectRecords}, tr.call.Op)
	isErasedCondition := strings.Contains(f.Message, string(client.CodeValueErased)) && slices.ContainsFunc(tr.call.Writes, func(w Write) bool {
		return w.IfSeq != nil && tr.ledger.entries[*w.IfSeq].Erased
	})
	switch {
	case f.Error == Violation && tr.behavior.isHonest():
		return fmt.Errorf("an honest server is accused: %s", f.Message)
	case f.Error == Failed && tr.behavior == forwarding && !hasBadCursor && !mayLackSubject && !isErasedCondition:
		return fmt.Errorf("the call has failed without a reason: %s", f.Message)
	}
	return nil
}

// judgeItem checks that an item is the entry with its seq.
func (tr *trial) judgeItem(item Item) error {
	if item.Seq >= tr.ledger.size() {
		return fmt.Errorf("the ledger has no entry %d", item.Seq)
	}
	e := tr.ledger.entries[item.Seq]
	wantsValue := e.Op == client.OpPut && !tr.call.KeysOnly && !item.Erased && tr.call.Op != VerifyLatest
	switch {
	case item.Key != e.Key || item.Deleted != (e.Op == client.OpDelete):
		return fmt.Errorf("entry %d is a %s of %s", e.Seq, e.Op, e.Key)
	case item.Erased && !e.Erased:
		return fmt.Errorf("entry %d is not erased", e.Seq)
	case item.Value == nil && wantsValue:
		return fmt.Errorf("entry %d lacks its value", e.Seq)
	case item.Value != nil && *item.Value != string(e.Value):
		return fmt.Errorf("entry %d has another value", e.Seq)
	case item.Value != nil && e.Erased && !readableAfterErasure.excuses(tr.behavior != forwarding):
		return fmt.Errorf("entry %d is erased", e.Seq)
	}
	return nil
}

// oldestState returns the size of the oldest state that the result may describe.
func (tr *trial) oldestState() uint64 {
	if tr.call.Stale || olderState.excuses(tr.behavior != forwarding) {
		return tr.known
	}
	return tr.sizeAtStart
}

// findState sets tr.state to the newest allowed state that isDescribed accepts.
func (tr *trial) findState(isDescribed func(state entryList) bool) error {
	for size := tr.ledger.size(); ; size-- {
		tr.state = tr.ledger.entries[:size]
		if isDescribed(tr.state) {
			return nil
		}
		if size <= tr.oldestState() {
			return fmt.Errorf("the result is true of no state from %d to %d entries", tr.oldestState(), tr.ledger.size())
		}
	}
}

var errBeyondLedger = errors.New("the result claims a state that the ledger has never had")

// requested returns the part of a state that the call asks for.
func (c *Call) requested(state entryList) entryList {
	if c.AsOf != nil {
		state = state[:min(*c.AsOf+1, uint64(len(state)))]
	}
	if !c.AsOfTime.IsZero() {
		state = state.before(c.AsOfTime.Add(time.Microsecond))
	}
	if !c.ToTime.IsZero() {
		state = state.before(c.ToTime)
	}
	return state
}

func (r *Result) seqs() (seqs []uint64) {
	for _, item := range r.Items {
		seqs = append(seqs, item.Seq)
	}
	return seqs
}

// hasItems reports whether the result has the wanted entries, up to its limit or its error.
func (tr *trial) hasItems(want entryList) bool {
	got := tr.result.seqs()
	isCutShort := tr.result.Error != "" || tr.result.IsPartial || (tr.call.Limit > 0 && uint64(len(got)) == tr.call.Limit)
	if isCutShort {
		want = want[:min(len(want), len(got))]
	}
	return slices.Equal(got, want.seqs())
}
