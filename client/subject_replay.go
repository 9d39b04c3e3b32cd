package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

const revocationsPath = "/v1/admin/revocations"

// ErrIncompleteList indicates that a list was replayed, but that the ledger keeps a restriction, because the
// list may lack decisions. Replay the newest complete list or, if no decision is missing, make the marks in
// [ReplayResult.Awaited] with [Client.MarkChecklist].
var ErrIncompleteList = errors.New("the list was replayed, but may be incomplete")

// ErrKeyKept indicates that a replay has done everything but revoke its own access key or the last admin key.
// Add another admin key, and replay the list with that one.
var ErrKeyKept = errors.New("the list was replayed, but an admin key that it ends is still valid")

// ReplayOptions configures [Client.ReplayErasures].
type ReplayOptions struct {
	// Confirm, if set, is called before the first change with a phrase that describes the changes, such as
	// "permanently repeats the erasures and legal holds of 2 subjects". Its error ends the replay.
	Confirm func(change string) error
	// Progress, if set, is called with the number of subjects replayed so far.
	Progress func(subjects int)
}

// A ReplayResult is the result of [Client.ReplayErasures].
type ReplayResult struct {
	Subjects   int              `json:"subjects"`             // the statuses that were replayed
	Retentions []SavedRetention `json:"retentions,omitempty"` // those that became longer
	Revoked    []string         `json:"revoked,omitempty"`    // the access keys that have lost a secret or a certificate
	Closed     []string         `json:"closed,omitempty"`     // the tenants that this call has closed
	// NeedNewKey has the access keys whose applications hold a secret that is newer than the backup. A replay
	// grants no access, so rotate each with [Client.RotateKey], or add it if the ledger lacks it.
	NeedNewKey []string `json:"need_new_key,omitempty"`
	// Marked has the marks of [Client.MarkChecklist] that the call has made, and Awaited those that remain.
	Marked  []string `json:"marked,omitempty"`
	Awaited []string `json:"awaited,omitempty"`
	// Warnings describes what else the operator must know. Log each of them.
	Warnings []string `json:"-"`
}

// ReplayErasures repeats a saved list in a ledger that was restored or recovered: first the revocations,
// rotations and closings, then longer retentions, the legal holds, the erasures and the expiries. It only
// removes access, never releases a hold, and is safe to repeat. It requires the admin role, and changes
// nothing if the list is another ledger's.
//
// After a complete replay, the ledger serves the values that it has withheld, and admits the applications that
// have waited. Otherwise the error can match [ErrIncompleteList] or [ErrKeyKept]. With an error, the call also
// returns what it has done so far.
func (c *Client) ReplayErasures(ctx context.Context, list *ErasureList, o ReplayOptions) (ReplayResult, error) {
	own, err := c.fetchFirstSubjectPage(ctx)
	if err != nil {
		return ReplayResult{}, fmt.Errorf("nothing was changed: %w", err)
	}
	r := &replayer{client: c, list: list, own: own, progress: o.Progress}
	if own.Awaited != nil {
		r.result.Awaited = slices.Clone(own.Awaited.Marks)
	}
	if err := r.checkLedger(ctx); err != nil {
		return r.result, fmt.Errorf("nothing was changed: %w", err)
	}
	if o.Confirm != nil {
		if err := o.Confirm(list.describe()); err != nil {
			return r.result, err
		}
	}

	err = r.run(ctx)
	return r.result, err
}

// describe returns the phrase for ReplayOptions.Confirm.
func (l *ErasureList) describe() string {
	change := "permanently repeats the erasures and legal holds of " + humanize.Count(len(l.statuses), "subject", "subjects")
	if n := len(l.tail.Revocations); n > 0 {
		change += ", and " + humanize.Count(n, "revocation of a secret or a tenant", "revocations of secrets and tenants")
	}
	if len(l.retentions) > 0 {
		change += ", and restores longer retentions"
	}
	return change
}

