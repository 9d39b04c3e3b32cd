package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/scribe-ledger/scribe/sign"
)

// maxChanges bounds how many changes of the ledger's keys are read, and with them the answer.
const maxChanges = 256

// errKeysLost is what an operator has to decide.
var errKeysLost = errors.New("the ledger has other keys, and no statement of a trusted one leads to them: ask its operator for the key of today")

// FetchKeyChanges reads how the ledger's keys have changed: signed notes, the oldest first. Nothing is checked: sign.ParseChange and
// sign.HandOver do that.
func (c *Client) FetchKeyChanges(ctx context.Context) ([]string, error) {
	a, err := c.do(ctx, &call{method: http.MethodGet, target: "/checkpoint/key/changes", limit: maxChanges * 2 * sign.MaxChangeBytes})
	if err != nil {
		return nil, fmt.Errorf("asking how the ledger's keys have changed: %w", err)
	}
	var w struct {
		Changes []string `json:"changes"` // signed notes, the first one first
	}
	if err := json.Unmarshal(a.body, &w); err != nil || len(w.Changes) > maxChanges {
		return nil, &ProtocolError{Path: "/checkpoint/key/changes", Problem: "the changes of the ledger's keys cannot be read"}
	}
	return w.Changes, nil
}

// followKeys asks the ledger how its keys have changed, and trusts those that trusted ones have handed over to.
func (c *Client) followKeys(ctx context.Context) error {
	changes, err := c.FetchKeyChanges(ctx)
	if err != nil {
		return err
	}
	return c.follow(changes)
}

// follow takes in the changes that count. Its error says that none does.
func (c *Client) follow(changes []string) error {
	c.signersMu.Lock()
	defer c.signersMu.Unlock()
	followed, why := false, errKeysLost
	for _, text := range changes {
		change, signed, err := sign.ParseChange(text, sign.VerifiersOf(c.signers)...)
		if err != nil {
			continue // nobody vouches for what a server sends
		}
		if next, ok := sign.HandOver(c.signers, &change, signed); ok {
			c.signers, followed = next, true
		}
		if c.succeed(&change, signed, text) {
			followed = true
		} else if end, ok := change.End(); ok {
			why = fmt.Errorf("it says that it has failed over with the first %d entries of %s and goes on as %s, and no trusted key has signed "+
				"that: ask its operator for the new key, which scribe checkpoint --key prints", end.Size, end.Origin, change.Origin)
		} else if change.Former.Origin != "" {
			why = fmt.Errorf("it says that it was restored, goes on as %s, and may lack some of what %s had behind its first %d entries: ask its operator",
				change.Origin, change.Former.Origin, change.Former.Size)
		}
	}
	if !followed {
		return why
	}
	return nil
}
