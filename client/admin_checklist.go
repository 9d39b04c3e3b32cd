package client

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// A Checklist describes the latest restore or recovery of a ledger, and the steps that remain.
type Checklist struct {
	Cause  string    `json:"cause"`            // "restore" or "recovery"
	Time   time.Time `json:"time"`             // the first start afterwards
	Backup string    `json:"backup,omitempty"` // the URL of the backup that was restored, if any
	// OriginalLost indicates that an operator has declared that the original cluster will never run again.
	OriginalLost bool `json:"original_lost"`
	// Remaining has the names of the steps that are not done, in order. Later versions may add names.
	Remaining []string `json:"remaining"`
	// ValuesWithheld indicates that a read of a value with a subject fails with CodeKeyStoreUnavailable until
	// the mark "erasures" is made, because the restored backup lacks later erasures.
	ValuesWithheld bool `json:"values_withheld,omitempty"`
}

// MarkChecklist records an operator's statement about the latest restore or recovery, and returns the
// steps that remain. The mark "original-lost" declares the original cluster lost, which a rehearsal must
// never do. "erasures", "accounts", "verifier-key" and "no-backup" each end a step, and "erasures" also ends
// [Checklist.ValuesWithheld]. It needs the admin role, and is safe to repeat.
func (c *Client) MarkChecklist(ctx context.Context, mark string) (out Checklist, err error) {
	err = c.doJSON(ctx, &call{method: http.MethodPost, target: "/v1/admin/checklist?mark=" + url.QueryEscape(mark)}, &out)
	return out, err
}
