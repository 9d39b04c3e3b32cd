package client

import (
	"context"
	"fmt"
	"net/http"
	"strings"
)

// Document returns the raw response of an operator route such as "/metrics/prometheus". The
// response is never verified, even with Verifiers. For "/health", it also returns the response of a
// node that cannot serve.
func (c *Client) Document(ctx context.Context, target string) ([]byte, error) {
	if !strings.HasPrefix(target, "/") { // Otherwise target could change the host that gets the access key.
		return nil, fmt.Errorf("client: path %q does not start with /", target)
	}
	r := &call{method: http.MethodGet, target: target}
	if target == "/health" {
		r.status = http.StatusServiceUnavailable
	}
	a, err := c.do(ctx, r)
	if err != nil {
		return nil, err
	}
	return a.body, nil
}
