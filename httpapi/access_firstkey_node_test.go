package httpapi_test

import "testing"

func TestFirstKeyNamesAReservedPrefixInUse(t *testing.T) {
	c := startNode(t)
	c.want(201, "PUT /v1/kv/scribe/audit/login-1 event")

	c.want(409, `POST /v1/admin/keys {"name":"root","role":"admin"}`).has("access_key_conflict", "scribe/audit/login-1", "reserved_prefix")
	c.want(200, "GET /v1/kv/scribe/audit/login-1")
	c.want(201, `POST /v1/admin/keys {"name":"root","role":"admin","reserved_prefix":"ledger/"}`)
}
