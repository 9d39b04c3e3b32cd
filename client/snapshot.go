package client

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"time"
)

// Snapshot returns the ledger as the tar file that package backup reads, without what a backup has that holds so many entries and the
// segments' objects of these names. It takes an admin's key. The caller closes it. The next call begins at the next endpoint, so a caller
// that asks again after a failure gets another node's.
func (c *Client) Snapshot(ctx context.Context, entries uint64, have []string) (io.ReadCloser, error) {
	body, err := json.Marshal(struct {
		Entries  uint64   `json:"entries"`
		Segments []string `json:"segments,omitempty"`
	}{entries, have})
	if err != nil {
		return nil, err
	}
	a, err := c.do(ctx, &call{method: http.MethodPost, target: "/v1/admin/backup", body: body, limit: maxAnswer, unread: true,
		header: map[string]string{"Content-Type": "application/json"}})
	if err != nil {
		return nil, err
	}
	c.preferred.Store((c.preferred.Load() + 1) % uint32(len(c.endpoints)))
	return a.unread, nil
}

// attemptUnread is attempt for a call whose caller reads the body. AttemptTimeout bounds the wait for the headers, and after them only
// silence ends the request.
func (c *Client) attemptUnread(ctx context.Context, endpoint string, spare []string, r *call) (*answer, error) {
	name := cmp.Or(c.opts.Name, endpoint)
	ctx, cancel := context.WithCancelCause(ctx)
	silent := time.AfterFunc(c.opts.AttemptTimeout, func() { cancel(timeoutError(name + " has sent nothing for too long")) })
	defer silent.Stop()
	stop := c.guard(ctx, endpoint, spare, r, cancel)
	resp, err := c.send(ctx, endpoint, r)
	stop()
	if err != nil {
		cancel(nil)
		return nil, err
	}
	body := &unreadBody{impatient{resp.Body, silent}, resp.Body, cancel}
	if resp.StatusCode/100 != 2 {
		defer body.Close()
		return c.receive(endpoint, r, resp)
	}
	return &answer{endpoint: name, status: resp.StatusCode, header: resp.Header, unread: body}, nil
}

// unreadBody is a body whose Close ends its request.
type unreadBody struct {
	io.Reader
	body   io.Closer
	cancel context.CancelCauseFunc
}

func (b *unreadBody) Close() error {
	defer b.cancel(nil)
	return b.body.Close()
}
