package httpapi_test

import (
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// addUnchecked stores an access key without the checks of a request, as if it were added at then.
func (c *caller) addUnchecked(k access.Key, then time.Time) {
	add := func(keys *access.Table) (access.Change, error) { return keys.Add(k, "", then) }
	testkit.NoError(c.t, c.node.ChangeKeys(c.t.Context(), "root", add))
}

func TestRequestCanKeepATenantFromGainingAPrefix(t *testing.T) {
	const add = `POST /v1/admin/keys {"name":"x","extend_tenant":false,`
	root := startNode(t).as("root", "admin", "")
	root.want(201, `POST /v1/admin/tenants {"name":"acme"}`)
	root.as("first", "writer", `,"tenant":"org","prefixes":["o/"]`)
	root.as("part", "reader", `,"tenant":"acme","prefixes":["acme/a/"]`)

	root.want(409, add+`"tenant":"acme","prefixes":["acme/","pay/"]}`).has("confirmation_required", "pay/").lacks("acme/")
	root.want(409, add+`"tenant":"acme","prefixes":["ac"],"partial_prefix":true}`).has("confirmation_required")
	root.want(409, add+`"tenant":"org"}`).has("confirmation_required", "org/") // the default prefix
	root.want(400, add+`"tenant":"acme","prefixes":["o/"]}`).has("overlaps")
	root.want(200, "GET /v1/admin/tenants/acme").has(`"prefixes":["acme/"]`)

	root.want(201, add+`"tenant":"acme","prefixes":["acme/b/"]}`)
	root.as("wide", "writer", `,"tenant":"acme","prefixes":["pay/"]`)
	root.want(200, "GET /v1/admin/tenants/acme").has(`"prefixes":["acme/","pay/"]`)

	signup := root.as("signup", "provisioner", "")
	signup.want(201, `POST /v1/admin/tenants {"name":"own"}`)
	signup.want(403, `POST /v1/admin/keys {"name":"y","tenant":"own","prefixes":["z/"],"extend_tenant":true}`)
}

func TestPrefixWithABlankAtAnEndIsRejected(t *testing.T) {
	root := startNode(t).as("root", "admin", "")
	for _, prefix := range []string{`a/ `, ` a/`, `a/\t`, `a/\r`, `a/\u00a0`, `a/\u200b`, ` `} {
		root.want(400, `POST /v1/admin/tenants {"name":"a","prefixes":["`+prefix+`"]}`).has("with a blank")
		root.want(400, `POST /v1/admin/keys {"name":"a","role":"reader","prefixes":["`+prefix+`"]}`).has("with a blank")
	}
	root.want(201, `POST /v1/admin/tenants {"name":"a","prefixes":["a b/"]}`)
	root.as("inner", "reader", `,"prefixes":["a b/"]`)

	// An access key that is already stored with such a prefix still works.
	secret := client.DrawSecret()
	hash, err := access.HashSecret(secret)
	testkit.NoError(t, err)
	old := access.Key{Name: "old", Role: access.Writer, Tenant: "old", Prefixes: []string{"old/ "}, Secrets: []access.Secret{{SHA256: hash}}}
	root.addUnchecked(old, time.Now())
	(&caller{root.server, t, secret}).want(201, "PUT /v1/kv/old/%201")
	root.want(200, "POST /v1/admin/keys/old/rotate")
}

func TestRotationNeedsAValidKeyWithASecret(t *testing.T) {
	root := startNode(t).as("root", "admin", "")
	expiry := time.Now().Add(-time.Hour)
	expired := access.Key{Name: "expired", Role: access.Reader, Prefixes: []string{"a/"}, Expires: expiry, Secrets: []access.Secret{{}}}
	root.addUnchecked(expired, expiry.Add(-time.Hour))
	root.as("job", "reader", `,"certificate":true`)
	root.want(409, "POST /v1/admin/keys/expired/rotate").has("access_key_conflict", "has expired")
	root.want(409, "POST /v1/admin/keys/job/rotate").has("access_key_conflict", "only a certificate")
	root.want(200, "GET /v1/admin/keys").lacks("also_secret", "needs_rotation")

	root.as("valid", "reader", `,"expires":"2200-01-01T00:00:00Z"`)
	root.as("both", "reader", `,"certificate":true,"secret_sha256":"`+strings.Repeat("ab", 32)+`"`)
	root.want(200, "POST /v1/admin/keys/valid/rotate")
	root.want(200, "POST /v1/admin/keys/both/rotate")
	root.want(200, "GET /v1/admin/keys").has(`"also_secret":true`)
}
