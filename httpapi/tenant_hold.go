package httpapi

import "net/http"

// holdTenant serves POST /v1/admin/tenants/<name>/hold.
func (h tenantHandler) holdTenant(c *call) error { return h.setHold(c, "hold", true) }

// releaseTenant serves POST /v1/admin/tenants/<name>/release.
func (h tenantHandler) releaseTenant(c *call) error { return h.setHold(c, "release", false) }

func (h tenantHandler) setHold(c *call, action string, hold bool) error {
	t, err := h.findNamedTenant(c)
	if err != nil {
		return err
	}
	keys, err := h.subjects.writableKeys(c)
	if err != nil {
		return err
	}
	if err := c.auth.reauthorize(); err != nil {
		return err
	}
	ctx, cancel := c.req.waitContext()
	defer cancel()
	if err := h.subjects.recordRequest(ctx, c, "tenants/"+t.Name, t.Name, action); err != nil {
		return err
	}
	if err := keys.SetTenantHold(ctx, t.Name, hold); err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusOK, h.describeTenant(t))
}
