package httpapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"net/http"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// startFailover serves POST /cluster/failover.
func (h clusterHandler) startFailover(c *call) error {
	body, err := c.body.readAll(maxChangeBody, func() error { return badRequest("the request body is too large for a failover request") })
	if err != nil {
		return err
	}
	var r failover.Request
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	if len(body) > 0 && (!json.Valid(body) || d.Decode(&r) != nil) {
		return badRequest("the request body must be an object with the strings region and cluster, the node ID " +
			"list survivors, and the booleans confirm, force, finish and abort")
	}
	r.Region = strings.ToLower(r.Region)
	plan, err := h.backend.Member.Recovery.Failover(c.req.Context(), r)
	if err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusOK, plan)
}

// withRejoiner adapts a handler that needs the backend's Rejoiner.
func withRejoiner(handle func(adminHandler, *call, Rejoiner) error) func(adminHandler, *call) error {
	return func(h adminHandler, c *call) error {
		if rejoiner := h.backend.Member.Rejoiner; rejoiner != nil {
			return handle(h, c, rejoiner)
		}
		return cmp.Or[error](c.read.awaitConsistency(&query{}),
			&nodeapi.Unavailable{Reason: nodeapi.ReadOnly, Detail: "this server is not a cluster member"})
	}
}

// serveFailback serves /v1/admin/failback.
func (h adminHandler) serveFailback(c *call, r Rejoiner) error {
	if c.req.Method == http.MethodPost {
		order, err := c.body.readAll(maxChangeBody, func() error { return badRequest("the request body exceeds 16 KiB") })
		if err != nil {
			return err
		}
		if err := r.Begin(c.req.Context(), order); err != nil {
			return err
		}
	}
	state, err := r.State()
	if err != nil {
		return err
	}
	c.resp.sendJSON(http.StatusOK, state)
	return nil
}

// sendTail serves GET /v1/admin/tail/{cluster}. It counts toward the limit on concurrent backups.
func (h adminHandler) sendTail(c *call, r Rejoiner) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	from, _, err := q.getUint("from")
	if err != nil {
		return err
	}
	if err := h.backups.acquire(c.req.origin.Caller); err != nil {
		return err
	}
	defer h.backups.release(c.req.origin.Caller)
	c.req.liftHeaderDeadline()
	tail, err := r.Tail(c.req.Context(), c.req.rawKey, from)
	if err != nil {
		return err
	}
	defer tail.Close()
	c.noteAllSent()
	if c.resp.startStreaming("application/octet-stream") != nil || c.req.Method == http.MethodHead {
		return nil
	}
	out := &backupWriter{c: c, closing: h.closing}
	if _, err := io.Copy(out, tail); err != nil && !out.disconnected {
		// A caller that is searching for the start of the tail needs the tail's header, even if the
		// entries at the requested seq are unreadable.
		_ = http.NewResponseController(c.resp.w).Flush() // the response is aborted anyway
		return err
	}
	return nil
}
