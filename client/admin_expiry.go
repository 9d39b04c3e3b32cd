package client

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"
)

const expiryPath = "/v1/admin/expiry"

// Retention states how long a tenant's values stay readable.
type Retention struct {
	Months int       `json:"months"`
	Since  time.Time `json:"since"` // earlier values age from this time
	// NextMonths is a shorter retention that takes effect at NextAt.
	NextMonths int       `json:"next_months,omitempty"`
	NextAt     time.Time `json:"next_at,omitzero"`
	// ExpiredBefore is a time before which all values of the tenant's subjects have expired.
	ExpiredBefore time.Time `json:"expired_before,omitzero"`
	Paused        bool      `json:"paused,omitempty"`  // see [Client.ResumeExpiry]
	Overdue       bool      `json:"overdue,omitempty"` // expiry is more than three days late, or stalled
	// Late indicates that values without a legal hold are readable past their date, as after missed runs.
	Late bool `json:"late,omitempty"`
}

// ExpiryStatus describes whether values expire on time.
type ExpiryStatus struct {
	Tenants  int  `json:"tenants"` // with a retention
	Overdue  int  `json:"overdue"` // those of them with Retention.Overdue
	IsPaused bool `json:"paused"`
	// StalledUntil is set if a wrong clock has put the ledger's time ahead. Nothing expires until then.
	StalledUntil time.Time `json:"stalled_until,omitzero"`
	Late         int       `json:"late,omitempty"` // tenants with Retention.Late
}

// SetRetention makes a tenant's values expire after a number of months, or never if that is 0. Values
// that exist when a tenant gets its retention age from then on. Nothing expires unless [Client.Expire]
// runs daily. It requires the role admin, and fails with CodeConfirmationRequired
// if the tenant has a longer retention.
func (c *Client) SetRetention(ctx context.Context, tenant string, months int) (Tenant, error) {
	return c.changeTenant(ctx, tenant, "retention", map[string]any{"months": months})
}

// ShortenRetention is like SetRetention, but confirms a shorter retention. That takes effect after
// seven days, unless the former number of months is set again.
func (c *Client) ShortenRetention(ctx context.Context, tenant string, months int) (Tenant, error) {
	return c.changeTenant(ctx, tenant, "retention", map[string]any{"months": months, "shorten": true})
}

// A SavedRetention is a tenant's retention, as [Client.ReplayRetention] needs it after a restore.
type SavedRetention struct {
	Tenant     string `json:"tenant"`
	Months     int    `json:"months"`                // 0 for no retention
	NextMonths int    `json:"next_months,omitempty"` // of a pending shortening
}

// Retentions returns the retentions of all tenants, which [Client.WriteErasureList] saves too. It
// requires the role admin or backup.
func (c *Client) Retentions(ctx context.Context) ([]SavedRetention, error) {
	page, err := c.fetchFirstSubjectPage(ctx)
	return page.Retentions, err
}

// ReplayRetention restores a saved retention if it is longer than the tenant's. No retention is the
// longest one. It is idempotent, and requires the role admin.
func (c *Client) ReplayRetention(ctx context.Context, r SavedRetention) (Tenant, error) {
	return c.changeTenant(ctx, r.Tenant, "retention", map[string]any{"months": r.Months, "next_months": r.NextMonths, "replay": true})
}

// ResumeExpiry ends the pause that follows a restore, a recovery or a failover. The ledger may have
// lost its latest legal holds and retentions, so replay and check those first. It requires the role admin.
func (c *Client) ResumeExpiry(ctx context.Context) error {
	return c.changeJSON(ctx, http.MethodPost, expiryPath+"/resume", nil, new(struct{}))
}

// ExpiryOptions configures [Client.Expire].
type ExpiryOptions struct {
	Tenant string // by default, all tenants that have a retention
	// DryRun changes nothing, and reads all entries of the tenants to fill in TenantExpiry.Preview.
	DryRun bool
	// Progress, if set, is called after each request with the number of subjects expired so far.
	Progress func(expired int)
}

// An Expiry is the result of [Client.Expire]. It is not proven; [Client.ErasureReceipt] proves the
// expiry for one subject.
type Expiry struct {
	Tenants []TenantExpiry `json:"tenants"`
	// Blocked is set by a dry run, and states why a real run would fail with CodeExpiryBlocked.
	Blocked string `json:"blocked,omitempty"`
	// DelayDays states how late some values expire, because the clock has jumped or runs were missed.
	DelayDays int `json:"delay_days,omitempty"`
}

