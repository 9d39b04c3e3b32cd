package httpapi

import (
	"cmp"

	"github.com/scribe-ledger/scribe/internal/security/position"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/ledger"
)

// batchFramer is the state of a watch with whole_batches. Such a watch sends the selected entries of
// a batch as one event on one line, so a client that loses the connection never has a complete event
// with half a batch. Any other entry is an event of its own.
type batchFramer struct {
	end  uint64            // the seq after the batch whose event is open; 0 between events
	last position.Position // after the last entry of the open event
}

// isInEvent reports whether an event is partly sent. f is nil without whole_batches.
func (f *batchFramer) isInEvent() bool { return f != nil && f.end > 0 }

// alignToBatch moves the start of the watch back to the first entry of its batch.
func (w *watchStream) alignToBatch() error {
	switch size := w.h.backend.Reads.NextSeq(); {
	case w.next > size:
		return badRequest("a watch with whole_batches cannot start beyond the end of the ledger, because that seq may fall inside a batch")
	case w.next == size:
		return nil // the entries of a batch become visible together
	}
	it, err := w.h.backend.Reads.Entries(ledger.EntriesOptions{From: w.next, KeysOnly: true})
	if err != nil {
		return err
	}
	if it.Next() && it.Entry().Batch.Count > 0 {
		w.next = it.Entry().Batch.FirstSeq
	}
	return cmp.Or(it.Err(), it.Close())
}

// addToBatchEvent encodes the walk's current entry, and starts a new event if necessary.
func (w *watchStream) addToBatchEvent(e *ledger.Entry) error {
	prefix := ","
	if !w.batches.isInEvent() {
		w.addFraming("event: batch\ndata: ")
		prefix, w.batches.end = `{"entries":[`, max(e.Batch.End(), e.Seq+1)
	}
	w.batches.last, w.unsent = position.After(e.Seq, e.Leaf), true
	return w.out.addEntry(prefix, "")
}

// endBatchEvent completes the open event if all of its batch is below seq next.
func (w *watchStream) endBatchEvent(next uint64) {
	f := w.batches
	if !f.isInEvent() || next < f.end {
		return
	}
	w.out.buf = append(f.last.AppendTo(append(w.out.buf, `],"position":"`...)), "\"}\n"...)
	w.addResumeID(resumePoint{Position: f.last, tagged: true}) // also ends a Server-Sent Event
	f.end, w.unsent = 0, true
}

// sendWholeSpan is like sendSpan, but if the span ends inside a batch, it continues to the end of
// that batch.
func (w *watchStream) sendWholeSpan(s feed.Span) error {
	if s.End <= w.next {
		return nil // already sent with the rest of a batch
	}
	var err error
	for first := max(s.First, w.next); err == nil && first < s.End; first = w.walkEnd(first, s.End) {
		err = w.sendSpan(feed.Span{First: first, End: w.walkEnd(first, s.End)})
	}
	if err != nil {
		return err
	}
	if w.batches.isInEvent() {
		return w.sendSpan(feed.Span{First: w.next, End: w.batches.end})
	}
	return nil
}
