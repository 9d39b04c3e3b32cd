package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
)

func TestFirstKeyNamesAReservedPrefixInUse(t *testing.T) {
	c := startNode(t)
	c.want(201, "PUT /v1/kv/scribe/audit/login-1 event")

	c.want(409, `POST /v1/admin/keys {"name":"root","role":"admin"}`).has("access_key_conflict", "scribe/audit/login-1", "reserved_prefix")
	c.want(200, "GET /v1/kv/scribe/audit/login-1")
	c.want(201, `POST /v1/admin/keys {"name":"root","role":"admin","reserved_prefix":"ledger/"}`)
}

// A node writes a recovered admin key, so the principals do not lead back to the first access key.
func TestAccessIsProvenAfterAKeyRecovery(t *testing.T) {
	c := startNode(t)
	c.want(201, "PUT /v1/kv/before v")
	root := c.as("root", "admin", "")
	root.want(201, "PUT /v1/kv/after v")

	secret := "scribe_" + strings.Repeat("a", 52)
	hash, err := access.HashSecret(secret)
	if err != nil {
		t.Fatal(err)
	}
	err = c.node.ChangeKeys(t.Context(), "node:1", func(keys *access.Table) (access.Change, error) {
		return keys.Add(access.RecoveryKey(hash), "", time.Now())
	})
	if err != nil {
		t.Fatal(err)
	}

	first, err := c.node.Ledger().Get([]byte("scribe/audit/keys/root"), ledger.Selector{})
	if err != nil {
		t.Fatal(err)
	}
	recovered := &caller{c.server, t, secret}
	shop := recovered.as("shop", "reader", `,"prefixes":["shop/"]`)
	shop.want(200, "GET /v1/proof/access").has(fmt.Sprintf(`\nindex %d\n`, first.Seq))
}
