package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/diag"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// getDebugPart serves GET /v1/admin/debug/{part}. It does not need a leader.
func (h adminHandler) getDebugPart(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	seconds, given, err := q.getUint("seconds")
	if err != nil || given && (seconds < 1 || seconds > diag.MaxCPUSeconds) {
		return badRequest(fmt.Sprintf("seconds must be a number from 1 to %d", diag.MaxCPUSeconds))
	}
	c.req.liftHeaderDeadline()
	ctx, cancel := context.WithCancel(c.req.Context())
	defer cancel()
	defer context.AfterFunc(h.closing, cancel)()
	body, mediaType, err := h.opt.Debug.Part(ctx, c.req.rawKey, time.Duration(max(seconds, 1))*time.Second)
	switch {
	case errors.Is(err, diag.ErrNoPart):
		return badRequest(err.Error())
	case errors.Is(err, diag.ErrBusy):
		return &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: err.Error()}
	case err != nil:
		return err
	}
	c.resp.head.add("Content-Type", mediaType)
	c.resp.send(http.StatusOK, body)
	return nil
}
