package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/scribe-ledger/scribe/sign"
)

// maxChanges limits the number of signing key changes in a response, and therefore its size.
const maxChanges = 256

// errKeysLost indicates a signing key change that the client cannot follow automatically.
var errKeysLost = errors.New("the ledger's signing keys have changed, and no trusted key signed the change: ask its " +
	"operator for the current verifier key")

// FetchKeyChanges returns the ledger's signing key changes as signed notes, oldest first. It does
// not verify them; see sign.ParseChange and sign.HandOver.
func (c *Client) FetchKeyChanges(ctx context.Context) ([]string, error) {
	a, err := c.do(ctx, &call{method: http.MethodGet, target: "/checkpoint/key/changes", limit: maxChanges * 2 * sign.MaxChangeBytes})
	if err != nil {
		return nil, fmt.Errorf("fetching signing key changes: %w", err)
	}
	var w struct {
		Changes []string `json:"changes"` // signed notes, oldest first
	}
	if err := json.Unmarshal(a.body, &w); err != nil || len(w.Changes) > maxChanges {
		return nil, &ProtocolError{Path: "/checkpoint/key/changes", Problem: "invalid list of signing key changes"}
	}
	return w.Changes, nil
}

// followKeys fetches the signing key changes and trusts each new key that an already trusted key
// has endorsed.
func (c *Client) followKeys(ctx context.Context) error {
	changes, err := c.FetchKeyChanges(ctx)
	if err != nil {
		return err
	}
	return c.applyKeyChanges(changes)
}

// applyKeyChanges applies the changes that trusted keys have signed. It returns an error if there
// is no such change.
func (t *trustedKeys) applyKeyChanges(changes []string) error {
	t.signersMu.Lock()
	defer t.signersMu.Unlock()
	followed, why := false, errKeysLost
	for _, text := range changes {
		change, signed, err := sign.ParseChange(text, sign.VerifiersOf(t.signers)...)
		if err != nil {
			continue // The server's list is not trusted.
		}
		if next, ok := sign.HandOver(t.signers, &change, signed); ok {
			t.signers, followed = next, true
		}
		if t.applySuccession(&change, signed, text) {
			followed = true
		} else if end, ok := change.End(); ok {
			why = fmt.Errorf("the ledger reports a failover that kept the first %d entries of %s and continues as "+
				"%s, but no trusted key signed that: ask its operator for the new verifier key (scribe "+
				"checkpoint --key)", end.Size, end.Origin, change.Origin)
		} else if change.Former.Origin != "" {
			why = fmt.Errorf("the ledger reports that it was restored and continues as %s; it may have lost the data of %s "+
				"after the first %d entries: ask the ledger's operator",
				change.Origin, change.Former.Origin, change.Former.Size)
		}
	}
	if !followed {
		return why
	}
	return nil
}
