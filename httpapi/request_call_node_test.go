package httpapi_test

import (
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
)

func TestResponsesNameTheRoleAndTheLoad(t *testing.T) {
	var isBusy atomic.Bool
	c := startNode(t, func(_ *node.Options, api *httpapi.Options) { api.IsBusy = isBusy.Load })
	cluster := c.want(200, "GET /livez").Get("X-Scribe-Cluster")
	c.want(200, "GET /cluster/status").has(`"cluster_id":"` + cluster + `"`)

	for _, busy := range []string{"", "1"} {
		isBusy.Store(busy != "")
		for request, status := range map[string]int{"GET /livez": 200, "PUT /v1/kv/a v": 201, "GET /v1/kv/absent": 404} {
			c.want(status, request).hasHeader("X-Scribe-Role", "leader").hasHeader("X-Scribe-Cluster", cluster).hasHeader("X-Scribe-Busy", busy)
		}
	}
}
