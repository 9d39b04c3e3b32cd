package httpapi

import (
	"errors"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/privacy"
	"github.com/scribe-ledger/scribe/internal/server/request"
)

// expireValues serves POST /v1/admin/expiry.
func (h tenantHandler) expireValues(c *call) error {
	asked, err := readExpiryRequest(c)
	if err != nil {
		return err
	}
	c.auth.subject = asked.Tenant
	table, err := h.currentKeys(c, &query{})
	if err != nil {
		return err
	}
	if err := c.auth.reauthorize(); err != nil {
		return err
	}
	page, err := newPrivacyService(c).Expire(table, asked)
	if errors.Is(err, access.ErrNoTenant) || errors.Is(err, access.ErrTenantConflict) {
		return keyProblem(err)
	}
	if err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusOK, page)
}

func readExpiryRequest(c *call) (r privacy.ExpiryRequest, _ error) {
	body, err := readJSONBody(c, maxSubjectBody)
	if err != nil || len(body) == 0 {
		return r, err
	}
	err = request.DecodeObject(body, func(s *request.Scanner, field string) (known bool, err error) {
		switch field {
		case "tenant":
			r.Tenant, err = scanTenant(s)
		case "cursor":
			r.Cursor, err = s.Text()
		case "dry_run":
			r.IsDryRun, err = s.Boolean()
		default:
			return false, nil
		}
		return true, err
	})
	return r, err
}

// resumeExpiry serves POST /v1/admin/expiry/resume.
func (h tenantHandler) resumeExpiry(c *call) error {
	keys, err := h.subjects.writableKeys(c)
	if err != nil {
		return err
	}
	// A follower may not have applied the pause yet.
	if err := c.read.awaitConsistency(&query{}); err != nil {
		return err
	}
	if schedule := h.schedule(); schedule.IsPaused() {
		ctx, cancel := c.req.waitContext()
		defer cancel()
		if err := h.subjects.recordRequest(ctx, c, "expiry", "", "resume"); err != nil {
			return err
		}
		if err := keys.ResumeExpiry(ctx, schedule.ClusterID); err != nil {
			return err
		}
	}
	return c.resp.encodeJSON(http.StatusOK, map[string]bool{"paused": false})
}
