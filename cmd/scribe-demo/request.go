package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"

	"github.com/scribe-ledger/scribe/client"
)

// keyOfNode returns the access key for the node. The node inherits this process's environment, so
// it is protected if the environment sets an admin access key.
func keyOfNode() (string, error) {
	if key := os.Getenv("SCRIBE_KEY"); key != "" {
		return key, nil
	}
	file := cmp.Or(os.Getenv("SCRIBE_KEY_FROM"), os.Getenv("SCRIBE_ACCESS_ADMIN_KEY_FILE"))
	if file == "" {
		return "", nil
	}
	return client.ReadKey(file)
}

// get requests a route that the client library does not cover. The caller must close the response
// body.
func (d *demo) get(ctx context.Context, path string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+d.node.addr+path, nil)
	if err != nil {
		return nil, err
	}
	if d.key != "" {
		req.Header.Set("Authorization", "Bearer "+d.key)
	}
	resp, err := http.DefaultClient.Do(req)
	if err == nil && resp.StatusCode != http.StatusOK {
		resp.Body.Close()
		return nil, fmt.Errorf("GET %s: %s", path, resp.Status)
	}
	return resp, err
}
