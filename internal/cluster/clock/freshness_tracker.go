package clock

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/sign"
)

// Limits of the tracker's lists. A full list drops every second element of its older half, which
// can only overestimate staleness.
const (
	maxWaiting        = 64
	maxNotes          = 64
	maxFreshnessMarks = 4096
)

// A FreshnessTracker holds the leader's responses to one member. The zero value is empty.
type FreshnessTracker struct {
	waiting []*FreshnessMessage // responses whose entries are not applied yet; all lists are in query order
	reached *FreshnessMessage   // the newest response whose entries are applied, or nil
	notes   []heldNote
	marks   []freshnessMark
}

type heldNote struct {
	text   string
	size   uint64
	keys   uint64 // sign.State.Changes at the time of verification
	asked  Reading
	before time.Duration // how much older the note is than the response that carried it
}

// freshnessMark is the last time at which the ledger was seen at a size.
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

// newestResponse returns the response to the latest query, or nil.
func (t *FreshnessTracker) newestResponse() *FreshnessMessage {
	if n := len(t.waiting); n > 0 {
		return t.waiting[n-1]
	}
	return t.reached
}

// AddResponse queues a response until its entries are applied. It drops a response that is out of
// order or addressed to another incarnation.
func (t *FreshnessTracker) AddResponse(m *FreshnessMessage, incarnation uint64) {
	if last := t.newestResponse(); m.Incarnation == incarnation && (last == nil || m.Asked.Elapsed > last.Asked.Elapsed) {
		t.waiting = appendThinned(t.waiting, m, maxWaiting)
	}
}

// HasPending reports whether a response is waiting for entries.
func (t *FreshnessTracker) HasPending() bool { return len(t.waiting) > 0 }

// Next removes the responses that cover at most size entries and returns the newest of them, or
// nil. The caller must verify the root in the returned response.
func (t *FreshnessTracker) Next(size uint64) (m *FreshnessMessage) {
	for len(t.waiting) > 0 && t.waiting[0].Size <= size {
		m, t.waiting = t.waiting[0], t.waiting[1:]
	}
	return m
}

// MarkReached records that the entries of a response are applied.
func (t *FreshnessTracker) MarkReached(m *FreshnessMessage) {
	t.reached = m
	if n := len(t.marks); n > 0 && t.marks[n-1].size == m.Size {
		t.marks = t.marks[:n-1]
	}
	t.marks = appendThinned(t.marks, freshnessMark{m.Size, m.At}, maxFreshnessMarks)
}

// StoreNote stores the signed note of a response whose entries are applied. signed is the parsed
// note, and keys is the number of key changes at the time of verification.
func (t *FreshnessTracker) StoreNote(m *FreshnessMessage, signed sign.Time, keys uint64) {
	if n := len(t.notes); n > 0 && t.notes[n-1].text == m.Note {
		return
	}
	t.notes = appendThinned(t.notes, heldNote{m.Note, signed.Checkpoint.Size, keys, m.Asked, m.At.Sub(signed.At).Abs()}, maxNotes)
}

// Age returns the staleness of a state with size entries.
func (t *FreshnessTracker) Age(size uint64, now Reading) Staleness {
	a := Staleness{Measured: true}
	if t.reached != nil && t.reached.Size <= size {
		a = StalenessSince(t.reached.Asked, now)
	}
	if m := t.newestResponse(); m != nil && m.Size > size {
		a.Behind = m.Size - size
	}
	return a
}

// Signed returns the newest timestamp that is signed with the current keys and covered by a
// checkpoint of size entries.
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

// LastWithin returns the last known time at which the ledger had at most size entries.
func (t *FreshnessTracker) LastWithin(size uint64) (at time.Time, ok bool) {
	for _, m := range slices.Backward(t.marks) {
		if m.size <= size {
			return m.at, true
		}
	}
	return at, false
}
