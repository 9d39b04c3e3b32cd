package smoke

import (
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// firstExpiry is the erased_through of a subject whose first period has expired.
const firstExpiry = 1<<20 - 2

// sendFor is like send, but also checks that the response has the fields that it is meant to validate.
func (c *contract) sendFor(status int, request string, parts ...string) {
	c.t.Helper()
	a := c.send(status, request, "Authorization", "Bearer "+*c.node.Key.Load())
	for _, part := range parts {
		if !strings.Contains(string(a.Body), part) {
			c.t.Errorf("%s lacks %s: %s", request, part, a.Body)
		}
	}
}

// walkExpiry uses a ledger of its own, because the takeover of walkPendingErasure blocks expiry.
func (c *contract) walkExpiry(t *testing.T) {
	s := e2e.Start(t, e2e.Options{Env: []string{e2e.NewMasterKeyFile(t).Env()}})
	own := newContract(t, s)
	own.seen = c.seen
	e2e.Protect(t, s)
	own.walkSignUp()
	own.walkRetention()
	own.walkExpiredValue()
	own.walkTenantHold()
}

func (c *contract) walkSignUp() {
	c.sendFor(201, `POST /v1/admin/keys {"name":"backend","role":"writer","open_tenants":true}`, "open_tenants")
	c.sendFor(201, `POST /v1/admin/keys {"name":"job","role":"expirer"}`)
	c.sendFor(201, `POST /v1/admin/tenants {"name":"acme","if_absent":true,"creation_id":"a"}`)
	c.sendFor(409, `POST /v1/admin/tenants {"name":"acme","if_absent":true,"creation_id":"b"}`, "tenant_exists")
	c.sendFor(201, `POST /v1/admin/tenants {"name":"acme","exist_ok":true}`, "existed")
	c.sendFor(201, `POST /v1/batch {"ops":[{"op":"put","key":"acme/1","value":"v","subject":"ann"},`+
		`{"op":"put","key":"acme/2","value":"v","subject":"ben"}]}`)
}

func (c *contract) walkRetention() {
	c.sendFor(200, `POST /v1/admin/tenants/acme/retention {"months":13}`, "since")
	c.sendFor(409, `POST /v1/admin/tenants/acme/retention {"months":6}`, "confirmation_required")
	c.sendFor(200, `POST /v1/admin/tenants/acme/retention {"months":6,"shorten":true}`, "next_months", "next_at")
	c.sendFor(200, `POST /v1/admin/expiry {"tenant":"acme","dry_run":true}`, "preview", "remains")
	c.sendFor(200, `POST /v1/admin/expiry {}`, "remains")
	c.sendFor(200, "POST /v1/admin/expiry/resume")
	c.sendFor(200, "GET /cluster/status", `"expiry"`)
}

// walkExpiredValue replays an expiry, because a real one takes months.
func (c *contract) walkExpiredValue() {
	const expired = `"expired":true`
	id := c.node.Get("/v1/kv/acme/1").Header.Get("X-Scribe-Subject-Id")
	replay := func(through int) string {
		return fmt.Sprintf(`POST /v1/admin/subjects/replay {"subject_id":%q,"erased_through":%d}`, id, through)
	}
	c.sendFor(200, replay(firstExpiry), expired)
	c.sendFor(410, "GET /v1/kv/acme/1", expired)
	c.sendFor(200, "GET /v1/range?prefix=acme/", expired)
	c.sendFor(200, `POST /v1/get {"keys":["acme/1"]}`, expired)
	c.sendFor(200, "GET /v1/watch?from=0&expiries=1&prefix=none/", expired)
	c.sendFor(200, "GET /v1/proof/latest/acme/1?value=true", `"erased":true`)
	c.sendFor(200, replay(firstExpiry+1), "was_erased")
}

func (c *contract) walkTenantHold() {
	c.sendFor(200, "POST /v1/admin/tenants/acme/hold", `"hold":true`)
	c.sendFor(200, "GET /v1/admin/subjects?held=1", `"marker":"tenant"`)
	c.sendFor(200, `POST /v1/admin/subjects/describe {"tenant":"acme","subject":"ben"}`, "tenant_hold")
	c.sendFor(200, `POST /v1/admin/expiry {}`, "tenant_hold")
	c.sendFor(200, "POST /v1/admin/tenants/acme/close", "tenant_hold", "remains")
	c.sendFor(200, "POST /v1/admin/tenants/acme/release")
	c.sendFor(200, `POST /v1/admin/subjects/erase {"tenant":"acme","subject":"ben"}`, "remains")
}
