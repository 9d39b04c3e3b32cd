package privacy

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
)

// reportLateness looks for values that are past their date by the calendar, but are not due yet. It
// records in Retention.Visited whether there are any, so that the node's status needs no search.
func (r *expiryRun) reportLateness(ctx context.Context, out *tenantExpiry) error {
	table, err := r.AccessKeys.Access()
	if err != nil {
		return err
	}
	t := table.Tenant(out.Tenant)
	if !t.Retention.IsSet() || out.TenantHold {
		return nil
	}
	schedule := r.Schedule()
	first := erasure.Period(t.Retention.Finished)
	if out.due.Covers(first) {
		first = out.due.Cut.Period + 1
	}
	last := schedule.FindLate(t.Retention)
	if last == nil || last.Period < first {
		return nil
	}
	from, began := schedule.FindStart(t.Retention, first)
	oldest, err := r.findOldestExpiring(ctx, t, from, last.Seq)
	if err != nil {
		// A report must not fail the run, so it assumes the worst.
		oldest = began
	}
	visited := uint32(last.Period) + 1
	if lateness := schedule.MeasureLateness(t.Retention, oldest); !oldest.IsZero() && lateness > 0 {
		out.LateDays = int(math.Ceil(lateness.Hours() / 24))
		visited = uint32(first)
	}
	if r.isDryRun || visited == t.Retention.Visited {
		return nil
	}
	return r.Caller.ChangeKeys(func(table *access.Table) (access.Change, error) {
		current := table.Retention(t.Name)
		if current != t.Retention {
			// An admin or another run has changed the record. The next run searches again.
			return access.Change{}, ErrAlreadyApplied
		}
		current.Visited = visited
		return table.SetRetention(t.Name, current)
	})
}

// findOldestExpiring returns the time of the tenant's first value in [from, end) that is readable, its
// own and not held, or zero. It takes at most half of the time that ctx has left.
func (r *expiryRun) findOldestExpiring(ctx context.Context, t *access.Tenant, from, end uint64) (oldest time.Time, _ error) {
	ctx, cancel := halveDeadline(ctx)
	defer cancel()
	stop, _ := ctx.Deadline()
	next, err := r.walkTenant(tenantWalk{
		tenant:           t,
		from:             from,
		end:              end,
		stop:             stop,
		isEnough:         func(keys int) bool { return !oldest.IsZero() || keys >= maxExpiryKeys },
		visitUnencrypted: func(*ledger.Entry) {},
		visitEncrypted: func(e *ledger.Entry, key erasure.KeyID, isNewKey bool) error {
			if !isNewKey {
				return nil
			}
			r.Turn.End() // Other scans need not wait for the key store.
			candidates, err := r.Keys.ExamineKeys(ctx, t.Name, []erasure.KeyID{key})
			if err == nil && candidates[0].Fate == subject.Expires {
				oldest = time.UnixMicro(e.Time)
			}
			return err
		},
	})
	if err == nil && oldest.IsZero() && next < end {
		return oldest, errors.New("the search for late values has reached its limit")
	}
	return oldest, err
}
