package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// replayList implements scribe erase --replay.
func (ec *eraseCmd) replayList(ctx context.Context, c *client.Client) error {
	list, err := readInterruptibly(ec.env.interrupted, func() (savedList, error) { return ec.env.loadSubjectList(ec.replay) })
	if err != nil {
		return fmt.Errorf("nothing was changed: %s: %w", ec.replay, err)
	}
	if err := list.checkLedger(ctx, c); err != nil {
		return fmt.Errorf("nothing was changed: %s: %w", ec.replay, err)
	}
	subjects := humanize.Count(len(list.statuses), "subject", "subjects")
	change := "permanently repeats the erasures and legal holds of " + subjects
	if len(list.retentions) > 0 {
		change += ", and restores longer retentions"
	}
	if err := ec.prompt.confirmChange(ec.yes, change); err != nil {
		return err
	}
	r := &replayer{client: c, stderr: ec.env.stderr}
	ec.out.status.describeWith(func(context.Context) string { return fmt.Sprintf("replayed %d of %s", r.done.Load(), subjects) })
	// People's holds and erasures must not wait for a retention that cannot be restored.
	retentionErr := r.replayRetentions(ctx, list.retentions)
	if err := cmp.Or(r.replayAll(ctx, list.statuses), retentionErr); err != nil {
		return fmt.Errorf("stopped after %d of %s: %w; it is safe to run the command again", r.done.Load(), subjects, err)
	}
	if r.held > 0 {
		return fmt.Errorf("%d of %s were not erased; end their holds with scribe subject release --id, and run the command again", r.held, subjects)
	}
	if err := ec.releaseValues(ctx, c, &list); err != nil {
		return fmt.Errorf("%s replayed, but the ledger may still withhold values: %w; replay the newest complete list, "+
			"or if no erasure is missing, run scribe disaster done erasures", subjects, err)
	}
	result := struct {
		Subjects   int                     `json:"subjects"`
		Retentions []client.SavedRetention `json:"retentions,omitempty"`
	}{len(list.statuses), r.lengthened}
	return ec.out.printResult(result, "%s replayed", subjects)
}

// releaseValues makes the ledger serve the values that it has withheld since its restore, if any.
func (ec *eraseCmd) releaseValues(ctx context.Context, c *client.Client, list *savedList) error {
	status, err := c.Status(ctx)
	if err != nil {
		return err
	}
	if status.Checklist == nil || !status.Checklist.ValuesWithheld {
		return nil
	}

	if err := list.checkComplete(ctx, c, status.Checklist.Time); err != nil {
		return err
	}
	if _, err := c.MarkChecklist(ctx, checklist.ErasuresDone); err != nil {
		return err
	}
	fmt.Fprintln(ec.env.stderr, "scribe: erase: the ledger now serves the values that it has withheld since its restore")
	return nil
}

// A replayer repeats a list of statuses in a ledger.
type replayer struct {
	client *client.Client
	stderr io.Writer

	done atomic.Int64 // statuses that were replayed or skipped; the status line reads it
	held int          // statuses that a legal hold has rejected

	lengthened []client.SavedRetention
}

// replayAll replays the urgent statuses first, because a list can have an expiry for every person.
// The period marker must also precede the expiries, or they would cover values written meanwhile.
func (r *replayer) replayAll(ctx context.Context, list []client.SubjectStatus) error {
	var markers, holds, erasures, expiries []client.SubjectStatus
	for _, s := range list {
		id, _ := erasure.ParseSubjectID(s.ID) // validated by readSubjectList
		status := erasure.Status{Erased: s.ErasedThrough}
		switch {
		case id.IsRetentionMarker():
			markers = append(markers, s)
		case s.Hold:
			holds = append(holds, s)
		case status.HasOnlyExpired():
			expiries = append(expiries, s)
		default:
			erasures = append(erasures, s)
		}
	}
	// A ledger that was restored from before its upgrade rejects markers. People's holds and erasures
	// must not wait for that upgrade.
	markerErr := r.replayEach(ctx, markers)
	if err := r.replayEach(ctx, slices.Concat(holds, erasures)); err != nil {
		return err
	}
	if markerErr != nil {
		return markerErr
	}
	return r.replayExpiries(ctx, expiries)
}

