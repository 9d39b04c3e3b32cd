package httpapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/position"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger"
)

// maxWatchedStatuses limits the status entries that a watch examines together.
const maxWatchedStatuses = 1024

// An erasureEvent reports the status entry that ordered an erasure.
type erasureEvent struct {
	SubjectID     erasure.SubjectID `json:"subject_id"`
	ErasedThrough uint32            `json:"erased_through"`
	Seq           uint64            `json:"seq"`
	Time          string            `json:"time"`
	Position      string            `json:"position"`
	Status        string            `json:"status"` // the entry's value, which its record proves

	after     position.Position
	previous  erasure.Status
	isVisible bool // it erases a value that the caller is allowed to see
}

// sendSpans sends the matching entries of spans, and the erasures between them if those are requested.
func (w *watchStream) sendSpans(spans []feed.Span) error {
	if w.erasures && len(spans) > 0 && w.h.backend.Erasure().HasStatuses() {
		return w.sendWithErasures(spans[0].First, spans[len(spans)-1].End)
	}
	for _, s := range spans {
		if err := w.sendWholeSpan(s); err != nil {
			return err
		}
	}
	return nil
}

func (w *watchStream) sendWithErasures(first, end uint64) error {
	for w.next = max(w.next, first); w.next < end; {
		events, through, err := w.findErasures(w.next, w.walkEnd(w.next, end))
		if err == nil && len(events) > 0 && w.c.auth.hasPrefixes() {
			events, err = w.keepVisible(events)
		}
		for i := 0; i < len(events) && err == nil; i++ {
			if err = w.sendWholeSpan(feed.Span{First: w.next, End: events[i].Seq}); err == nil {
				err = w.sendErasure(events[i])
			}
		}
		if err == nil {
			err = w.sendWholeSpan(feed.Span{First: w.next, End: through})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// findErasures returns the erasures with from <= seq < through, where through is at most end.
func (w *watchStream) findErasures(from, end uint64) (events []*erasureEvent, through uint64, _ error) {
	statuses := ledger.KeySpan{Start: []byte(system.StatusPrefix), End: access.After(system.StatusPrefix)}
	walk := feed.Selected(w.h.backend, &ledger.Selection{Spans: []ledger.KeySpan{statuses}}, from, end, false)
	defer walk.Close()
	for n := 0; walk.Next(); n++ {
		if w.c.thresholds().IsReached("httpapi.maxWatchedStatuses", n, maxWatchedStatuses) {
			return events, walk.Entry().Seq, nil
		}
		id, isStatus := erasure.ParseStatusKey(walk.Entry().Key)
		if !isStatus {
			continue
		}
		if err := walk.Load(); err != nil {
			return nil, 0, err
		}
		e := ledger.WithLeaf(walk.Entry())
		status, err := erasure.ParseStatus(e.Value)
		previous, previousErr := w.statusBefore(e)
		if err := cmp.Or(err, previousErr); err != nil {
			return nil, 0, err
		}
		if after := position.After(e.Seq, e.Leaf); status.Erased > previous.Erased {
			events = append(events, &erasureEvent{SubjectID: id, ErasedThrough: status.Erased, Seq: e.Seq,
				Time: string(jsonenc.AppendTime(nil, e.Time)), Position: after.String(), Status: string(e.Value), after: after, previous: previous})
		}
	}
	return events, end, walk.Err()
}

// statusBefore returns the status that the status entry e has replaced.
func (w *watchStream) statusBefore(e *ledger.Entry) (erasure.Status, error) {
	previous, err := w.h.backend.Get(e.Key, ledger.Selector{Kind: ledger.AsOfSeq, Seq: e.Seq - 1})
	if errors.As(err, new(*ledger.NotFoundError)) {
		return erasure.Status{}, nil
	} else if err != nil {
		return erasure.Status{}, err
	}
	return erasure.ParseStatus(previous.Value)
}

// keepVisible returns the events that erase a value under the watch's prefix which the caller is
// allowed to see.
func (w *watchStream) keepVisible(events []*erasureEvent) ([]*erasureEvent, error) {
	bySubject := make(map[erasure.SubjectID][]*erasureEvent)
	for _, event := range events {
		bySubject[event.SubjectID] = append(bySubject[event.SubjectID], event)
	}
	markVisible := func(key erasure.KeyID) (areAllVisible bool) {
		areAllVisible = true
		for _, event := range bySubject[key.Subject] {
			if key.Generation <= event.ErasedThrough && !event.previous.IsErased(key) {
				event.isVisible = true
			}
			areAllVisible = areAllVisible && event.isVisible
		}
		return areAllVisible
	}
	search := subjectSearch{c: w.c, source: w.h.backend, only: w.filter.selectKeys(w.c), end: events[len(events)-1].Seq,
		isEnough: markVisible, afterStep: w.pollHeartbeat}
	if _, err := search.find(slices.Collect(maps.Keys(bySubject))); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(events, func(event *erasureEvent) bool { return !event.isVisible }), nil
}

// sendErasure sends an event. All matching entries before it must have been sent.
func (w *watchStream) sendErasure(event *erasureEvent) error {
	line, err := json.Marshal(map[string]*erasureEvent{"erasure": event})
	if err := cmp.Or(err, w.c.auth.reauthorize()); err != nil {
		return err
	}
	w.addFraming("event: erasure\ndata: ")
	w.out.buf = append(append(w.out.buf, line...), '\n')
	w.addResumeID(resumePoint{Position: event.after, tagged: true}) // also ends a Server-Sent Event
	w.next, w.unsent = event.Seq+1, true
	return w.flushChunk()
}
