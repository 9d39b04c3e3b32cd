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

// debugPart answers GET /v1/admin/debug/{part}. It needs no leader.
func (c *call) debugPart() error {
	q, err := c.query()
	if err != nil {
		return err
	}
	seconds, given, err := q.number("seconds")
	if err != nil || given && (seconds < 1 || seconds > diag.MaxCPUSeconds) {
		return badRequest(fmt.Sprintf("seconds is a number from 1 to %d", diag.MaxCPUSeconds))
	}
	c.endRead()
	ctx, cancel := context.WithCancel(c.r.Context())
	defer cancel()
	defer context.AfterFunc(c.api.closing, cancel)()
	body, mediaType, err := c.api.opt.Debug.Part(ctx, c.rawKey, time.Duration(max(seconds, 1))*time.Second)
	switch {
	case errors.Is(err, diag.ErrNoPart):
		return badRequest(err.Error())
	case errors.Is(err, diag.ErrBusy):
		return &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: err.Error()}
	case err != nil:
		return err
	}
	c.head.add("Content-Type", mediaType)
	c.send(http.StatusOK, body)
	return nil
}
