package httpapi

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/privacy"
	"github.com/scribe-ledger/scribe/internal/server/request"
)

// maxCreationIDBytes limits access.Tenant.CreationID.
const maxCreationIDBytes = 64

// A tenantRequest is the body of POST /v1/admin/tenants.
type tenantRequest struct {
	tenant   *access.Tenant // its retention has only its months
	ifAbsent bool           // every way in which the name can be taken has the code tenant_exists
	existOK  bool           // a repetition succeeds

	partialPrefix bool // the caller confirms the prefixes
}

// createTenant serves POST /v1/admin/tenants. A repetition by the same principal changes nothing.
func (h tenantHandler) createTenant(c *call) error {
	r, err := readTenantRequest(c)
	if err != nil {
		return err
	}
	asked := r.tenant
	c.auth.subject = asked.Name
	months := asked.Retention.Months
	if months > 0 {
		if err := h.requireExpiry(c); err != nil {
			return err
		}
	}
	var out tenantJSON
	err = h.keys.changeKeys(c, func(keys *access.Table) (access.Change, error) {
		existing := keys.Tenant(asked.Name)
		isRepetition := existing != nil && !existing.IsClosed && existing.CreatedBy == asked.CreatedBy && hasSamePrefixes(existing, asked)
		isOwnRetry := isRepetition && asked.CreationID != "" && asked.CreationID == existing.CreationID
		if existing != nil && r.ifAbsent && !isOwnRetry {
			return access.Change{}, tenantExists(asked.Name, "choose another")
		}
		if isRepetition && !isOwnRetry && !r.existOK {
			// One service signs up every customer, so this may be a second customer with the same name.
			return access.Change{}, tenantExists(asked.Name, "choose another, or set exist_ok (scribe tenant create --exist-ok) "+
				"if you mean the existing tenant")
		}
		if existing != nil && r.existOK && !isRepetition {
			return access.Change{}, fmt.Errorf("%w: the name %s is taken, and exist_ok accepts only an open tenant that this access "+
				"key has created with the same prefixes; choose another name", access.ErrTenantConflict, asked.Name)
		}
		if isRepetition {
			asksOtherMonths := months > 0 && months != existing.Retention.At(h.schedule().Now).Months
			if asksOtherMonths && !isOwnRetry {
				return access.Change{}, fmt.Errorf("%w: %s exists without this retention; an admin can set it with scribe tenant retention",
					access.ErrTenantConflict, asked.Name)
			}
			out = h.describeTenant(existing)
			out.Existed = !isOwnRetry
			return access.Change{}, errAlreadyApplied
		}
		first, err := access.Retention{}.With(h.dateRequest(access.RetentionRequest{Months: months}))
		if err != nil {
			return access.Change{}, err
		}
		asked.Retention = first
		change, err := keys.CreateTenant(asked)
		if err != nil {
			return change, err
		}
		if err := h.keys.checkNewPrefixes(keys, asked.Name, asked.Prefixes, r.partialPrefix); err != nil {
			return change, err
		}
		if c.auth.isProvisioner() {
			err = h.checkUnused(keys, asked)
		}
		out = h.describeTenant(asked)
		return change, err
	})
	if err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusCreated, out)
}

func tenantExists(name, remedy string) *problem {
	return &problem{status: http.StatusConflict, code: codeTenantExists, detail: "the name " + name + " is taken; " + remedy}
}

func readTenantRequest(c *call) (out tenantRequest, _ error) {
	body, err := readJSONBody(c, maxKeyBody)
	if err != nil {
		return out, err
	}
	var r keyRequest
	var creationID string
	var months uint64
	err = request.DecodeObject(body, func(s *request.Scanner, field string) (known bool, err error) {
		switch field {
		case "name", "prefixes", "partial_prefix":
			return r.decodeField(s, field, true)
		case "if_absent":
			out.ifAbsent, err = s.Boolean()
		case "exist_ok":
			out.existOK, err = s.Boolean()
		case "months":
			months, err = s.Number("the number of months")
		case "creation_id":
			creationID, err = s.Text()
			if err == nil && (creationID == "" || len(creationID) > maxCreationIDBytes) {
				err = s.Errorf("a creation id must have 1 to %d bytes", maxCreationIDBytes)
			}
		default:
			return false, nil
		}
		return true, err
	})
	if err != nil {
		return out, err
	}
	if months > access.MaxRetentionMonths {
		return out, invalidMonths()
	}
	if out.ifAbsent && out.existOK {
		return out, badRequest("if_absent and exist_ok exclude each other")
	}

	idempotency, err := idempotencyKey(c.req.Header)
	if err != nil {
		return out, err
	}

	r.key.Tenant = r.key.Name
	r.key.SetTenantDefaults()
	out.partialPrefix = r.partialPrefix
	out.tenant = &access.Tenant{
		Name:       r.key.Name,
		Prefixes:   r.key.Prefixes,
		CreatedBy:  c.auth.principalName(),
		CreationID: cmp.Or(creationID, idempotency),
		Retention:  access.Retention{Months: int(months)},
	}
	return out, nil
}

func hasSamePrefixes(a, b *access.Tenant) bool {
	lacks := func(t *access.Tenant) func(string) bool { return func(p string) bool { return !t.Covers(p) } }
	return !slices.ContainsFunc(a.Prefixes, lacks(b)) && !slices.ContainsFunc(b.Prefixes, lacks(a))
}

// checkUnused keeps a provisioner from obtaining existing data, including that of deleted keys, and the
// future data of a service that an admin has limited to one of the prefixes.
func (h tenantHandler) checkUnused(keys *access.Table, t *access.Tenant) error {
	// Whatever an access key for open tenants writes is meant for a tenant.
	claimsPrefix := func(k access.Key) bool { return !k.OpenTenants && slices.ContainsFunc(k.Prefixes, t.Covers) }
	if slices.ContainsFunc(keys.Keys(), claimsPrefix) {
		return fmt.Errorf("%w: another access key has a prefix, so only an admin can give it to a tenant", access.ErrTenantConflict)
	}
	walk := feed.Selected(h.subjects.backend.Reads, privacy.SelectPrefixes(t.Prefixes...), 0, h.subjects.backend.Reads.NextSeq(), true)
	defer walk.Close()
	if walk.Next() {
		return fmt.Errorf("%w: a prefix has been written before, so only an admin can give it to a tenant", access.ErrTenantConflict)
	} else if err := walk.Err(); err != nil {
		return classifyError(err, false)
	}
	return nil
}
