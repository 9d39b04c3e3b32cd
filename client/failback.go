package client

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
)

// Tail returns a node's entries of a former cluster, starting at seq from, in the format of scribe
// region tail. The node must be fenced, or have saved these entries during a failback. Tail
// requires an admin access key. The caller must close the result.
func (c *Client) Tail(ctx context.Context, cluster string, from uint64) (io.ReadCloser, error) {
	var q query
	q.addUint("from", from)
	a, err := c.do(ctx, &call{method: http.MethodGet, target: "/v1/admin/tail/" + url.PathEscape(cluster) + q.String(), limit: maxSmallResponse,
		unread: true})
	if err != nil {
		return nil, err
	}
	return a.unread, nil
}

// Failback instructs a fenced node to save its unreplicated writes and rejoin the surviving cluster
// with empty state. The order is the document that scribe region failback builds. Failback requires
// an admin access key.
func (c *Client) Failback(ctx context.Context, order []byte) error {
	_, err := c.do(ctx, &call{method: http.MethodPost, target: "/v1/admin/failback", body: order, limit: maxSmallResponse,
		header: map[string]string{"Content-Type": "application/json"}})
	return err
}

// Reconcile is like Batch, but also gives operations the idempotency keys that they had in a former
// cluster. The claims are the document that scribe reconcile builds. Reconcile requires an admin
// access key, and does not verify its receipt, which has no time.
func (c *Client) Reconcile(ctx context.Context, ops []BatchOp, claims []byte, idempotencyKey string) (BatchReceipt, error) {
	wire := make([]wireOp, len(ops))
	for i := range ops {
		wire[i] = ops[i].toWire()
	}
	body, err := json.Marshal(map[string]any{"claims": claims, "batch": map[string]any{"ops": wire}})
	if err != nil {
		return BatchReceipt{}, err
	}
	r := &call{method: http.MethodPost, target: "/v1/admin/reconcile", body: body, limit: maxSmallResponse,
		header: map[string]string{"Content-Type": "application/json", inheritHeader: "1"}, key: c.keyOr(idempotencyKey)}
	var w struct {
		FirstSeq uint64 `json:"first_seq"`
		Count    uint64 `json:"count"`
	}
	if err = c.doJSON(ctx, r, &w); err != nil {
		return BatchReceipt{}, err
	}
	return BatchReceipt{FirstSeq: w.FirstSeq, LastSeq: w.FirstSeq + w.Count - 1, Count: w.Count}, nil
}
