package client

import (
	"context"
	"io"
	"net/http"
	"net/url"
)

// Tail returns what a node has of a former cluster's history from a seq on, as package tail reads it. The node is fenced, or has
// saved the tail at a fail-back. It takes an admin's key. The caller closes it.
func (c *Client) Tail(ctx context.Context, cluster string, from uint64) (io.ReadCloser, error) {
	var q query
	q.addUint("from", from)
	a, err := c.do(ctx, &call{method: http.MethodGet, target: "/v1/admin/tail/" + url.PathEscape(cluster) + q.String(), limit: maxAnswer,
		unread: true})
	if err != nil {
		return nil, err
	}
	return a.unread, nil
}

// Failback has a fenced node save its tail and begin anew in the cluster that has gone on. Package failback makes the order. It
// takes an admin's key.
func (c *Client) Failback(ctx context.Context, order []byte) error {
	_, err := c.do(ctx, &call{method: http.MethodPost, target: "/v1/admin/failback", body: order, limit: maxAnswer,
		header: map[string]string{"Content-Type": "application/json"}})
	return err
}
