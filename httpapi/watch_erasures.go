package httpapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/position"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/internal/server/privacy"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger"
)

// maxWatchedStatuses limits the status entries that a watch examines together.
const maxWatchedStatuses = 1024

// An erasureEvent reports the status entry that ordered an erasure or an expiry.
type erasureEvent struct {
	SubjectID     erasure.SubjectID `json:"subject_id"`
	ErasedThrough uint32            `json:"erased_through"`
	Seq           uint64            `json:"seq"`
	Time          string            `json:"time"`
	Position      string            `json:"position"`
	Status        string            `json:"status"` // the entry's value, which its record proves
	Expired       bool              `json:"expired,omitempty"`

	after     position.Position
	eventType string         // in Server-Sent Events
	previous  erasure.Status // the event does not concern the values that this status erases
	isVisible bool           // it erases a value that the caller is allowed to see
}

// parseErasureOptions determines whether the watch sends erasures and expiries.
func (w *watchStream) parseErasureOptions(q *query) (err error) {
	if w.erasures, err = q.getBool("erasures"); err != nil {
		return err
	}
	if w.expiries, err = q.getBool("expiries"); err != nil {
		return err
	}
	if w.readsStatuses() && w.filter.showsIndexEntries {
		return badRequest("expiries and erasures cannot be combined with index_rows, which sends the same records as entries")
	}
	if len(q.getAll("erasures")) == 0 { // a reader of Server-Sent Events ignores unknown types
		w.erasures = w.sse && !w.filter.showsIndexEntries
	}
	return nil
}

func (w *watchStream) readsStatuses() bool { return w.erasures || w.expiries }

// sendSpans sends the matching entries of spans, and the erasures between them if those are requested.
func (w *watchStream) sendSpans(spans []feed.Span) error {
	if w.readsStatuses() && len(spans) > 0 && w.h.backend.Reads.Erasure().HasStatuses() {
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
		if err != nil {
			return err
		}
		if err := w.sendWholeSpan(feed.Span{First: w.next, End: through}); err != nil {
			return err
		}
	}
	return nil
}

// findErasures returns the erasures with from <= seq < through, where through is at most end.
func (w *watchStream) findErasures(from, end uint64) (events []*erasureEvent, through uint64, _ error) {
	statuses := ledger.KeySpan{Start: []byte(system.StatusPrefix), End: access.After(system.StatusPrefix)}
	walk := feed.Selected(w.h.backend.Reads, &ledger.Selection{Spans: []ledger.KeySpan{statuses}}, from, end, false)
	defer walk.Close()
	for n := 0; walk.Next(); n++ {
		if w.c.thresholds().IsReached("httpapi.maxWatchedStatuses", n, maxWatchedStatuses) {
			return events, walk.Entry().Seq, nil
		}
		id, isStatus := erasure.ParseStatusKey(walk.Entry().Key)
		if !isStatus || id.IsRetentionMarker() {
			continue
		}
		if err := walk.Load(); err != nil {
			return nil, 0, err
		}
		event, err := w.eventOf(id, walk.Entry())
		if err != nil {
			return nil, 0, err
		}
		if event != nil {
			events = append(events, event)
		}
	}
	return events, end, walk.Err()
}

// eventOf returns the event for a subject's status entry, or nil if the watch has none for it.
func (w *watchStream) eventOf(id erasure.SubjectID, e *ledger.Entry) (*erasureEvent, error) {
	status, err := erasure.ParseStatus(e.Value)
	if err != nil {
		return nil, err
	}
	wantsExpiry := w.expiries && status.IsExpiry()
	wantsErasure := w.erasures && status.WasErased()
	if !wantsExpiry && !wantsErasure {
		// A month's expiry changes the status of every active person, so it must cost no lookups.
		return nil, nil
	}
	previous, err := w.statusBefore(e)
	if err != nil || status.Erased <= previous.Erased {
		return nil, err
	}
	after := position.After(e.Seq, ledger.WithLeaf(e).Leaf)
	event := &erasureEvent{SubjectID: id, ErasedThrough: status.Erased, Seq: e.Seq, Time: string(jsonenc.AppendTime(nil, e.Time)),
		Position: after.String(), Status: string(e.Value), Expired: status.IsExpiry(), after: after, previous: previous}
	switch {
	case wantsExpiry:
		event.eventType = "expiry"
	case isErasureOfPerson(previous, status):
		event.eventType = "erasure"
		if previous.IsExpiry() {
			// The consumer may not follow expiries, and then still has the expired values.
			event.previous = erasure.Status{}
		}
	default:
		return nil, nil
	}
	return event, nil
}

// isErasureOfPerson reports whether a status that erases more than the previous one obliges a
// consumer to drop all values of the subject.
func isErasureOfPerson(previous, status erasure.Status) bool {
	if !status.IsExpiry() {
		return true
	}
	// After a restore, a replay brings back a lost erasure and a later expiry as one status. If that
	// expiry was not lost, the readable values are newer than the erasure.
	restoresErasure := status.WasErased() && !previous.WasErased()
	hadExpiry := previous.IsExpiry() && erasure.PeriodOf(previous.Erased) == erasure.PeriodOf(status.Erased)
	return restoresErasure && !hadExpiry
}

// statusBefore returns the status that the status entry e has replaced.
func (w *watchStream) statusBefore(e *ledger.Entry) (erasure.Status, error) {
	previous, err := w.h.backend.Reads.Get(e.Key, ledger.Selector{Kind: ledger.AsOfSeq, Seq: e.Seq - 1})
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
	search := privacy.Search{Service: newPrivacyService(w.c), Only: w.filter.selectKeys(w.c), End: events[len(events)-1].Seq,
		IsEnough: markVisible, AfterStep: w.pollHeartbeat}
	if _, err := search.Find(slices.Collect(maps.Keys(bySubject))); err != nil {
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
	w.addFraming("event: " + event.eventType + "\ndata: ")
	w.out.buf = append(append(w.out.buf, line...), '\n')
	w.addResumeID(resumePoint{Position: event.after, tagged: true}) // also ends a Server-Sent Event
	w.next, w.unsent = event.Seq+1, true
	if event.Expired && len(w.out.buf) < watchChunkSize {
		return nil // Expiries come in thousands, and a client proves together those that arrive together.
	}
	return w.flushChunk()
}
