package client

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"time"
)

// Snapshot returns the ledger as the tar stream that scribe backup reads. It omits data that an
// existing backup already has: the given number of entries, and the segment objects named in have.
// Snapshot requires an admin access key. The caller must close the result. The next call starts at
// the next endpoint, so a retry after a failure reads from another node.
func (c *Client) Snapshot(ctx context.Context, entries uint64, have []string) (io.ReadCloser, error) {
	return c.SnapshotFor(ctx, BackupRequest{Entries: entries, Objects: have})
}

// A BackupRequest describes an existing backup, and what it accepts. A node ignores the fields that
// it does not know.
type BackupRequest struct {
	Entries uint64   `json:"entries"`
	Objects []string `json:"segments,omitempty"` // the names of its segments and window parts
	// SplitWindow allows the node to send the idempotency window in parts.
	SplitWindow bool `json:"split_window,omitempty"`
	// SubjectKeys requests the keys of subjects, except for the objects in KeyDigests: the first 8
	// bytes of the SHA-256 of each name.
	SubjectKeys bool   `json:"subject_keys,omitempty"`
	KeyDigests  []byte `json:"key_digests,omitempty"`
	// Confirms indicates that the caller will use [Client.ConfirmBackup], without which no backup
	// counts as completed. SubjectKeys requires it.
	Confirms bool `json:"confirms,omitempty"`
}

// SnapshotFor is like [Client.Snapshot], with all options of the request.
func (c *Client) SnapshotFor(ctx context.Context, r BackupRequest) (io.ReadCloser, error) {
	body, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	a, err := c.do(ctx, &call{method: http.MethodPost, target: "/v1/admin/backup", body: body, limit: maxSmallResponse, unread: true,
		header: map[string]string{"Content-Type": "application/json"}})
	if err != nil {
		return nil, err
	}
	c.preferred.Store((c.preferred.Load() + 1) % uint32(len(c.endpoints)))
	return a.unread, nil
}

// ConfirmBackup reports that a backup was completed, which resets the age of the last backup in
// /health and the metrics.
func (c *Client) ConfirmBackup(ctx context.Context) error {
	_, err := c.do(ctx, &call{method: http.MethodPost, target: "/v1/admin/backup/complete", limit: maxSmallResponse})
	return err
}

// attemptUnread is like attempt, for a call whose caller reads the body. AttemptTimeout limits the
// wait for the headers. After that, the request fails only if the server goes silent.
func (d *dispatcher) attemptUnread(ctx context.Context, endpoint string, spare []string, r *call) (*response, error) {
	name := cmp.Or(d.opts.Name, endpoint)
	ctx, cancel := context.WithCancelCause(ctx)
	silent := time.AfterFunc(d.opts.AttemptTimeout, func() { cancel(timeoutError(name + " has sent nothing for too long")) })
	defer silent.Stop()
	stop := d.guardAttempt(ctx, endpoint, spare, r, cancel)
	resp, err := d.sendRequest(ctx, endpoint, r)
	stop()
	if err != nil {
		cancel(nil)
		return nil, err
	}
	body := &unreadBody{idleTimeoutReader{resp.Body, silent}, resp.Body, cancel}
	if resp.StatusCode/100 != 2 {
		defer body.Close()
		return d.readResponse(endpoint, r, resp)
	}
	a := &response{endpoint: name, status: resp.StatusCode, header: resp.Header, unread: body}
	if err := r.checkForm(a); err != nil {
		body.Close()
		return nil, err
	}
	return a, nil
}

// An unreadBody is a response body whose Close also cancels the request.
type unreadBody struct {
	io.Reader
	body   io.Closer
	cancel context.CancelCauseFunc
}

func (b *unreadBody) Close() error {
	defer b.cancel(nil)
	return b.body.Close()
}