func (r *replayer) replayEach(ctx context.Context, list []client.SubjectStatus) error {
	for _, s := range list {
		if err := r.replay(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// replayExpiries skips the expiries that are complete in the ledger. Each would cost several requests
// to the key store, whereas one request lists a whole page of statuses.
func (r *replayer) replayExpiries(ctx context.Context, expiries []client.SubjectStatus) error {
	if len(expiries) == 0 {
		return nil
	}
	destroyed := make(map[string]uint32)
	for s, err := range r.client.Subjects(ctx) {
		if err != nil {
			return fmt.Errorf("listing the ledger's expiries: %w", err)
		}
		destroyed[s.ID] = s.DestroyedThrough
	}
	for _, s := range expiries {
		if destroyed[s.ID] >= s.ErasedThrough {
			r.done.Add(1)
			continue
		}
		if err := r.replay(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

func (r *replayer) replay(ctx context.Context, s client.SubjectStatus) error {
	result, err := r.client.ReplaySubject(ctx, s)
	switch {
	case client.IsCode(err, client.CodeLegalHold):
		fmt.Fprintf(r.stderr, "scribe: subject %s was not erased, because it is under a legal hold\n", s.ID)
		r.held++
	case err != nil:
		return err
	case result.ErasedThrough < s.ErasedThrough:
		fmt.Fprintf(r.stderr, "scribe: the old values of subject %s expire later, because they share a key with a value from after the restore\n", s.ID)
		if (erasure.Status{Erased: s.ErasedThrough}).WasErased() {
			fmt.Fprintf(r.stderr, "scribe: the ledger has an erasure of that subject; if a second one followed the backup, run scribe erase --id %s\n", s.ID)
		}
	}
	r.done.Add(1)
	return nil
}

// A savedList is the input of a replay.
type savedList struct {
	statuses   []client.SubjectStatus
	retentions []client.SavedRetention
	ledgerIDs  []string // that the lines name, without repetitions
	isPartial  bool     // it is a tenant's, or has only holds
	hasContent bool     // it has at least one line or page
}

// checkComplete returns an error if the list cannot be the newest one of the whole ledger, which was
// restored at a given time. Releasing the values after such a list would serve people who were erased.
func (l *savedList) checkComplete(ctx context.Context, c *client.Client, restored time.Time) error {
	if !l.hasContent {
		// A shell empties the file before it runs the command, so a failed scribe subject list leaves this.
		return errors.New("the list is empty, so it may not have been saved")
	}
	if l.isPartial {
		return errors.New("the list has only one tenant's subjects, or only legal holds")
	}

	isListed := make(map[string]bool)
	for _, s := range l.statuses {
		isListed[s.ID] = true
	}
	for s, err := range c.Subjects(ctx) {
		if err != nil {
			return err
		}
		wasErasedInBackup := erasure.Status{Erased: s.ErasedThrough}.WasErased() && s.Marker == "" && s.Time.Before(restored)
		if wasErasedInBackup && !isListed[s.ID] {
			return fmt.Errorf("the list is cut off or older than the backup, because it lacks the backup's erasure of subject %s", s.ID)
		}
	}
	return nil
}

// checkLedger returns an error unless the list is that of c's ledger. A replay of another list would erase
// nobody, and then release the values of those who should have been erased.
func (l *savedList) checkLedger(ctx context.Context, c *client.Client) error {
	if len(l.ledgerIDs) == 0 {
		return l.checkKnownSubject(ctx, c)
	}
	own, err := fetchLedgerID(ctx, c)
	if err != nil {
		return err
	}
	for _, id := range l.ledgerIDs {
		if id != own {
			return fmt.Errorf("the list is that of another ledger, %s, and this is the ledger %s; replay this ledger's list, or check the endpoint",
				humanize.Line(id), humanize.Line(own))
		}
	}
	return nil
}

// checkKnownSubject checks a list that names no ledger. Each ledger computes the ids of its subjects with
// its own secret, so one id that the ledger knows identifies the list. A list without subjects passes.
func (l *savedList) checkKnownSubject(ctx context.Context, c *client.Client) error {
	hasSubjects := false
	for _, s := range l.statuses {
		id, _ := erasure.ParseSubjectID(s.ID) // validated by readSubjectList
		if id.IsRetentionMarker() {
			// Markers have the same ids in all ledgers.
			continue
		}
		hasSubjects = true
		isKnown, err := isKnownSubject(ctx, c, client.Subject{ID: s.ID})
		if err != nil || isKnown {
			return err
		}
	}
	if !hasSubjects {
		return nil
	}
	return errors.New("the list names no ledger, and this ledger knows none of its subjects, so it may be another ledger's; " +
		"check the file and the endpoint, or if all of these subjects are newer than the backup, run scribe disaster done erasures")
}

// isKnownSubject reports whether the ledger or its key store has a value, a status or a key of a subject.
func isKnownSubject(ctx context.Context, c *client.Client, subject client.Subject) (bool, error) {
	_, describeErr := c.DescribeSubject(ctx, subject)
	if describeErr == nil {
		return true, nil
	}

	// The key store can be down, or lack the keys of values that the ledger has.
	for _, err := range c.SubjectRecords(ctx, subject, client.SubjectRecordsOptions{KeysOnly: true}) {
		return err == nil, err
	}
	if client.IsCode(describeErr, client.CodeSubjectNotFound) {
		return false, nil
	}
	return false, describeErr
}

// loadSubjectList reads a saved list from a file, or from standard input for "-".
func (env *environment) loadSubjectList(name string) (list savedList, err error) {
	err = env.withTextStream(name, func(in io.Reader) (err error) {
		list, err = readSubjectList(in)
		return err
	})
	return list, err
}

// readSubjectList reads the output of scribe subject list --json, or pages of the HTTP API's list.
func readSubjectList(in io.Reader) (list savedList, _ error) {
	for d := json.NewDecoder(in); ; {
		err := list.readNext(d)
		if errors.Is(err, io.EOF) {
			return list, nil
		}
		if err != nil {
			return savedList{}, fmt.Errorf("item %d: %w; expected the output of scribe subject list --json", len(list.statuses)+1, err)
		}
	}
}

// readNext adds one line or one page to the list.
func (l *savedList) readNext(d *json.Decoder) error {
	type item struct {
		ID     *erasure.SubjectID `json:"subject_id"`
		Erased *uint32            `json:"erased_through"`
		Hold   bool               `json:"hold"`
	}
	var page struct {
		item
		LedgerID   string            `json:"ledger_id"`
		IsPartial  bool              `json:"partial"`
		Subjects   []item            `json:"subjects"`
		Retentions []json.RawMessage `json:"retentions"`
	}
	if err := d.Decode(&page); err != nil {
		return err
	}
	l.hasContent = true
	if page.LedgerID != "" && !slices.Contains(l.ledgerIDs, page.LedgerID) {
		l.ledgerIDs = append(l.ledgerIDs, page.LedgerID)
	}
	l.isPartial = l.isPartial || page.IsPartial
	if page.Subjects == nil {
		page.Subjects = []item{page.item}
	}
	for _, s := range page.Subjects {
		if s.ID == nil || s.Erased == nil {
			return errors.New("subject_id or erased_through is missing")
		}
		if *s.ID != erasure.SavedRetentionsMarker {
			l.statuses = append(l.statuses, client.SubjectStatus{ID: s.ID.String(), ErasedThrough: *s.Erased, Hold: s.Hold})
		}
	}
	for _, text := range page.Retentions {
		saved, err := parseSavedRetention(text)
		if err != nil {
			return err
		}
		l.retentions = append(l.retentions, saved)
	}
	return nil
}
