package privacy

import (
	"context"
	"crypto/subtle"
	"encoding/base64"
	"encoding/json"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/subject"
)

// An expiryCursor is the place at which the next request continues.
type expiryCursor struct {
	Tenant string `json:"tenant"`
	// Next and End are the seqs that remain. End is 0 in a dry run, and before the tenant's first part.
	Next uint64 `json:"next,omitempty"`
	End  uint64 `json:"end,omitempty"`
	// HasLeftKeys indicates that an entry before Next has a key that must expire in a later run.
	HasLeftKeys bool `json:"left,omitempty"`

	Failures expiryFailures `json:"failures,omitzero"`
}

// setCursor ends the page with a cursor.
func (r *expiryRun) setCursor(ctx context.Context, cursor expiryCursor) error {
	cursor.Failures = r.failures
	fields, err := json.Marshal(cursor)
	if err != nil {
		return err
	}
	encoded := base64.RawURLEncoding.EncodeToString(fields)
	tag, err := r.computeCursorTag(ctx, encoded)
	r.page.Next = encoded + "." + tag
	return err
}

// parseCursor reverses setCursor. The empty text stands for the start.
func (r *expiryRun) parseCursor(ctx context.Context, text string) (cursor expiryCursor, _ error) {
	if text == "" {
		return cursor, nil
	}
	encoded, tag, _ := strings.Cut(text, ".")
	want, err := r.computeCursorTag(ctx, encoded)
	if err != nil {
		return cursor, err
	}
	fields, err := base64.RawURLEncoding.DecodeString(encoded)
	isGenuine := subtle.ConstantTimeCompare([]byte(tag), []byte(want)) == 1
	if err != nil || !isGenuine || json.Unmarshal(fields, &cursor) != nil {
		return cursor, &RejectedError{Reason: InvalidCursor, Detail: "the cursor belongs to a different run; start again without one"}
	}
	return cursor, nil
}

// computeCursorTag authenticates a cursor. A run that skipped entries would record its period as
// finished, and their values would never expire. The tag is the keyed hash of a name that no subject
// can have. It covers the cluster, because a restore can lose the work that a cursor stands for.
func (r *expiryRun) computeCursorTag(ctx context.Context, encoded string) (string, error) {
	if r.isDryRun {
		// A dry run records nothing, and must also work before the ledger has a keyring.
		return "dry", nil
	}
	tag, err := r.Keys.ComputeID(ctx, subject.Qualify("cursor/"+r.Schedule().ClusterID, encoded))
	return tag.String(), err
}
