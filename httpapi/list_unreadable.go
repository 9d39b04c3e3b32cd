package httpapi

import (
	"encoding/json"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/jsonfilter"
)

// A list or a watch reports the values whose time a date comparison could not read. A page has their
// count in a header, and the counts of all pages add up to that of the list. A stream has lines of
// their own, but only on request, because a client that does not know them takes them for entries.

// countUnreadableTime counts the current entry.
func (f *filteredWalk) countUnreadableTime(seq uint64) {
	f.unreadableTimes++
	f.hasUnreadableTime = true
	if f.unreadableSeqs != nil {
		*f.unreadableSeqs = append(*f.unreadableSeqs, seq)
	}
}

// uncountLookahead forgets the unreadable times that the next page will count. The current entry is
// the first of that page, and atLastEntry was the count at the last entry of this one.
func (f *filteredWalk) uncountLookahead(atLastEntry uint64) {
	switch {
	case f.query == nil: // The cursor directly follows the last entry.
		f.unreadableTimes = atLastEntry
	case f.hasUnreadableTime: // The cursor of an index query directly precedes the current entry.
		f.unreadableTimes--
	}
}

// comparesTimes reports whether the walk can meet an unreadable time.
func (f *filteredWalk) comparesTimes() bool {
	return f.filter != nil && f.filter.Fields.ComparesTimes()
}

// addUnreadableHeaders reports the unreadable times that the walk has met so far.
func (w *listWriter) addUnreadableHeaders() {
	if w.walk == nil || w.walk.unreadableTimes == 0 {
		return
	}
	w.c.resp.head.addUint("X-Scribe-Unreadable-Times", w.walk.unreadableTimes)
	if !w.walk.filter.wantsUnreadableTimes {
		// A client that does not know the count still shows a hint.
		w.c.resp.head.add("X-Scribe-Hint", "on this page, "+jsonfilter.DescribeUnreadableTimes(w.walk.unreadableTimes))
	}
}

// addUnreadableLine ends an NDJSON list with its count, which a streamed list does not know when it
// sends its headers.
func (w *listWriter) addUnreadableLine() {
	if w.walk.unreadableTimes > 0 && w.walk.filter.wantsUnreadableTimes {
		w.buf = fmt.Appendf(w.buf, `{"unreadable_times":%d}`+"\n", w.walk.unreadableTimes)
	}
}

// addUnreadableEvent reports the unreadable times since the previous such event. It lists their seqs,
// so that a client that resumes before them does not count them twice.
func (w *watchStream) addUnreadableEvent() {
	if len(w.unreadableSeqs) == 0 || w.batches.isInEvent() {
		return
	}
	seqs, _ := json.Marshal(w.unreadableSeqs) // integers always encode
	w.addFraming("event: unreadable_times\ndata: ")
	w.out.buf = fmt.Appendf(w.out.buf, `{"unreadable_times":%d,"seqs":%s}`+"\n", len(w.unreadableSeqs), seqs)
	w.addFraming("\n")
	w.unreadableSeqs, w.unsent = nil, true
}
