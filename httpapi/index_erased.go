package httpapi

import (
	"crypto/sha256"
	"fmt"
	"sync"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
)

// An index that is added after an expiry has a marker for each expired value, and every query must know
// whether a readable document is among them. An erasure is permanent, so the node examines each marker
// once, and later queries examine only the rows that were written since.

const (
	// minRememberedRun is the number of erased documents from which their run is remembered.
	minRememberedRun = 256
	// maxErasedRuns limits the remembered runs, and maxFinderStatuses the statuses of one request.
	maxErasedRuns     = 1 << 13
	maxFinderStatuses = 1 << 14
)

// An erasedRun is a leading part of a span of markers, in which every visible document is erased.
type erasedRun struct {
	end              []byte // the position of the first row after the run
	minSize, maxSize uint64 // of the states for which that holds
	count            int    // includes the documents that were replaced or deleted since they were examined
	statusesEnd      uint64 // as in coverage
	// history is the ledger's end at the last use. A failover or a restore can replace the entries before it.
	history resumePoint
}

func emptyRun(iq *ledger.IndexQuery) erasedRun {
	return erasedRun{end: iq.Span.Start, minSize: iq.AsOf + 1, maxSize: iq.AsOf + 1}
}

type erasedRunKey struct {
	rows [sha256.Size]byte // the span, the supplement, the prefixes and the kind of query
	size uint64            // of a past state, or 0 for the run that follows the ledger
}

// erasedRuns remembers runs between requests. It is safe for concurrent use.
type erasedRuns struct {
	mu    sync.Mutex
	byKey map[erasedRunKey]erasedRun
}

func (r *erasedRuns) get(key erasedRunKey) (erasedRun, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	run, ok := r.byKey[key]
	return run, ok
}

func (r *erasedRuns) put(key erasedRunKey, run erasedRun) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byKey == nil {
		r.byKey = make(map[erasedRunKey]erasedRun)
	}
	for other := range r.byKey { // in random order
		if len(r.byKey) < maxErasedRuns {
			break
		}
		delete(r.byKey, other)
	}
	r.byKey[key] = run
}

// An erasedFinder examines the uncovered documents of one query.
type erasedFinder struct {
	c *call
	// isBetweenWrites indicates that no write straddles the end of the query's state. Rows precede their
	// documents, so only then do all later documents have later rows.
	isBetweenWrites bool
	isOverdue       func() bool
	statuses        map[erasure.SubjectID]erasure.Status
	statusesEnd     uint64 // as in coverage
}

// isErased reports whether a status is known to erase the value of e. A missing key is no erasure.
func (f *erasedFinder) isErased(e *ledger.Entry) bool {
	envelope, isEncrypted := erasure.ParseEnvelope(e.ContentType)
	if !isEncrypted || !f.c.backend.Reads.Erasure().HasStatuses() {
		return false
	}
	key := envelope.Key
	if status, isKnown := f.statuses[key.Subject]; isKnown {
		return status.IsErased(key)
	}
	entry, status, err := findErasure(f.c.backend.Reads, key.Subject)
	if err != nil {
		return false
	}
	if f.statuses == nil || len(f.statuses) == maxFinderStatuses {
		f.statuses = make(map[erasure.SubjectID]erasure.Status)
	}
	f.statuses[key.Subject] = status
	f.statusesEnd = max(f.statusesEnd, entry.Seq+1)
	return status.IsErased(key)
}

// countLeading counts the erased documents of the spans, until it finds another one or runs out of time.
func (f *erasedFinder) countLeading(iq ledger.IndexQuery, spans []index.Span) (count int, isAll bool, _ error) {
	for _, span := range spans {
		iq.Span, iq.Reach = span, span
		key, run := f.recallRun(&iq)
		isWhole, err := f.extendRun(iq, &run)
		f.rememberRun(key, run)
		count += run.count
		if err != nil || !isWhole {
			return count, false, err
		}
	}
	return count, true, nil
}

