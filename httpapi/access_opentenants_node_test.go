package httpapi_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/listwire"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

const openTenants = `,"open_tenants":true`

// writeOnEveryPath writes keys under a prefix in every way, and returns the responses. It calls
// before ahead of each request.
func (c *caller) writeOnEveryPath(prefix string, isAllowed bool, before func()) (replies []reply) {
	c.t.Helper()
	listOf := func(w listwire.Write) string { return "POST /v1/stream " + string(listwire.AppendWrite(nil, &w)) }
	batch := listwire.Write{Kind: listwire.Batch, Value: []byte(`{"ops":[` + putOp(prefix+"g", "1", "") + `]}`)}
	batch.Headers[slices.Index(listwire.WriteHeaders[:], "Content-Type")] = "application/json"
	isList := []string{"Content-Type: " + listwire.WritesMediaType}
	isStream := []string{"Content-Type: application/x-ndjson"}
	for _, w := range []struct {
		allowed, rejected int
		request           string
		headers           []string
	}{
		{201, 403, "PUT /v1/kv/" + prefix + "a 1", nil},
		{200, 403, "DELETE /v1/kv/" + prefix + "a", nil},
		{201, 403, "PUT /v1/erasable/" + prefix + "b 1", []string{of("ann")}},
		{201, 403, "PUT /v1/kv/" + prefix + "large " + strings.Repeat("x", 2<<20), nil},
		{201, 403, batchOf(putOp("open/c", "1", ""), putOp(prefix+"c", "1", "")), nil},
		{201, 403, batchOf(deleteOp(prefix+"c", "")), nil},
		{201, 403, batchOf(addOp(prefix+"d", "1", "")), nil},
		{200, 200, "POST /v1/stream " + putOp(prefix+"e", "1", "") + "\n", isStream},
		{200, 200, "POST /v1/stream " + deleteOp(prefix+"e", "") + "\n", isStream},
		{200, 200, listOf(listwire.Write{Kind: listwire.Put, Key: []byte(prefix + "f")}), isList},
		{200, 200, listOf(listwire.Write{Kind: listwire.Delete, Key: []byte(prefix + "f")}), isList},
		{200, 200, listOf(batch), isList},
	} {
		before()
		if isAllowed {
			replies = append(replies, c.want(w.allowed, w.request, w.headers...).lacks(`"code"`))
		} else {
			replies = append(replies, c.want(w.rejected, w.request, w.headers...).has(`"forbidden"`))
		}
	}
	return replies
}

func TestOpenTenantsLimitEveryWrite(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	signup := admin.as("signup", "provisioner", "")
	backend := admin.as("backend", "writer", openTenants+`,"prefixes":["open/","acme/"]`)
	signup.want(201, `POST /v1/admin/tenants {"name":"open"}`)
	for _, r := range backend.writeOnEveryPath("acme/", false, func() {}) {
		r.has("belongs to no tenant")
	}
	admin.wantList("GET /v1/range?prefix=open/", "")
	if keys := admin.objects("subjects/"); len(keys) > 0 {
		t.Errorf("a rejected write has left the subject keys %q", keys)
	}

	signup.want(201, `POST /v1/admin/tenants {"name":"acme"}`)
	backend.writeOnEveryPath("acme/", true, func() {})
	signup.want(201, `POST /v1/admin/tenants {"name":"other"}`)
	backend.want(403, "PUT /v1/kv/other/a 1").has("outside the prefixes")

	signup.want(200, "POST /v1/admin/tenants/acme/close")
	backend.want(410, "GET /v1/kv/acme/b")
	for _, r := range backend.writeOnEveryPath("acme/", false, func() {}) {
		r.has("which is closed")
	}
}

func TestOpenTenantsOption(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	addKey := func(fields string) string {
		return `POST /v1/admin/keys {"name":"app","secret_sha256":"` + strings.Repeat("a", 64) + `",` + fields + `}`
	}
	admin.want(400, addKey(`"role":"reader"`+openTenants)).has("role writer")
	admin.want(400, addKey(`"tenant":"acme"`+openTenants)).has("without a tenant")

	// The limit makes it another access key, so this is no retry.
	admin.want(201, addKey(`"role":"writer"`))
	admin.want(409, addKey(`"role":"writer"`+openTenants))

	backend := admin.as("backend", "writer", openTenants)
	admin.want(200, "POST /v1/admin/keys/backend/rotate").has(openTenants)
	admin.want(200, "GET /v1/admin/keys").has(openTenants).lacks("1970-")
	backend.want(200, "GET /v1/whoami").has(openTenants)
	backend.want(403, "PUT /v1/kv/first 1")
	backend.want(200, "GET /v1/kv/first")
}

// A laggingBackend shows an older access table until it has passed a barrier, as a follower can.
type laggingBackend struct {
	*node.Node
	older        atomic.Pointer[access.Table]
	barriers     atomic.Int64
	isLeaderless atomic.Bool
}

func (b *laggingBackend) Access() (*access.Table, error) {
	if older := b.older.Load(); older != nil {
		return older, nil
	}
	return b.Node.Access()
}

func (b *laggingBackend) Barrier(ctx context.Context) error {
	b.barriers.Add(1)
	if b.isLeaderless.Load() {
		return &nodeapi.Unavailable{Reason: nodeapi.NoLeader}
	}
	b.older.Store(nil)
	return b.Node.Barrier(ctx)
}

func TestLaggingNodeCatchesUpWithANewTenant(t *testing.T) {
	admin := startNode(t).as("root", "admin", "")
	backend := admin.as("backend", "writer", openTenants)
	admin.want(201, `POST /v1/admin/tenants {"name":"open"}`)
	follower := &laggingBackend{Node: admin.node}
	parts := wiring.NewBackend(admin.node)
	parts.Keys, parts.Replica = follower, follower
	older, err := follower.Access()
	testkit.NoError(t, err)
	admin.want(201, `POST /v1/admin/tenants {"name":"acme"}`)
	admin.serve(httpapi.New(httpapi.Options{Backend: httpapi.Always(parts)}))
	backend.writeOnEveryPath("acme/", true, func() { follower.older.Store(older) })

	follower.barriers.Store(0)
	backend.want(201, "PUT /v1/kv/acme/known 1")
	results := backend.stream("", []string{putOp("x/1", "1", ""), putOp("acme/1", "1", ""), putOp("y/1", "1", "")})
	if n := follower.barriers.Load(); results != "forbidden ok forbidden" || n != 1 {
		t.Errorf("got %q after %d barriers", results, n)
	}

	// A node that cannot catch up does not know whether the tenant exists.
	follower.older.Store(older)
	follower.isLeaderless.Store(true)
	backend.want(503, "PUT /v1/kv/acme/2 1").has("no_leader")
	stream := "POST /v1/stream " + putOp("acme/2", "1", "") + "\n" + putOp("open/later", "1", "") + "\n"
	backend.want(200, stream, "Content-Type: application/x-ndjson").has("no_leader")
	follower.isLeaderless.Store(false)
	backend.want(404, "GET /v1/kv/open/later") // It would have overtaken the retry of the first put.
}
