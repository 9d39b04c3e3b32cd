package httpapi

import (
	"cmp"
	"context"
	"io"
	"net/http"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// Rejoiner is a member's part of a fail-back. *rejoin.Service is the real one, and a Backend has it by a method Rejoiner.
type Rejoiner interface {
	State() ([]byte, error)
	Tail(ctx context.Context, cluster string, from uint64) (io.ReadCloser, error)
	Begin(ctx context.Context, order []byte) error
}

// rejoining is a handler that needs a Rejoiner.
func withRejoiner(handle func(adminHandler, *call, Rejoiner) error) func(adminHandler, *call) error {
	return func(h adminHandler, c *call) error {
		if b, ok := h.backend.(interface{ Rejoiner() Rejoiner }); ok {
			return handle(h, c, b.Rejoiner())
		}
		return cmp.Or[error](c.read.awaitConsistency(&query{}), &nodeapi.Unavailable{Reason: nodeapi.ReadOnly, Detail: "this server is no member"})
	}
}

// failback answers /v1/admin/failback.
func (h adminHandler) serveFailback(c *call, r Rejoiner) error {
	if c.req.Method == http.MethodPost {
		order, err := c.body.readAll(maxChangeBody, func() error { return badRequest("the body has more than 16 KiB") })
		if err == nil {
			err = r.Begin(c.req.Context(), order)
		}
		if err != nil {
			return err
		}
	}
	state, err := r.State()
	if err == nil {
		c.resp.sendJSON(http.StatusOK, state)
	}
	return err
}

// tail answers GET /v1/admin/tail/{cluster}. It counts as a backup.
func (h adminHandler) sendTail(c *call, r Rejoiner) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	from, _, err := q.number("from")
	if err == nil {
		err = h.backups.take()
	}
	if err != nil {
		return err
	}
	defer h.backups.leave()
	c.req.clearReadDeadline()
	tail, err := r.Tail(c.req.Context(), c.req.rawKey, from)
	if err != nil {
		return err
	}
	defer tail.Close()
	if c.resp.startStreaming("application/octet-stream") != nil || c.req.Method == http.MethodHead {
		return nil
	}
	out := &backupWriter{c: c, closing: h.closing}
	if _, err := io.Copy(out, tail); !out.gone {
		return err
	}
	return nil
}
