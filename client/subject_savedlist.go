package client

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// A saved list has one of two forms: the pages of GET /v1/admin/subjects, or one line for each status.
// Scripts and earlier versions take each line for a status, so everything else is a further field of the
// first or the last line. The first line announces that the last has the total, which reveals a cut.

// listHead has the fields of a list's first line or page.
type listHead struct {
	Retentions []SavedRetention `json:"retentions,omitempty"`
	Awaited    *awaitedReplay   `json:"awaits_replay,omitempty"`
}

// An awaitedReplay describes a ledger that has gone back in time, and has restrictions until a replay.
type awaitedReplay struct {
	Marks []string `json:"marks"` // that end the restrictions
	Size  uint64   `json:"size"`  // the entries from before the restore or recovery
}

// has reports whether the ledger awaits a mark. a may be nil.
func (a *awaitedReplay) has(mark string) bool { return a != nil && slices.Contains(a.Marks, mark) }

// listTail has the fields of a list's last line or pages.
type listTail struct {
	Revocations []access.Revocation `json:"revocations,omitzero"` // not nil if the list covers access keys
	AccessKeys  []string            `json:"access_keys,omitempty"`
}

func (t *listTail) add(more listTail) {
	if t.Revocations == nil {
		t.Revocations = more.Revocations
	} else {
		t.Revocations = append(t.Revocations, more.Revocations...)
	}
	t.AccessKeys = append(t.AccessKeys, more.AccessKeys...)
}

type subjectPage struct {
	LedgerID  string          `json:"ledger_id"`
	IsPartial bool            `json:"partial"`
	Subjects  []SubjectStatus `json:"subjects"`
	Next      string          `json:"next"`
	listHead
	listTail
}

type savedLine struct {
	SubjectStatus
	IsPartial bool `json:"partial,omitempty"`
	IsFirst   bool `json:"first,omitempty"`
	listHead
	listTail
	Total int `json:"total,omitempty"` // the number of lines, in the last one
}

// visitSubjectPages calls visit with each page of the ledger's list, until visit returns false.
func (c *Client) visitSubjectPages(ctx context.Context, onlyHeld bool, visit func(*subjectPage) bool) error {
	for cursor := ""; ; {
		var q query
		q.addUint("limit", defaultPageSize)
		q.addFlag("held", onlyHeld)
		if cursor != "" {
			q.add("cursor", cursor)
		}
		var page subjectPage
		if err := c.doJSON(ctx, &call{method: http.MethodGet, target: subjectsPath + q.String()}, &page); err != nil {
			return err
		}
		if cursor != "" && page.Next == cursor {
			return &ProtocolError{Path: subjectsPath, Problem: "the cursor does not advance"}
		}

		for i := range page.Subjects {
			page.Subjects[i].LedgerID = page.LedgerID
		}
		if !visit(&page) || page.Next == "" {
			return nil
		}
		cursor = page.Next
	}
}

// fetchFirstSubjectPage returns a page with the ledger's id and its listHead.
func (c *Client) fetchFirstSubjectPage(ctx context.Context) (page subjectPage, err error) {
	err = c.doJSON(ctx, &call{method: http.MethodGet, target: subjectsPath + "?limit=1"}, &page)
	return page, err
}

// ErasureListOptions configures [Client.WriteErasureList].
type ErasureListOptions struct {
	// Replaces is the list that the new one is to replace, if any. The call fails if that list has a decision
	// which the ledger lacks, as after a restore, because it may be the decision's only record.
	Replaces *ErasureList
	// OmitEmpty writes nothing if the ledger has no status, retention or access key. Such output ends no
	// restriction after a restore.
	OmitEmpty bool
}

// WriteErasureList writes the decisions that a restore must not undo, as lines of JSON: the erasures, legal
// holds, expiries and retentions, the hashes of revoked and rotated secrets, and the closed tenants. Save the
// list after each such decision, apart from the backups, for [Client.ReplayErasures]. Replace the previous
// list only if the call succeeds.
//
// It requires the admin or backup role. With [AccessKey.ManageSubjects], it writes a partial list.
func (c *Client) WriteErasureList(ctx context.Context, to io.Writer, o ErasureListOptions) error {
	w := &listWriter{to: bufio.NewWriter(to), lacking: o.Replaces.findDecisions()}
	if err := c.visitSubjectPages(ctx, false, w.addPage); err != nil {
		return err
	}
	if err := w.checkReplaces(o.Replaces); err != nil {
		return err
	}
	return w.finish(o.OmitEmpty)
}

