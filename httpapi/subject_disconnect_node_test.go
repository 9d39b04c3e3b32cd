package httpapi_test

import (
	"context"
	"net/http/httptest"
	"testing"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
)

// A leavingNode makes a client disconnect just before an entry of the audit trail is written. Each
// subject of an erasure has one.
type leavingNode struct {
	httpapi.Writer
	beforeRecord func()
}

func (b *leavingNode) Record(ctx context.Context, by, name string, value []byte) error {
	b.beforeRecord()
	return b.Writer.Record(ctx, by, name, value)
}

// sendAndLeave sends a whole request, and disconnects before the nth entry of the audit trail, or
// immediately if n is 0.
func (c *caller) sendAndLeave(text string, n int) {
	ctx, disconnect := context.WithCancel(c.t.Context())
	defer disconnect()
	if n == 0 {
		disconnect()
	}
	backend := wiring.NewBackend(c.node)
	backend.Member.Writes = &leavingNode{c.node, func() {
		n--
		if n == 0 {
			disconnect()
		}
	}}

	api := httpapi.New(httpapi.Options{Backend: httpapi.Always(backend)})
	request := nodetest.NewServerRequest(c.t, "http://localhost", c.secret, text).WithContext(ctx)
	api.ServeHTTP(httptest.NewRecorder(), request)
	if ctx.Err() == nil {
		c.t.Fatalf("%s has ended before its client left", text)
	}
}

// TestErasureOutlivesItsClient checks that an erasure of three subjects finishes whenever its client
// leaves. The leader would complete only the subjects whose erasure is already recorded.
func TestErasureOutlivesItsClient(t *testing.T) {
	admin, _, _ := startTenants(t)
	for n, name := range []string{"ann", "bob", "cy", "di"} {
		keys := []string{"shop/" + name, "clinic/" + name, name}
		for _, key := range keys {
			admin.put(key, "v", name)
		}

		admin.sendAndLeave(`POST /v1/admin/subjects/erase {"subject":"`+name+`","all_prefixes":true}`, n)
		admin.wantReads(410, keys...)
	}
}

func TestHoldOutlivesItsClient(t *testing.T) {
	admin, _, _ := startTenants(t)
	admin.put("a", "v", "ann")

	admin.sendAndLeave(`POST /v1/admin/subjects/hold {"subject":"ann"}`, 0)
	admin.admin(409, "erase", "ann").has("legal_hold")

	admin.sendAndLeave(`POST /v1/admin/subjects/release {"subject":"ann"}`, 0)
	admin.admin(200, "erase", "ann")
}
