package client

import (
	"context"
	"fmt"
	"net/http"
	"strings"
)

// Document returns a node's answer at a route for operators as it came, such as that of "/metrics/prometheus". Nothing in it is
// checked, with Verifiers either. The answer of "/health" is also returned for a node that cannot serve.
func (c *Client) Document(ctx context.Context, target string) ([]byte, error) {
	if !strings.HasPrefix(target, "/") { // anything else could change the host that gets the key
		return nil, fmt.Errorf("client: %q is no path: it does not begin with /", target)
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