// A listWriter converts pages to lines. It holds each status back until it knows whether that is the last.
type listWriter struct {
	to      *bufio.Writer
	err     error
	first   *subjectPage
	tail    listTail
	pending *SubjectStatus
	lines   int                       // written so far
	lacking map[string]erasure.Status // the erasures and holds of the replaced list that no page has had yet
}

func (w *listWriter) addPage(page *subjectPage) bool {
	w.first = cmp.Or(w.first, page)
	w.tail.add(page.listTail)
	for _, s := range page.Subjects {
		if w.pending != nil {
			w.write(savedLine{SubjectStatus: *w.pending})
		}
		w.pending = &s

		// A replay can postpone an expiry, so the generations of one are not compared.
		current, listed := erasure.Status{Erased: s.ErasedThrough}, w.lacking[s.ID]
		hasErasure := current.WasErased() && (listed.IsExpiry() || current.Erased >= listed.Erased)
		// A release leaves a status too, so any status shows that the ledger has known the hold.
		if hasErasure || !listed.WasErased() {
			delete(w.lacking, s.ID)
		}
	}
	return w.err == nil
}

func (w *listWriter) write(line savedLine) {
	line.IsPartial = w.first.IsPartial
	if w.lines == 0 {
		line.IsFirst, line.listHead = true, w.first.listHead
	}
	w.lines++
	w.err = cmp.Or(w.err, json.NewEncoder(w.to).Encode(line))
}

// checkReplaces returns an error if old, which may be nil, has a decision that the pages lack.
func (w *listWriter) checkReplaces(old *ErasureList) error {
	if old == nil || w.err != nil {
		return w.err
	}
	lacked := humanize.Count(len(w.lacking), "legal hold or erasure", "legal holds or erasures")
	if len(w.lacking) == 0 {
		// A replay records nothing about an access key that the backup never had, so revocations can stay
		// missing afterwards.
		mayLackRevocations := w.first.Awaited.has(checklist.AccessDone) || w.tail.Revocations == nil
		missing := findMissing(old.tail.Revocations, w.tail.Revocations)
		if !mayLackRevocations || len(missing) == 0 {
			return nil
		}
		lacked = humanize.Count(len(missing), "revocation", "revocations")
	}
	return fmt.Errorf("the saved list has %s that this ledger lacks; run scribe erase --replay with it, "+
		"or choose another file if it is another ledger's, or was written with another access key", lacked)
}

// finish writes the last line.
func (w *listWriter) finish(omitsEmpty bool) error {
	if w.pending == nil {
		usesExpiry := slices.ContainsFunc(w.first.Retentions, func(r SavedRetention) bool { return r.Months > 0 })
		if omitsEmpty && !usesExpiry && w.tail.Revocations == nil {
			return nil
		}
		// The other fields need a line of their own, which earlier versions replay without effect.
		w.pending = &SubjectStatus{ID: erasure.SavedRetentionsMarker.String(), Marker: "retentions", LedgerID: w.first.LedgerID}
	}
	w.write(savedLine{SubjectStatus: *w.pending, listTail: w.tail, Total: w.lines + 1})
	return cmp.Or(w.err, w.to.Flush())
}

// findMissing returns those of wanted that list lacks. A rotation does not stand in for a revocation.
func findMissing(wanted, list []access.Revocation) (missing []access.Revocation) {
	isRevoked := make(map[string]bool) // false for a target that was only rotated
	for _, r := range list {
		isRevoked[r.Target()] = isRevoked[r.Target()] || !r.IsRotation()
	}
	for _, r := range wanted {
		wasRevoked, isListed := isRevoked[r.Target()]
		if !isListed || (!r.IsRotation() && !wasRevoked) {
			missing = append(missing, r)
		}
	}
	return missing
}

// An ErasureList is a saved list, as [ReadErasureList] returns it for [Client.ReplayErasures].
type ErasureList struct {
	statuses   []SubjectStatus
	retentions []SavedRetention
	tail       listTail
	ledgerIDs  []string // that the items name, without repetitions
	awaited    []string // the marks that the listing ledger itself lacked
	isPartial  bool     // it is a tenant's, or has only holds
	isEmpty    bool
	isCutOff   bool
}

// Subjects returns the number of statuses in the list.
func (l *ErasureList) Subjects() int { return len(l.statuses) }

// findDecisions returns the statuses of the erased and the held subjects by id. l may be nil.
func (l *ErasureList) findDecisions() map[string]erasure.Status {
	if l == nil {
		return nil
	}
	decided := make(map[string]erasure.Status)
	for _, s := range l.statuses {
		status := erasure.Status{Erased: s.ErasedThrough}

		// A tenant's hold leaves no status when it is released, so its absence shows nothing.
		id, _ := erasure.ParseSubjectID(s.ID) // validated by ReadErasureList
		if status.WasErased() || (s.Hold && !id.IsRetentionMarker()) {
			decided[s.ID] = status
		}
	}
	return decided
}