// A replayer repeats one list in a ledger.
type replayer struct {
	client   *Client
	list     *ErasureList
	own      subjectPage // the ledger's first page, from before the replay
	progress func(subjects int)

	held   int      // statuses that a legal hold has rejected
	kept   []string // why a revocation was not repeated
	result ReplayResult
}

func (r *replayer) warnf(format string, args ...any) {
	r.result.Warnings = append(r.result.Warnings, sanitizeText(fmt.Sprintf(format, args...)))
}

func (r *replayer) run(ctx context.Context) error {
	// No part waits for another that fails. The revocations come first, because they need no key store.
	revocationErr := r.replayRevocations(ctx)
	retentionErr := r.replayRetentions(ctx)
	statusErr := r.replayStatuses(ctx)

	subjects := humanize.Count(len(r.list.statuses), "subject", "subjects")
	if err := cmp.Or(statusErr, revocationErr, retentionErr); err != nil {
		return fmt.Errorf("stopped after %d of %s: %w; it is safe to replay the list again", r.result.Subjects, subjects, err)
	}
	if r.held > 0 {
		return fmt.Errorf("%d of %s were not erased; end their holds with scribe subject release --id, and replay the list again", r.held, subjects)
	}

	err := r.endRestrictions(ctx)
	if len(r.kept) > 0 {
		return fmt.Errorf("%w: %s; create another with scribe key add NAME --role admin --to FILE, and replay the list again with that access key",
			ErrKeyKept, strings.Join(r.kept, ", and "))
	}
	return err
}

// checkLedger returns an error unless the list is that of the ledger. A replay of another list would erase
// nobody, and then release the values of those who should have been erased.
func (r *replayer) checkLedger(ctx context.Context) error {
	if len(r.list.ledgerIDs) == 0 {
		return r.checkKnownSubject(ctx)
	}
	for _, id := range r.list.ledgerIDs {
		if id != r.own.LedgerID {
			return fmt.Errorf("the list is that of another ledger, %s, and this is the ledger %s; replay this ledger's list, or check the endpoint",
				humanize.Line(id), humanize.Line(r.own.LedgerID))
		}
	}
	return nil
}

