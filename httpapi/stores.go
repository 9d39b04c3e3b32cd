package httpapi

import (
	"context"
	"net/http"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// StoreTaker is implemented by a Backend whose cluster can own stores.
type StoreTaker interface {
	// TakeStores makes the cluster the owner of its archive and key store. With discardFormer, what
	// only former owners need is no longer kept. It can return *nodeapi.ChangeError or
	// *nodeapi.Unavailable.
	TakeStores(ctx context.Context, discardFormer bool) ([]nodeapi.StoreOwner, error)
}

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
