package httpapi

import (
	"fmt"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/retention"
	"github.com/scribe-ledger/scribe/internal/server/request"
)

type retentionJSON struct {
	Months        int       `json:"months"`
	Since         time.Time `json:"since"`
	NextMonths    int       `json:"next_months,omitempty"`
	NextAt        time.Time `json:"next_at,omitzero"`
	ExpiredBefore time.Time `json:"expired_before,omitzero"`
	Paused        bool      `json:"paused,omitempty"`
	Overdue       bool      `json:"overdue,omitempty"`
	Late          bool      `json:"late,omitempty"`
}

// schedule returns the state of expiry. It is zero on a server that is no member, where nothing is due.
func (h tenantHandler) schedule() retention.Schedule {
	if member := h.subjects.backend.Member; member != nil {
		return member.Storage.ExpirySchedule()
	}
	return retention.Schedule{}
}

// describeRetention returns nil for a tenant without a retention.
func (h tenantHandler) describeRetention(r access.Retention) *retentionJSON {
	if !r.IsSet() {
		return nil
	}
	schedule := h.schedule()
	current := r.At(schedule.Now)
	_, expiredBefore := schedule.FindFinished(r)
	return &retentionJSON{
		Months:        current.Months,
		Since:         current.Since,
		NextMonths:    current.NextMonths,
		NextAt:        current.NextAt,
		ExpiredBefore: expiredBefore.Truncate(time.Second),
		Paused:        schedule.IsPaused(),
		Overdue:       schedule.IsOverdue(r),
	}
}

// setRetention serves POST /v1/admin/tenants/<name>/retention.
func (h tenantHandler) setRetention(c *call) error {
	name, err := parseKeyName(c)
	if err != nil {
		return err
	}
	asked, err := readRetentionRequest(c)
	if err != nil {
		return err
	}
	if err := h.requireExpiry(c); err != nil {
		return err
	}
	var t *access.Tenant
	err = h.keys.changeKeys(c, func(keys *access.Table) (access.Change, error) {
		t = keys.Tenant(name)
		if t == nil {
			return access.Change{}, access.ErrNoTenant
		}
		next, err := t.Retention.With(h.dateRequest(asked))
		if err != nil {
			return access.Change{}, &problem{status: http.StatusConflict, code: codeUnconfirmed,
				detail: err.Error() + `; set "shorten", and the change takes effect in seven days`}
		}
		if next == t.Retention {
			return access.Change{}, errAlreadyApplied
		}
		t.Retention = next
		return keys.SetRetention(name, next)
	})
	if err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusOK, h.describeTenant(t))
}

// requireExpiry returns an error if a retention would promise an expiry that cannot happen.
func (h tenantHandler) requireExpiry(c *call) error {
	_, err := h.subjects.writableKeys(c)
	return err
}

// dateRequest returns r with the current time and period.
func (h tenantHandler) dateRequest(r access.RetentionRequest) access.RetentionRequest {
	schedule := h.schedule()
	r.OpenPeriod = uint32(schedule.OpenPeriod())
	r.Now = schedule.Now.UTC().Truncate(time.Second)
	if until := schedule.StalledUntil(); !until.IsZero() {
		// The clock may be behind, and its correction must not skip the delay of a shortening.
		r.Now = schedule.LedgerTime.UTC().Truncate(time.Second)
	}
	return r
}

func invalidMonths() error {
	return badRequest(fmt.Sprintf("a retention must have 1 to %d months, or 0 to keep the values forever", access.MaxRetentionMonths))
}

func readRetentionRequest(c *call) (r access.RetentionRequest, _ error) {
	body, err := readJSONBody(c, maxKeyBody)
	if err != nil {
		return r, err
	}
	var months, nextMonths uint64
	hasMonths := false
	err = request.DecodeObject(body, func(s *request.Scanner, field string) (known bool, err error) {
		switch field {
		case "months":
			hasMonths = true
			months, err = s.Number("the number of months")
		case "shorten":
			r.MayShorten, err = s.Boolean()
		case "replay":
			r.IsReplay, err = s.Boolean()
		case "next_months":
			nextMonths, err = s.Number("the number of months")
		default:
			return false, nil
		}
		return true, err
	})
	if err != nil {
		return r, err
	}
	if !hasMonths || months > access.MaxRetentionMonths {
		return r, invalidMonths()
	}
	r.Months = int(months)
	if nextMonths > 0 && (!r.IsReplay || nextMonths >= months) {
		return r, badRequest(`"next_months" requires "replay", and must be less than "months"`)
	}
	r.NextMonths = int(nextMonths)
	return r, nil
}
