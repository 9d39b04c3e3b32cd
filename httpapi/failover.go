package httpapi

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

// Failovers is a Backend that can take part in a fail-over.
type Failovers interface {
	BeginFailover(failover.Request) *failover.Attempt
	// LastAccess returns the keys that the node has, however old.
	LastAccess() *access.Table
}

// failover answers POST /cluster/failover.
func (h clusterHandler) startFailover(c *call) error {
	body, err := c.body.readAll(maxChangeBody, func() error { return badRequest("the body is too long for a fail-over") })
	if err != nil {
		return err
	}
	var r failover.Request
	d := json.NewDecoder(bytes.NewReader(body))
	if d.DisallowUnknownFields(); len(body) > 0 && (!json.Valid(body) || d.Decode(&r) != nil) {
		return badRequest("the body is an object with the texts region and cluster, the node ids survivors, and the booleans confirm, force, finish and abort")
	}
	node, ok := h.backend.(Failovers)
	if !ok {
		return &problem{status: http.StatusServiceUnavailable, code: codeNotReady, detail: "no member runs here now; ask again, or ask another node"}
	}
	r.Region = strings.ToLower(r.Region)
	plan, err := node.BeginFailover(r).Wait(c.req.Context())
	if err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusOK, plan)
}
