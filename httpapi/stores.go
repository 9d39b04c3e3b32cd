package httpapi

import (
	"net/http"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// takeStores serves POST /v1/admin/stores/take.
func (h adminHandler) takeStores(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	discardFormer, err := q.getBool("discard_former")
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&query{}); err != nil {
		return err
	}
	taker, ok := h.backend.(StoreTaker)
	if !ok {
		return &nodeapi.Unavailable{Reason: nodeapi.ReadOnly,
			Detail: "this server reads from an archive and cannot own a store; ask a member of the cluster"}
	}
	stores, err := taker.TakeStores(c.req.Context(), discardFormer)
	if err != nil {
		return storeProblem(err)
	}
	return c.resp.encodeJSON(http.StatusOK, struct {
		Stores []nodeapi.StoreOwner `json:"stores"`
	}{append([]nodeapi.StoreOwner{}, stores...)})
}
