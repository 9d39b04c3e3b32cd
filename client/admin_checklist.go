package client

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// A Checklist describes the latest restore, recovery or failover of a ledger, and the steps that remain.
type Checklist struct {
	Cause string `json:"cause"` // "restore", "recovery" or "failover"
	// Time is the first start after the latest restore or recovery. Without one, it is that after the first failover.
	Time   time.Time `json:"time"`
	Backup string    `json:"backup,omitempty"` // the URL of the backup that was restored, if any
	// OriginalLost indicates that the original cluster will never run again, so this one is no rehearsal.
	OriginalLost bool `json:"original_lost"`
	// Remaining has the names of the steps that are not done, in order. Later versions may add names.
	Remaining []string `json:"remaining"`
	// ValuesWithheld indicates that a read of a value with a subject fails with CodeKeyStoreUnavailable until
	// the mark "erasures" is made, because the ledger may lack an erasure that its keys predate.
	ValuesWithheld bool `json:"values_withheld,omitempty"`
	// ApplicationsBlocked indicates that readers, writers, provisioners and auditors with prefixes get
	// CodeNotReady until the mark "access" is made, because their access keys may have been revoked.
	ApplicationsBlocked bool `json:"applications_blocked,omitempty"`
}

// MarkChecklist records an operator's statement about the latest restore, recovery or failover, and returns
// the steps that remain. The mark "original-lost" declares the original cluster lost, which a rehearsal must
// never do. "erasures", "access", "accounts", "holds", "verifier-key" and "no-backup" each end a step, and
// the restriction that waits for that step. It needs the admin role, and is safe to repeat.
func (c *Client) MarkChecklist(ctx context.Context, mark string) (out Checklist, err error) {
	err = c.doJSON(ctx, &call{method: http.MethodPost, target: "/v1/admin/checklist?mark=" + url.QueryEscape(mark)}, &out)
	return out, err
}
