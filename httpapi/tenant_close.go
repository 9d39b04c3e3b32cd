package httpapi

import "net/http"

// closeTenant serves POST /v1/admin/tenants/<name>/close. The cursor is the next seq to examine.
func (h tenantHandler) closeTenant(c *call) error {
	name, err := parseKeyName(c)
	if err != nil {
		return err
	}
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	from, _, err := q.getUint("cursor")
	if err != nil {
		return err
	}
	part, err := newPrivacyService(c).CloseTenant(name, from)
	if err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusOK, part)
}
