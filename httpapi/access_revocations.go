package httpapi

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// maxRevocationsBody is large enough for tenants with the most prefixes, with every byte escaped.
const maxRevocationsBody = access.MaxReplayedRevocations * maxKeyBody

// replayRevocations serves POST /v1/admin/revocations.
func (h keysHandler) replayRevocations(c *call) error {
	list, err := readRevocations(c)
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&query{}); err != nil {
		return err
	}
	if !c.auth.keys.Protected() {
		return &problem{status: http.StatusConflict, code: codeKeyConflict,
			detail: "this ledger has no access keys, so it admits everyone; create an admin key first"}
	}
	if err := c.admitScan(); err != nil {
		return err
	}

	service := newPrivacyService(c)
	results := make([]access.Replayed, len(list))
	for i := range list {
		results[i], err = service.ReplayRevocation(&list[i])
		if err != nil {
			return err
		}
	}
	return c.resp.encodeJSON(http.StatusOK, map[string]any{"results": results})
}

// readRevocations returns the revocations in the request's body, if they are valid and of this ledger.
func readRevocations(c *call) ([]access.Revocation, error) {
	body, err := readJSONBody(c, maxRevocationsBody)
	if err != nil {
		return nil, err
	}

	var request struct {
		LedgerID    string              `json:"ledger_id"`
		Revocations []access.Revocation `json:"revocations"`
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&request); err != nil {
		return nil, badRequest(access.Redact(fmt.Sprintf("invalid body: %.200s", err)))
	}

	count := len(request.Revocations)
	if request.LedgerID == "" || count == 0 || count > access.MaxReplayedRevocations {
		return nil, badRequest(fmt.Sprintf(`the body must have "ledger_id" and 1 to %d "revocations", as GET /v1/admin/subjects lists them`,
			access.MaxReplayedRevocations))
	}
	for _, r := range request.Revocations {
		if err := r.Validate(); err != nil {
			return nil, badRequest(access.Redact(err.Error()))
		}
	}
	return request.Revocations, checkListLedger(c, request.LedgerID)
}

// checkListLedger returns a problem if a saved list names another ledger.
func checkListLedger(c *call, listed string) error {
	own := c.backend.Status.Status().LedgerID
	if listed == "" || listed == own {
		return nil
	}
	return badRequest(fmt.Sprintf("nothing was changed: the list is that of the ledger %.100q, but this is the ledger %s; "+
		"replay this ledger's list, or check the endpoint", listed, own))
}
