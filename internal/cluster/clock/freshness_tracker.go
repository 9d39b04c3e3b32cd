package clock

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/sign"
)

// Bounds of a Tracker's lists. A full list loses every second element of its older half, which makes ages larger and never wrong.
const (
	maxWaiting        = 64
	maxNotes          = 64
	maxFreshnessMarks = 4096
)

// FreshnessTracker holds the leader's answers to one member. The zero Tracker has none.
type FreshnessTracker struct {
	waiting []*FreshnessMessage // for entries that are not applied yet; in the order of their questions, as are the other lists
	reached *FreshnessMessage   // the newest answer whose entries are applied; nil for none
	notes   []heldNote
	marks   []freshnessMark
}

type heldNote struct {
	text   string
	size   uint64
	keys   uint64 // sign.State.Changes when it was checked
	asked  Reading
	before time.Duration // how much older it is than the answer that it came with
}

// freshnessMark is the last time at which the ledger was seen to have a size.
type freshnessMark struct {
	size uint64
	at   time.Time
}

func appendThinned[T any](list []T, v T, limit int) []T {
	if len(list) >= limit {
		for i := range limit / 4 {
			list[i] = list[2*i]
		}
		list = slices.Delete(list, limit/4, limit/2)
	}
	return append(list, v)
}

// newest returns the answer to the latest question; nil for none.
func (t *FreshnessTracker) newest() *FreshnessMessage {
	if n := len(t.waiting); n > 0 {
		return t.waiting[n-1]
	}
	return t.reached
}

// Take keeps an answer until its entries are applied. It drops one that was overtaken, or is meant for another process than life.
func (t *FreshnessTracker) Take(m *FreshnessMessage, life uint64) {
	if last := t.newest(); m.Life == life && (last == nil || m.Asked.Elapsed > last.Asked.Elapsed) {
		t.waiting = appendThinned(t.waiting, m, maxWaiting)
	}
}

// Waits says whether an answer waits for entries.
func (t *FreshnessTracker) Waits() bool { return len(t.waiting) > 0 }

// Next takes out the answers that a state of size entries has reached, and returns the newest; nil for none. The caller compares its root.
func (t *FreshnessTracker) Next(size uint64) (m *FreshnessMessage) {
	for len(t.waiting) > 0 && t.waiting[0].Size <= size {
		m, t.waiting = t.waiting[0], t.waiting[1:]
	}
	return m
}

// Reach records that the state has the entries of an answer.
func (t *FreshnessTracker) Reach(m *FreshnessMessage) {
	t.reached = m
	if n := len(t.marks); n > 0 && t.marks[n-1].size == m.Size {
		t.marks = t.marks[:n-1]
	}
	t.marks = appendThinned(t.marks, freshnessMark{m.Size, m.At}, maxFreshnessMarks)
}

// Hold keeps the note of an answer that was reached. It says signed, and was checked after so many changes of the ledger's keys.
func (t *FreshnessTracker) Hold(m *FreshnessMessage, signed sign.Time, keys uint64) {
	if n := len(t.notes); n > 0 && t.notes[n-1].text == m.Note {
		return
	}
	t.notes = appendThinned(t.notes, heldNote{m.Note, signed.Checkpoint.Size, keys, m.Asked, m.At.Sub(signed.At).Abs()}, maxNotes)
}

// Age returns the age of the member's state, which has size entries.
func (t *FreshnessTracker) Age(size uint64, now Reading) Staleness {
	a := Staleness{Measured: true}
	if t.reached != nil && t.reached.Size <= size {
		a = StalenessSince(t.reached.Asked, now)
	}
	if m := t.newest(); m != nil && m.Size > size {
		a.Behind = m.Size - size
	}
	return a
}

// Signed returns the newest signed time of the present keys that a checkpoint of size entries covers.
func (t *FreshnessTracker) Signed(size, keys uint64, now Reading) SignedTime {
	for _, n := range slices.Backward(t.notes) {
		if n.size <= size && n.keys == keys {
			age := StalenessSince(n.asked, now)
			age.AtMost = max(age.AtMost+n.before, n.before) // the sum may overflow
			return SignedTime{n.text, n.size, age}
		}
	}
	return SignedTime{}
}

// LastWithin returns the last known time at which the ledger had no more than size entries.
func (t *FreshnessTracker) LastWithin(size uint64) (at time.Time, ok bool) {
	for _, m := range slices.Backward(t.marks) {
		if m.size <= size {
			return m.at, true
		}
	}
	return at, false
}
