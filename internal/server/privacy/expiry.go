package privacy

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
)

// maxExpiryTenants limits the tenants in one response.
const maxExpiryTenants = 1000

// An ExpiryPage is the result of one request to expire values.
type ExpiryPage struct {
	Tenants   []*tenantExpiry `json:"tenants"`
	Blocked   string          `json:"blocked,omitempty"`
	DelayDays int             `json:"delay_days,omitempty"`
	Next      string          `json:"next,omitempty"`
}

// An expiryRun serves one request to expire values.
type expiryRun struct {
	*Service
	isDryRun bool
	stop     time.Time // after which the request starts no more work
	page     ExpiryPage
	failures expiryFailures
}

// An ExpiryRequest asks for one part of a run.
type ExpiryRequest struct {
	Tenant   string // empty for all
	Cursor   string
	IsDryRun bool
}

// Expire destroys the keys that are due, as package retention describes. It works for a quarter of the
// request's time, and then returns a cursor. The caller must have read table after a barrier.
func (s *Service) Expire(table *access.Table, asked ExpiryRequest) (ExpiryPage, error) {
	run := &expiryRun{Service: s, isDryRun: asked.IsDryRun, page: ExpiryPage{Tenants: []*tenantExpiry{}}}
	names, err := selectExpiringTenants(table, asked)
	if err != nil || len(names) == 0 {
		return run.page, err
	}
	err = run.serve(names, asked.Cursor)
	return run.page, err
}

// selectExpiringTenants returns the sorted names of the tenants that a request covers.
func selectExpiringTenants(table *access.Table, asked ExpiryRequest) (names []string, _ error) {
	if asked.Tenant == "" {
		for name := range table.Retentions() {
			names = append(names, name)
		}
		slices.Sort(names)
		return names, nil
	}
	if table.Tenant(asked.Tenant) == nil {
		return nil, access.ErrNoTenant
	}
	// A dry run helps to decide whether to set a retention.
	if !table.Retention(asked.Tenant).IsSet() && !asked.IsDryRun {
		return nil, fmt.Errorf("%w: %s has no retention; set one with scribe tenant retention", access.ErrTenantConflict, asked.Tenant)
	}
	return []string{asked.Tenant}, nil
}

// serve fills the page with the tenants from the cursor on.
func (r *expiryRun) serve(names []string, cursorText string) (err error) {
	ctx, cancel := r.Caller.WaitContext()
	defer cancel()
	r.stop = quarterOfDeadline(ctx)
	if err := r.CheckWritable(); err != nil {
		return err
	}
	cursor, err := r.parseCursor(ctx, cursorText)
	if err != nil {
		return err
	}
	err = r.prepare(ctx)
	if blocked, ok := errors.AsType[*subject.BlockedError](err); ok && r.isDryRun {
		r.page.Blocked = blocked.Reason
	} else if err != nil {
		return err
	}

	r.failures = cursor.Failures
	return r.expireTenants(ctx, r.failures.selectTenants(names), cursor)
}

// expireTenants serves the named tenants from the cursor on, until the page is full.
func (r *expiryRun) expireTenants(ctx context.Context, names []string, cursor expiryCursor) error {
	first, _ := slices.BinarySearch(names, cursor.Tenant)
	for i, name := range names[first:] {
		if name != cursor.Tenant {
			cursor = expiryCursor{Tenant: name}
		}
		isFull := r.Thresholds.IsReached("privacy.maxExpiryTenants", i, maxExpiryTenants)
		if i > 0 && (isFull || r.isOutOfTime()) {
			return r.setCursor(ctx, cursor)
		}
		reported := len(r.page.Tenants)
		isDone, err := r.expireTenant(ctx, &cursor)
		if err == nil && !isDone {
			return r.setCursor(ctx, cursor)
		}
		if err == nil {
			// The tenant's expiry is complete. If its lateness cannot be recorded, the next run does so.
			_ = r.reportLateness(ctx, r.page.Tenants[reported])
			continue
		}
		r.page.Tenants = r.page.Tenants[:reported]
		blocksAll := errors.As(err, new(*subject.BlockedError))
		switch {
		case i > 0:
			// No later run reports the earlier tenants again, and this one may just have lacked time.
			return r.setCursor(ctx, expiryCursor{Tenant: name})
		case r.failures.IsRetrying:
			return r.failures.explain(name, err)
		case blocksAll || len(names) == 1:
			return err
		}
		r.failures.add(name)
	}
	if len(r.failures.Tenants) > 0 && !r.failures.IsRetrying {
		r.failures.IsRetrying = true
		return r.setCursor(ctx, expiryCursor{})
	}
	return nil
}

