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
func rejoining(handle func(*call, Rejoiner) error) func(*call) error {
	return func(c *call) error {
		if b, ok := c.backend.(interface{ Rejoiner() Rejoiner }); ok {
			return handle(c, b.Rejoiner())
		}
		return cmp.Or[error](c.barrier(&query{}), &nodeapi.Unavailable{Reason: nodeapi.ReadOnly, Detail: "this server is no member"})
	}
}

// failback answers /v1/admin/failback.
func (c *call) failback(r Rejoiner) error {
	if c.r.Method == http.MethodPost {
		order, err := c.readBody(maxChangeBody, func() error { return badRequest("the body has more than 16 KiB") })
		if err == nil {
			err = r.Begin(c.r.Context(), order)
		}
		if err != nil {
			return err
		}
	}
	state, err := r.State()
	if err == nil {
		c.sendJSON(http.StatusOK, state)
	}
	return err
}

// tail answers GET /v1/admin/tail/{cluster}. It counts as a backup.
func (c *call) tail(r Rejoiner) error {
	q, err := c.query()
	if err != nil {
		return err
	}
	from, _, err := q.number("from")
	if err == nil {
		err = c.api.backups.take()
	}
	if err != nil {
		return err
	}
	defer c.api.backups.leave()
	c.endRead()
	tail, err := r.Tail(c.r.Context(), c.rawKey, from)
	if err != nil {
		return err
	}
	defer tail.Close()
	if c.beginLasting("application/octet-stream") != nil || c.r.Method == http.MethodHead {
		return nil
	}
	out := &backupWriter{call: c}
	if _, err := io.Copy(out, tail); !out.gone {
		return err
	}
	return nil
}