// A TenantExpiry describes what has expired in one tenant, and what remains readable.
type TenantExpiry struct {
	Tenant     string `json:"tenant"`
	Months     int    `json:"months"`
	Expired    int    `json:"expired"` // subjects whose older values this call has made unreadable
	TenantHold bool   `json:"tenant_hold,omitempty"`
	// Held has the ids of the subjects whose own legal holds keep due values readable. OtherSubjects
	// has those that are not the tenant's because they predate it, or whose keys the key store lacks.
	Held          []string       `json:"held"`
	OtherSubjects []string       `json:"other_subjects"`
	Unencrypted   uint64         `json:"unencrypted"` // examined puts without a subject, which never expire
	Preview       *ExpiryPreview `json:"preview,omitempty"`
	Remains       *Remains       `json:"remains,omitempty"`
	// LateDays states how far the oldest value that is neither held nor due is past its date.
	LateDays int `json:"late_days,omitempty"`
}

// An ExpiryPreview counts the readable values that would expire now, and those that will expire later.
// The current values among them are the newest versions of their keys.
type ExpiryPreview struct {
	DueValues    uint64 `json:"due_values"`
	DueCurrent   uint64 `json:"due_current"`
	LaterValues  uint64 `json:"later_values"`
	LaterCurrent uint64 `json:"later_current"`
}

// Expire makes the values whose retention has ended permanently unreadable, by destroying their keys.
// Call it daily. It requires the role expirer or admin, and is safe to repeat. With an error, it also
// returns what it has done so far. One tenant's error is returned after the other tenants' expiry.
func (c *Client) Expire(ctx context.Context, o ExpiryOptions) (Expiry, error) {
	request := struct {
		Tenant string `json:"tenant,omitempty"`
		DryRun bool   `json:"dry_run,omitempty"`
		Cursor string `json:"cursor,omitempty"`
	}{Tenant: o.Tenant, DryRun: o.DryRun}
	out := Expiry{Tenants: []TenantExpiry{}}
	expired := 0
	for {
		var page struct {
			Expiry
			Next string `json:"next"`
		}
		if err := c.changeJSON(ctx, http.MethodPost, expiryPath, request, &page); err != nil {
			return out, err
		}
		out.Blocked = page.Blocked
		out.DelayDays = max(out.DelayDays, page.DelayDays)
		for _, part := range page.Tenants {
			out.add(part)
			expired += part.Expired
		}
		if o.Progress != nil {
			o.Progress(expired)
		}
		if page.Next == "" {
			return out, nil
		}
		if page.Next == request.Cursor {
			return out, &ProtocolError{Path: expiryPath, Problem: "the cursor does not advance"}
		}
		request.Cursor = page.Next
	}
}

// add adds the result of one request for one tenant. The server returns to a failed tenant at the end.
func (e *Expiry) add(part TenantExpiry) {
	i, isListed := slices.BinarySearchFunc(e.Tenants, part.Tenant, func(t TenantExpiry, name string) int {
		return cmp.Compare(t.Tenant, name)
	})
	if !isListed {
		e.Tenants = slices.Insert(e.Tenants, i, part)
		return
	}
	total := &e.Tenants[i]
	total.Expired += part.Expired
	total.Unencrypted += part.Unencrypted
	total.TenantHold = total.TenantHold || part.TenantHold
	total.Held = uniteIDs(total.Held, part.Held)
	total.OtherSubjects = uniteIDs(total.OtherSubjects, part.OtherSubjects)
	total.LateDays = part.LateDays
	total.Remains = part.Remains
	if total.Preview != nil && part.Preview != nil {
		total.Preview.DueValues += part.Preview.DueValues
		total.Preview.DueCurrent += part.Preview.DueCurrent
		total.Preview.LaterValues += part.Preview.LaterValues
		total.Preview.LaterCurrent += part.Preview.LaterCurrent
	}
}

// uniteIDs appends more to ids, and returns them sorted and without duplicates.
func uniteIDs(ids, more []string) []string {
	ids = append(ids, more...)
	slices.Sort(ids)
	return slices.Compact(ids)
}