// checkKnownSubject checks a list that names no ledger. Each ledger computes the ids of its subjects with
// its own secret, so one id that the ledger knows identifies the list. A list without subjects passes.
func (r *replayer) checkKnownSubject(ctx context.Context) error {
	hasSubjects := false
	for _, s := range r.list.statuses {
		id, _ := erasure.ParseSubjectID(s.ID) // validated by ReadErasureList
		if id.IsRetentionMarker() {
			// Markers have the same ids in all ledgers.
			continue
		}
		hasSubjects = true
		isKnown, err := r.client.isKnownSubject(ctx, Subject{ID: s.ID})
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
func (c *Client) isKnownSubject(ctx context.Context, subject Subject) (bool, error) {
	_, describeErr := c.DescribeSubject(ctx, subject)
	if describeErr == nil {
		return true, nil
	}

	// The key store can be down, or lack the keys of values that the ledger has.
	for _, err := range c.SubjectRecords(ctx, subject, SubjectRecordsOptions{KeysOnly: true}) {
		return err == nil, err
	}
	if IsCode(describeErr, CodeSubjectNotFound) {
		return false, nil
	}
	return false, describeErr
}

// replayRevocations repeats the revocations, and finds the applications that need a new key.
func (r *replayer) replayRevocations(ctx context.Context) error {
	if r.list.tail.Revocations == nil {
		return nil
	}
	keys, err := r.client.Keys(ctx)
	if err != nil {
		return fmt.Errorf("listing the ledger's access keys: %w", err)
	}
	if len(keys) == 0 {
		r.warnf("the list is that of a protected ledger, but the backup is older than the first access key, " +
			"so this ledger admits everyone; create an admin key, and replay the list again")
		return nil
	}

	for batch := range slices.Chunk(r.list.tail.Revocations, access.MaxReplayedRevocations) {
		if err := r.replayBatch(ctx, batch); err != nil {
			return fmt.Errorf("repeating the revocations: %w", err)
		}
	}
	return r.findLostKeys(ctx)
}

func (r *replayer) replayBatch(ctx context.Context, batch []access.Revocation) error {
	request := map[string]any{"ledger_id": r.own.LedgerID, "revocations": batch}
	var response struct {
		Results []access.Replayed `json:"results"`
	}
	if err := r.client.changeJSON(ctx, http.MethodPost, revocationsPath, request, &response); err != nil {
		return err
	}
	if len(response.Results) != len(batch) {
		return &ProtocolError{Path: revocationsPath, Problem: "the response does not match the request"}
	}

	for _, result := range response.Results {
		name := sanitizeText(result.Name)
		switch result.Outcome {
		case access.Unchanged:
		case access.Revoked:
			r.result.Revoked = insertName(r.result.Revoked, name)
		case access.NeedsSecret:
			r.result.NeedNewKey = insertName(r.result.NeedNewKey, name)
		case access.Closed:
			r.result.Closed = insertName(r.result.Closed, name)
		case access.OtherTenant:
			r.warnf("the list closes the tenant %s, but its name or its prefix was given out again afterwards, so nothing was closed", name)
		case access.OwnKey:
			r.kept = insertName(r.kept, name+" is the access key of this replay")
		case access.LastAdmin:
			r.kept = insertName(r.kept, name+" is the last admin key")
		default:
			// It may mean that access remains.
			return &ProtocolError{Path: revocationsPath, Problem: fmt.Sprintf("unknown outcome %.40q", result.Outcome)}
		}
	}
	return nil
}

// findLostKeys adds to NeedNewKey the access keys that were valid when the list was saved, and that the ledger
// lacks. They were created after the backup, possibly under the name of a revoked one.
func (r *replayer) findLostKeys(ctx context.Context) error {
	keys, err := r.client.Keys(ctx)
	if err != nil {
		return fmt.Errorf("listing the ledger's access keys: %w", err)
	}
	exists := make(map[string]bool)
	for _, k := range keys {
		exists[strings.ToLower(k.Name)] = true
	}

	for _, name := range r.list.tail.AccessKeys {
		if !exists[strings.ToLower(name)] {
			r.result.NeedNewKey = insertName(r.result.NeedNewKey, sanitizeText(name))
		}
	}
	return nil
}

// insertName adds name to a sorted list, unless the list has it.
func insertName(names []string, name string) []string {
	i, isListed := slices.BinarySearch(names, name)
	if isListed {
		return names
	}
	return slices.Insert(names, i, name)
}

// replayRetentions restores the longer retentions, and names each tenant whose retention differs.
func (r *replayer) replayRetentions(ctx context.Context) error {
	if len(r.list.retentions) == 0 {
		return nil
	}
	current := make(map[string]SavedRetention)
	for t, err := range r.client.Tenants(ctx) {
		if err != nil {
			return fmt.Errorf("listing the ledger's retentions: %w", err)
		}
		current[t.Name] = retentionOf(t)
	}

	for _, saved := range r.list.retentions {
		before, exists := current[saved.Tenant]
		if !exists && saved.Months > 0 {
			r.warnf("the ledger lacks the tenant %s, for which the list has %s", saved.Tenant, saved.describe())
		}
		if !exists || before == saved {
			continue
		}
		after, err := r.replayRetention(ctx, before, saved)
		if err != nil {
			return fmt.Errorf("restoring %s for the tenant %s: %w", saved.describe(), saved.Tenant, err)
		}
		if after == before {
			r.warnf("the tenant %s keeps %s, because a replay never shortens one; the list has %s", saved.Tenant, before.describe(), saved.describe())
			continue
		}
		r.warnf("the tenant %s now has %s, and had %s", saved.Tenant, after.describe(), before.describe())
		current[saved.Tenant] = after
		r.result.Retentions = append(r.result.Retentions, after)
	}
	return nil
}

// replayRetention returns a tenant's retention after the replay.
func (r *replayer) replayRetention(ctx context.Context, before, saved SavedRetention) (SavedRetention, error) {
	if before.Months == 0 {
		return before, nil // Nothing is longer.
	}
	t, err := r.client.ReplayRetention(ctx, saved)
	return retentionOf(t), err
}

func retentionOf(t Tenant) SavedRetention {
	if t.Retention == nil {
		return SavedRetention{Tenant: t.Name}
	}
	return SavedRetention{Tenant: t.Name, Months: t.Retention.Months, NextMonths: t.Retention.NextMonths}
}

func (r SavedRetention) describe() string {
	if r.Months == 0 {
		return "no retention"
	}
	text := "a retention of " + humanize.Count(r.Months, "month", "months")
	if r.NextMonths > 0 {
		text += fmt.Sprintf(" (shortening to %d)", r.NextMonths)
	}
	return text
}

// replayStatuses replays the urgent statuses first, because a list can have an expiry for every person.
// The period marker must also precede the expiries, or they would cover values written meanwhile.
func (r *replayer) replayStatuses(ctx context.Context) error {
	var markers, holds, erasures, expiries []SubjectStatus
	for _, s := range r.list.statuses {
		id, _ := erasure.ParseSubjectID(s.ID) // validated by ReadErasureList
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
	err := r.replayEach(ctx, slices.Concat(holds, erasures))
	if err == nil && markerErr == nil {
		err = r.replayExpiries(ctx, expiries)
	}
	if IsCode(err, CodeSubjectNotFound) && len(r.list.ledgerIDs) > 0 {
		// The list is this ledger's, so all of its subjects are newer than the backup.
		r.warnf("neither the ledger nor its key store has ever had a subject, so nothing needs erasing")
		return markerErr
	}
	return cmp.Or(err, markerErr)
}

func (r *replayer) replayEach(ctx context.Context, list []SubjectStatus) error {
	for _, s := range list {
		if err := r.replayStatus(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// replayExpiries skips the expiries that are complete in the ledger. Each would cost several requests
// to the key store, whereas one request lists a whole page of statuses.
func (r *replayer) replayExpiries(ctx context.Context, expiries []SubjectStatus) error {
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
			r.countSubject()
			continue
		}
		if err := r.replayStatus(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

func (r *replayer) replayStatus(ctx context.Context, s SubjectStatus) error {
	result, err := r.client.ReplaySubject(ctx, s)
	switch {
	case IsCode(err, CodeLegalHold):
		r.warnf("subject %s was not erased, because it is under a legal hold", s.ID)
		r.held++
	case err != nil:
		return err
	case result.ErasedThrough < s.ErasedThrough:
		r.warnf("the old values of subject %s expire later, because they share a key with a value from after the restore", s.ID)
		if (erasure.Status{Erased: s.ErasedThrough}).WasErased() {
			r.warnf("the ledger has an erasure of that subject; if a second one followed the backup, run scribe erase --id %s", s.ID)
		}
	}
	r.countSubject()
	return nil
}

func (r *replayer) countSubject() {
	r.result.Subjects++
	if r.progress != nil {
		r.progress(r.result.Subjects)
	}
}

// endRestrictions makes each awaited mark for which the list is complete. If the list cannot be the newest
// one of the whole ledger, a mark would serve people who were erased, or admit a revoked access key.
func (r *replayer) endRestrictions(ctx context.Context) error {
	if r.own.Awaited == nil {
		return nil
	}
	gaps, err := r.findGaps(ctx)
	if err != nil {
		return fmt.Errorf("the list was replayed, but not compared with the ledger: %w; it is safe to replay it again", err)
	}

	var firstGap string
	for _, mark := range []string{checklist.ErasuresDone, checklist.AccessDone} {
		switch {
		case !r.own.Awaited.has(mark):
		case gaps[mark] != "":
			firstGap = cmp.Or(firstGap, gaps[mark])
		case mark == checklist.AccessDone && len(r.kept) > 0:
			// The replay with another admin key makes the mark.
		default:
			if _, err := r.client.MarkChecklist(ctx, mark); err != nil {
				return fmt.Errorf("the list was replayed, but the mark %q was not made: %w; it is safe to replay it again", mark, err)
			}
			r.result.Marked = append(r.result.Marked, mark)
			r.result.Awaited = slices.DeleteFunc(r.result.Awaited, func(m string) bool { return m == mark })
		}
	}
	if firstGap != "" {
		return fmt.Errorf("%w: %s", ErrIncompleteList, firstGap)
	}
	return nil
}

// findGaps returns for each mark why the list does not justify it, or "" if it does.
func (r *replayer) findGaps(ctx context.Context) (map[string]string, error) {
	erasureGap, accessGap, err := r.compareWithLedger(ctx)
	if err != nil {
		return nil, err
	}
	if r.list.tail.Revocations == nil {
		accessGap = "the list names no revocations, because it is from before release 0.11.0 or the first access key"
	}

	if erasureGap != "" || accessGap != "" {
		// Such a list may name access keys that were revoked since, and which must not be created again.
		r.result.NeedNewKey = nil
	}

	// A list that is older than the backup in one respect may lack later decisions of every kind.
	common := cmp.Or(r.list.findDefect(), erasureGap)
	gaps := map[string]string{checklist.ErasuresDone: common, checklist.AccessDone: cmp.Or(common, accessGap)}
	if r.list.tail.Revocations != nil {
		gaps[checklist.ErasuresDone] = gaps[checklist.AccessDone]
	}
	for _, mark := range r.list.awaited {
		gaps[mark] = cmp.Or(gaps[mark], "the list is from a ledger that was itself waiting for a replay")
	}
	return gaps, nil
}

// findDefect returns why the list is not a whole one of any time, or "".
func (l *ErasureList) findDefect() string {
	switch {
	case l.isEmpty:
		// A shell empties the file before it runs the command, so a failed scribe subject list leaves this.
		return "the list is empty, so it may not have been saved"
	case l.isPartial:
		return "the list has only one tenant's subjects, or only legal holds"
	case l.isCutOff:
		return "the list is cut off, because lines or pages of it are missing"
	}
	return ""
}

// compareWithLedger describes an erasure and a revocation that the list lacks although the restored state
// has them, or returns "" for each.
func (r *replayer) compareWithLedger(ctx context.Context) (erasureGap, accessGap string, _ error) {
	isListed := make(map[string]bool)
	for _, s := range r.list.statuses {
		isListed[s.ID] = true
	}

	restoredSize := r.own.Awaited.Size
	var restored []access.Revocation
	err := r.client.visitSubjectPages(ctx, false, func(page *subjectPage) bool {
		for _, s := range page.Subjects {
			wasErasedInBackup := erasure.Status{Erased: s.ErasedThrough}.WasErased() && s.Marker == "" && s.Seq < restoredSize
			if wasErasedInBackup && !isListed[s.ID] {
				erasureGap = "the list is cut off or older than the backup, because it lacks the backup's erasure of subject " + sanitizeText(s.ID)
			}
		}
		for _, revocation := range page.Revocations {
			if revocation.Seq < restoredSize {
				restored = append(restored, revocation)
			}
		}
		return true
	})

	if missing := findMissing(restored, r.list.tail.Revocations); len(missing) > 0 {
		name := sanitizeText(cmp.Or(missing[0].Key, missing[0].Tenant))
		accessGap = "the list is older than the backup, because it lacks the backup's revocation of " + name
	}
	return erasureGap, accessGap, err
}
