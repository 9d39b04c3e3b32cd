package access

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"time"
)

const (
	// MaxRetentionMonths limits Retention.Months.
	MaxRetentionMonths = 1200
	// shorteningDelay is the time that an admin has to notice and undo a mistaken shortening.
	shorteningDelay = 7 * 24 * time.Hour
)

// ErrUnconfirmed indicates that a shorter retention was requested without confirmation.
var ErrUnconfirmed = errors.New("a shorter retention makes values unreadable, and must be confirmed")

// Retention states how long a tenant's values stay readable, and how far their expiry has come. The
// zero Retention keeps them forever. Package erasure defines periods.
type Retention struct {
	Months int       `json:"months"`
	Since  time.Time `json:"since"`
	// FirstPeriod was open at Since. All earlier values count as written in it.
	FirstPeriod uint32 `json:"first_period"`
	// NextMonths replaces Months at NextAt, if that is set.
	NextMonths int       `json:"next_months,omitempty"`
	NextAt     time.Time `json:"next_at,omitzero"`

	// Expiry has run for the periods below Visited. In those below Finished, it has also left nothing
	// for a later run, as it does under a legal hold. Visited serves only reports, and also passes the
	// delayed periods in which the latest run has found no late value.
	Visited  uint32 `json:"visited,omitempty"`
	Finished uint32 `json:"finished,omitempty"`
}

// IsSet reports whether the tenant's values expire.
func (r Retention) IsSet() bool { return r.Months > 0 }

// At returns the retention that is in effect at the given time.
func (r Retention) At(now time.Time) Retention {
	if hasExpired(r.NextAt, now) {
		return r.withMonths(r.NextMonths)
	}
	return r
}

// withMonths replaces the months immediately, and cancels a pending shortening.
func (r Retention) withMonths(months int) Retention {
	r.Months = months
	r.NextMonths = 0
	r.NextAt = time.Time{}
	return r
}

// A RetentionRequest asks for another number of months.
type RetentionRequest struct {
	Months     int // 0 removes the retention
	MayShorten bool
	Now        time.Time
	OpenPeriod uint32

	// IsReplay indicates that Months and NextMonths are from a saved list, and apply only where longer.
	IsReplay   bool
	NextMonths int
}

// With returns the retention after a request, or an ErrUnconfirmed.
func (r Retention) With(request RetentionRequest) (Retention, error) {
	current := r.At(request.Now)
	switch {
	case request.Months == 0:
		return Retention{}, nil
	case request.IsReplay:
		return current.lengthen(request.Months, request.NextMonths), nil
	case !current.IsSet():
		// Existing values age from now on, so at least a month remains to undo a mistake.
		return Retention{Months: request.Months, Since: request.Now, FirstPeriod: request.OpenPeriod}, nil
	case request.Months >= current.Months:
		return current.withMonths(request.Months), nil
	case request.Months == current.NextMonths:
		// A retry must not postpone the shortening.
		return current, nil
	case !request.MayShorten:
		return r, fmt.Errorf("%w: it is now %d months", ErrUnconfirmed, current.Months)
	}
	current.NextMonths = request.Months
	current.NextAt = request.Now.Add(shorteningDelay)
	return current, nil
}

// lengthen returns a retention that is at least as long as both r and a saved one. It never starts a
// shortening, and lets a pending one go only as far as the saved retention does.
func (r Retention) lengthen(months, nextMonths int) Retention {
	if !r.IsSet() {
		return r // No retention is the longest one.
	}
	if months > r.Months {
		return r.withMonths(months)
	}
	if r.NextAt.IsZero() {
		return r
	}
	r.NextMonths = max(r.NextMonths, cmp.Or(nextMonths, months))
	if r.NextMonths >= r.Months {
		return r.withMonths(r.Months)
	}
	return r
}

// Retention returns the retention of a tenant, which need not exist.
func (t *Table) Retention(tenant string) Retention {
	if t == nil || t.record(tenant) == nil {
		return Retention{}
	}
	return t.record(tenant).Retention
}

// Retentions yields the tenants that have a retention, in no particular order.
func (t *Table) Retentions() iter.Seq2[string, Retention] {
	return func(yield func(string, Retention) bool) {
		if t == nil {
			return
		}
		for name, record := range t.records.all {
			if record.Retention.IsSet() && !yield(name, record.Retention) {
				return
			}
		}
	}
}

// SetRetention returns the change that records a tenant with the given retention.
func (t *Table) SetRetention(name string, r Retention) (Change, error) {
	tenant := t.Tenant(name)
	if tenant == nil {
		return Change{}, ErrNoTenant
	}
	growsRecord := r.IsSet() && !tenant.Retention.IsSet()
	if growsRecord && t.totalBytes > maxKeysBytes {
		return Change{}, fmt.Errorf("%w: the tenants and access keys have reached their limit of %d MiB", ErrTenantConflict, maxKeysBytes>>20)
	}
	policy := tenant.Retention
	policy.Visited, policy.Finished = r.Visited, r.Finished
	tenant.IsProgressOnly = policy == r
	tenant.Retention = r
	return t.recordChange(tenant)
}