func (r *expiryRun) isOutOfTime() bool { return time.Now().After(r.stop) }

// prepare closes the open period if a new month has begun. It returns a *subject.BlockedError if no
// value may expire now.
func (r *expiryRun) prepare(ctx context.Context) error {
	schedule := r.Schedule()
	if until := schedule.StalledUntil(); !until.IsZero() {
		return &subject.BlockedError{Reason: "expiry is stalled until " + until.Format(time.RFC3339) +
			", because the ledger's newest entry is ahead of the clock; if the clock is wrong, correct it"}
	}
	if err := r.Keys.CheckOwnership(ctx); err != nil {
		return err
	}
	// A cut destroys nothing, so it is also made during a pause. Values then expire on time afterwards.
	if schedule.NeedsCut() && !r.isDryRun {
		if err := r.Keys.ClosePeriod(ctx, schedule.OpenPeriod()); err != nil {
			return err
		}
	}
	if schedule.IsPaused() {
		return &subject.BlockedError{Reason: "expiry is paused after a restore, a recovery, a failover or a takeover; " +
			"an admin must replay the legal holds, check the retentions, and run scribe tenant resume-expiry"}
	}
	return r.Keys.CheckDestruction()
}

// expireTenant adds the cursor's tenant to the page, and advances the cursor within that tenant.
func (r *expiryRun) expireTenant(ctx context.Context, cursor *expiryCursor) (isDone bool, _ error) {
	table, err := r.AccessKeys.Access()
	if err != nil {
		return false, err
	}
	t := table.Tenant(cursor.Tenant)
	schedule := r.Schedule()
	due := schedule.FindDue(t.Retention)
	out := &tenantExpiry{
		Tenant:     t.Name,
		Months:     t.Retention.At(schedule.Now).Months,
		TenantHold: schedule.IsHeld(t.Name),
		Held:       []erasure.SubjectID{},
		Others:     []erasure.SubjectID{},
		Remains:    r.describeRemains(t.Prefixes),
		due:        due,
	}
	r.page.Tenants = append(r.page.Tenants, out)
	if !out.TenantHold {
		r.page.DelayDays = max(r.page.DelayDays, int(math.Round(due.Delay.Hours()/24)))
	}

	walk := &expiryWalk{expiryRun: r, tenant: t, due: due, cursor: cursor, out: out}
	switch {
	case r.isDryRun:
		out.Preview = new(expiryPreview)
		return walk.advance(ctx, r.Ledger.NextSeq())
	case !due.Covers(erasure.Period(t.Retention.Finished)):
		return true, nil
	case out.TenantHold:
		return true, r.recordProgress(t.Name, due.Cut.Period, false)
	}
	if cursor.End != due.Cut.Seq {
		// Either the walk starts here, or another period has become due since it started.
		from, _ := schedule.FindFinished(t.Retention)
		*cursor = expiryCursor{Tenant: t.Name, Next: from, End: due.Cut.Seq}
	}
	isDone, err = walk.advance(ctx, cursor.End)
	if walk.isCalledOff {
		return true, err
	}
	if err != nil || !isDone {
		return false, err
	}
	return true, r.recordProgress(t.Name, due.Cut.Period, !cursor.HasLeftKeys)
}

// recordProgress notes in a tenant's record that expiry has run through a period. Unless isFinished is
// set, the next run reads the same entries again.
func (r *expiryRun) recordProgress(tenant string, through erasure.Period, isFinished bool) error {
	return r.Caller.ChangeKeys(func(table *access.Table) (access.Change, error) {
		before := table.Retention(tenant)
		after := before
		after.Visited = max(before.Visited, uint32(through)+1)
		if isFinished {
			after.Finished = max(before.Finished, uint32(through)+1)
		}
		if after == before || !before.IsSet() {
			return access.Change{}, ErrAlreadyApplied
		}
		return table.SetRetention(tenant, after)
	})
}