// recallRun returns the run of iq.Span with which a query starts. It is empty if none is remembered.
func (f *erasedFinder) recallRun(iq *ledger.IndexQuery) (erasedRunKey, erasedRun) {
	size := iq.AsOf + 1
	current := erasedRunKey{rows: sha256.Sum256(fmt.Appendf(nil, "%q %v %q %v", iq.Span, iq.Supplement, iq.Prefixes, iq.History))}
	past := erasedRunKey{rows: current.rows, size: size}
	run, hasCurrent := f.findRun(current)
	isUsable := hasCurrent && run.minSize <= size
	switch {
	case f.isBetweenWrites && isUsable:
		return current, run
	case f.isBetweenWrites && !hasCurrent:
		return current, emptyRun(iq)
	}
	if own, ok := f.findRun(past); ok {
		return past, own
	}
	if isUsable {
		return past, run
	}
	return past, emptyRun(iq)
}

func (f *erasedFinder) findRun(key erasedRunKey) (erasedRun, bool) {
	run, ok := f.c.erasedRuns.get(key)
	return run, ok && f.c.read.pointAt(run.history.Size) == run.history
}

func (f *erasedFinder) rememberRun(key erasedRunKey, run erasedRun) {
	if _, isKnown := f.c.erasedRuns.get(key); !isKnown && run.count < minRememberedRun {
		return
	}
	f.statusesEnd = max(f.statusesEnd, run.statusesEnd)
	run.statusesEnd = f.statusesEnd
	run.history = f.c.read.pointAt(f.c.backend.Reads.NextSeq())
	if run.history.tagged {
		f.c.erasedRuns.put(key, run)
	}
}

// extendRun brings a run to the query's state, and then as far as it can towards the end of iq.Span. It
// reports whether it got there. The run stays true in any case.
func (f *erasedFinder) extendRun(iq ledger.IndexQuery, run *erasedRun) (isWhole bool, _ error) {
	size := iq.AsOf + 1
	if size > run.maxSize {
		newer := iq
		newer.Since = run.maxSize
		found, err := f.examine(newer, index.Span{Start: iq.Span.Start, End: run.end})
		if !found.isWhole && f.isOverdue() {
			// Only the run's end records progress, so the next query would run out of time here again.
			*run = emptyRun(&iq)
		}
		if err != nil || !found.isWhole {
			return false, err
		}
		run.count += found.count
		run.maxSize = size
		if found.hasRows { // Their documents may have been readable in the states between.
			run.minSize = size
		}
	}
	found, err := f.examine(iq, index.Span{Start: run.end, End: iq.Span.End})
	run.count += found.count
	run.end = found.end
	if found.hasRows {
		run.minSize, run.maxSize = size, size
	}
	return found.isWhole, err
}

// examinedRows describes the leading rows of a span whose documents are erased, replaced or deleted.
type examinedRows struct {
	end              []byte
	count            int // of the erased ones
	hasRows, isWhole bool
}

// examine reads rest until a document is not erased, or the time is up. Its result also holds after an error.
func (f *erasedFinder) examine(iq ledger.IndexQuery, rest index.Span) (examinedRows, error) {
	found := examinedRows{end: rest.Start}
	for {
		iq.Rest = &index.Span{Start: found.end, End: rest.End}
		canContinue, err := f.examinePage(iq, &found)
		if err != nil || !canContinue || f.isOverdue() {
			return found, err
		}
	}
}

func (f *erasedFinder) examinePage(iq ledger.IndexQuery, found *examinedRows) (canContinue bool, _ error) {
	it, err := f.c.backend.Reads.QueryIndex(iq)
	if err != nil {
		return false, err
	}
	defer it.Close()
	for it.Next() {
		if !f.isErased(it.Entry()) {
			return false, nil
		}
		found.count++
		found.hasRows = true
		found.end = it.Rest().Start
	}
	if err := it.Err(); err != nil {
		return false, err
	}
	found.hasRows = found.hasRows || it.Work() > 0
	if it.IsTruncated() {
		found.end = it.Rest().Start
		return true, nil
	}
	found.end = iq.Rest.End
	found.isWhole = true
	return false, nil
}
