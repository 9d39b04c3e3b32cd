package httpapi

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/failover"
)

// startFailover serves POST /cluster/failover.
func (h clusterHandler) startFailover(c *call) error {
	body, err := c.body.readAll(maxChangeBody, func() error { return badRequest("the request body is too large for a failover request") })
	if err != nil {
		return err
	}
	var r failover.Request
	d := json.NewDecoder(bytes.NewReader(body))
	if d.DisallowUnknownFields(); len(body) > 0 && (!json.Valid(body) || d.Decode(&r) != nil) {
		return badRequest("the request body must be an object with the strings region and cluster, the node ID " +
			"list survivors, and the booleans confirm, force, finish and abort")
	}
	node, ok := h.backend.(Failovers)
	if !ok {
		return &problem{status: http.StatusServiceUnavailable, code: codeNotReady,
			detail: "this node is not running as a member right now; try again, or use another node"}
	}
	r.Region = strings.ToLower(r.Region)
	plan, err := node.BeginFailover(r).Wait(c.req.Context())
	if err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusOK, plan)
}
