package httpapi

import (
	"encoding/json"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
)

// A list or a watch reports the values whose time or path the filter could not read. A page has their
// count in a header, and the counts of all pages add up to that of the list. A stream has lines of
// their own, but only on request, because a client that does not know them takes them for entries.

// unreadableCounts holds the number of such values for each cause.
type unreadableCounts [jsonfilter.NumCauses]uint64

// countUnreadable counts the current entry.
func (f *filteredWalk) countUnreadable(cause jsonfilter.Cause, seq uint64) {
	f.unreadable[cause]++
	if seqs := f.unreadableSeqs[cause]; seqs != nil {
		*seqs = append(*seqs, seq)
	}
}

// uncountLookahead forgets the unreadable values that the next page will count. The current entry is
// the first of that page, and atLastEntry has the counts at the last entry of this one.
func (f *filteredWalk) uncountLookahead(atLastEntry unreadableCounts) {
	if f.query == nil { // The cursor directly follows the last entry.
		f.unreadable = atLastEntry
		return
	}
	// The cursor of an index query directly precedes the current entry.
	f.unreadable = f.unreadableBefore
}

// canReportUnreadable reports whether the walk can meet a value whose count the client gets.
func (f *filteredWalk) canReportUnreadable() bool {
	return f.filter != nil && (f.filter.Fields.ComparesTimes() || f.filter.wantsCount[jsonfilter.UnreadablePath])
}

// addUnreadableHeaders reports the unreadable values that the walk has met so far.
func (w *listWriter) addUnreadableHeaders() {
	if w.walk == nil || w.walk.filter == nil {
		return
	}
	const times, paths = jsonfilter.UnreadableTime, jsonfilter.UnreadablePath
	head, counts, wantsCount := &w.c.resp.head, w.walk.unreadable, w.walk.filter.wantsCount
	if counts[times] > 0 {
		head.addUint(times.Header(), counts[times])
	}
	if counts[paths] > 0 && wantsCount[paths] {
		head.addUint(paths.Header(), counts[paths])
	}
	// A client that does not know a count still shows a hint.
	switch {
	case counts[times] > 0 && !wantsCount[times]:
		head.add("X-Scribe-Hint", "on this page, "+times.Describe(counts[times]))
	case head.has("X-Scribe-Hint"):
		// The hint about the text of the query is more specific.
	case counts[paths] > 0 && !wantsCount[paths]:
		head.add("X-Scribe-Hint", "on this page, the filter could not read the path in some values; "+jsonfilter.PathAdvice)
	}
}

// addUnreadableLines ends an NDJSON list with its counts, which a streamed list does not know when it
// sends its headers.
func (w *listWriter) addUnreadableLines() {
	for cause := range jsonfilter.NumCauses {
		if count := w.walk.unreadable[cause]; count > 0 && w.walk.filter.wantsCount[cause] {
			w.buf = fmt.Appendf(w.buf, "{%q:%d}\n", cause.Parameter(), count)
		}
	}
}

// collectUnreadableSeqs makes the current walk collect the seqs that the client gets in events.
func (w *watchStream) collectUnreadableSeqs() {
	for cause := range jsonfilter.NumCauses {
		isSentUnasked := w.sse && cause == jsonfilter.UnreadableTime
		if isSentUnasked || w.filter.wantsCount[cause] {
			w.out.walk.unreadableSeqs[cause] = &w.unreadableSeqs[cause]
		}
	}
}

// addUnreadableEvents reports the unreadable values since the previous such events. It lists their
// seqs, so that a client that resumes before them does not count them twice.
func (w *watchStream) addUnreadableEvents() {
	for cause := range jsonfilter.NumCauses {
		seqs := w.unreadableSeqs[cause]
		if len(seqs) == 0 || w.batches.isInEvent() {
			continue
		}
		encoded, _ := json.Marshal(seqs) // integers always encode
		w.addFraming("event: " + cause.Parameter() + "\ndata: ")
		w.out.buf = fmt.Appendf(w.out.buf, `{%q:%d,"seqs":%s}`+"\n", cause.Parameter(), len(seqs), encoded)
		w.addFraming("\n")
		w.unreadableSeqs[cause] = nil
		w.unsent = true
	}
}