// ReadErasureList reads and validates the output of [Client.WriteErasureList] or of scribe subject list
// --json, or the pages of GET /v1/admin/subjects. A list that lacks whole lines or pages is no error here.
func ReadErasureList(from io.Reader) (*ErasureList, error) {
	r := &listReader{cursors: make(map[string]bool)}
	for d := json.NewDecoder(from); ; {
		var item savedItem
		err := d.Decode(&item)
		if errors.Is(err, io.EOF) {
			return r.finish(), nil
		}
		if err == nil {
			err = r.add(&item)
		}
		if err != nil {
			return nil, fmt.Errorf("item %d: %w; expected the output of scribe subject list", len(r.list.statuses)+1, err)
		}
	}
}

// A savedItem is a line or a page. Its pointers reveal the missing fields.
type savedItem struct {
	savedStatus
	Subjects   []savedStatus     `json:"subjects"`
	LedgerID   string            `json:"ledger_id"`
	IsPartial  bool              `json:"partial"`
	Retentions []json.RawMessage `json:"retentions"`
	Awaited    awaitedReplay     `json:"awaits_replay"`
	listTail

	IsFirst bool    `json:"first"`
	Total   int     `json:"total"`
	Cursor  *string `json:"cursor"`
	Next    string  `json:"next"`
}

type savedStatus struct {
	ID     *erasure.SubjectID `json:"subject_id"`
	Erased *uint32            `json:"erased_through"`
	Hold   bool               `json:"hold"`
}

// A listReader collects the items of a list, and what shows whether some are missing. Lists of 0.10.0 have
// none of that.
type listReader struct {
	list  ErasureList
	items int

	firstLines, lastLines int
	total                 int // of the last lines

	cursors map[string]bool // of the pages
	nexts   []string
}

func (r *listReader) add(item *savedItem) error {
	r.count(item)

	l := &r.list
	if item.LedgerID != "" && !slices.Contains(l.ledgerIDs, item.LedgerID) {
		l.ledgerIDs = append(l.ledgerIDs, item.LedgerID)
	}
	l.isPartial = l.isPartial || item.IsPartial
	l.awaited = append(l.awaited, item.Awaited.Marks...)

	statuses := item.Subjects
	if statuses == nil {
		statuses = []savedStatus{item.savedStatus}
	}
	for _, s := range statuses {
		if s.ID == nil || s.Erased == nil {
			return errors.New("subject_id or erased_through is missing")
		}
		if *s.ID != erasure.SavedRetentionsMarker {
			l.statuses = append(l.statuses, SubjectStatus{ID: s.ID.String(), ErasedThrough: *s.Erased, Hold: s.Hold})
		}
	}

	for _, text := range item.Retentions {
		saved, err := parseSavedRetention(text)
		if err != nil {
			return err
		}
		l.retentions = append(l.retentions, saved)
	}

	for _, revocation := range item.Revocations {
		if err := revocation.Validate(); err != nil {
			return err
		}
	}
	l.tail.add(item.listTail)
	return nil
}

func (r *listReader) count(item *savedItem) {
	r.items++
	if item.IsFirst {
		r.firstLines++
	}
	if item.Total > 0 {
		r.lastLines++
		r.total += item.Total
	}
	if item.Cursor != nil {
		r.cursors[*item.Cursor] = true
		r.nexts = append(r.nexts, item.Next)
	}
}

func (r *listReader) finish() *ErasureList {
	lacksLines := r.firstLines != r.lastLines || r.items < r.total

	// The last page has an empty next, which requires the page with the empty cursor, the first.
	isMissing := func(cursor string) bool { return !r.cursors[cursor] }
	lacksPages := slices.ContainsFunc(r.nexts, isMissing)

	r.list.isEmpty = r.items == 0
	r.list.isCutOff = lacksLines || lacksPages
	return &r.list
}

// parseSavedRetention rejects an item without months, which would otherwise remove a retention.
func parseSavedRetention(item json.RawMessage) (SavedRetention, error) {
	saved := SavedRetention{Months: -1}
	if err := json.Unmarshal(item, &saved); err != nil {
		return saved, err
	}
	hasMonths := saved.Months >= 0 && saved.Months <= access.MaxRetentionMonths
	isNextValid := saved.NextMonths == 0 || (saved.NextMonths > 0 && saved.NextMonths < saved.Months)
	if !hasMonths || !isNextValid {
		return saved, errors.New("the months of a retention are missing or out of range")
	}
	return saved, access.CheckTenant(saved.Tenant)
}
