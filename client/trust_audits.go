package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/cosig"
	"github.com/scribe-ledger/scribe/tlog"
)

const auditsPath = "/v1/audits"

// ErrNotAudited indicates that an auditor has not confirmed an evidence file.
var ErrNotAudited = errors.New("not confirmed by this auditor")

// Audited states what an auditor has confirmed about a result or an evidence file.
type Audited struct {
	Entries bool // its entries are in the audited ledger
	// Complete indicates that it is also complete and current as of its state. An auditor never confirms that
	// for a signed answer; see Options.AnswerLog.
	Complete bool
	Auditor  string // the name in the auditor's key
	// Checkpoint is the one that the auditor has confirmed at Time. Both are zero if there is none.
	Checkpoint tlog.Checkpoint
	Time       time.Time
}

// Audited reports whether the auditor with that public key has confirmed a verified result. It does not wait.
// It returns a *ForkError if the auditor has confirmed another history.
func (c *Client) Audited(ctx context.Context, result Proven, auditorKey string) (Audited, error) {
	key, err := cosig.ParseAuditorKey(auditorKey)
	if err != nil || result.Guarantee == Unverified {
		return Audited{}, fmt.Errorf("client: %w", cmp.Or(err, errors.New("only a verified result can be audited; set Options.Verifiers")))
	}
	var list struct {
		Audits []struct{ Auditor, Checkpoint string }
	}
	if err := c.doJSON(ctx, &call{method: http.MethodGet, target: auditsPath, limit: 1 << 20}, &list); err != nil {
		return Audited{}, err
	}
	for _, a := range list.Audits {
		if a.Auditor != key.String() {
			continue
		}
		out, err := openConfirmation(&key, a.Checkpoint)
		if err == nil {
			err = c.direct().checkSameTree(ctx, result.Checkpoint, out.Checkpoint)
		}
		if isOtherHistory(err) && out.Checkpoint.Origin != result.Checkpoint.Origin {
			return out, nil // A restore or a failover has lost the result.
		}
		out.Entries = err == nil && out.Checkpoint.Size >= result.Checkpoint.Size
		out.Complete = out.Entries && result.Guarantee == Current && !result.Signed
		return out, c.checkpoints.withNotes(err, a.Checkpoint)
	}
	return Audited{Auditor: key.Name()}, nil
}

// openConfirmation checks the cosignature of a note, which may be empty.
func openConfirmation(key *cosig.Key, note string) (Audited, error) {
	confirmed, at, err := key.Open(note)
	if note == "" || err == cosig.ErrNotSigned {
		return Audited{Auditor: key.Name()}, ErrNotAudited
	} else if err != nil {
		return Audited{}, invalidProof("audit", "%w", err)
	}
	return Audited{Auditor: key.Name(), Checkpoint: confirmed, Time: at}, nil
}

// PublishAudit gives the ledger a checkpoint that the auditor with that public key has cosigned. It appends no
// entry. The client's access key must be able to read all values.
func (c *Client) PublishAudit(ctx context.Context, auditorKey, note string) error {
	a, err := c.postAudit(ctx, auditsPath, map[string]any{"auditor": auditorKey, "checkpoint": note})
	if err == nil && a.status != http.StatusNoContent {
		return &ProtocolError{Path: auditsPath, Problem: fmt.Sprintf("status %d instead of 204", a.status)}
	}
	return err
}

func (c *Client) postAudit(ctx context.Context, path string, fields map[string]any) (*response, error) {
	body, _ := json.Marshal(fields) // Strings and numbers always encode.
	return c.do(ctx, &call{
		method: http.MethodPost,
		target: path,
		body:   body,
		header: map[string]string{"Content-Type": "application/json"},
	})
}
