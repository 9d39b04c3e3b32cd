package client

import (
	"context"
	"net/http"
)

// StoreOwner describes who owns one of a node's stores.
type StoreOwner struct {
	Kind    string `json:"kind"` // "archive" or "keys"
	Store   string `json:"store"`
	Cluster string `json:"cluster,omitempty"` // the owner's ID, if the store has a readable owner
	Owned   bool   `json:"owned"`             // the node may change the store
	Problem string `json:"problem,omitempty"` // why it may not
	// KeepsFormer indicates that objects that a former owner may need are not deleted.
	KeepsFormer bool `json:"keeps_former,omitempty"`
}

// TakeStores makes the cluster the owner of its archive and its key store, even if their owner is
// running. With discardFormer, what only former owners need is no longer kept: their segments are
// swept, erasures destroy their keys, and their publications that contradict this ledger are
// dropped.
func (c *Client) TakeStores(ctx context.Context, discardFormer bool) ([]StoreOwner, error) {
	target := "/v1/admin/stores/take"
	if discardFormer {
		target += "?discard_former=1"
	}
	var out struct {
		Stores []StoreOwner `json:"stores"`
	}
	err := c.doJSON(ctx, &call{method: http.MethodPost, target: target}, &out)
	return out.Stores, err
}
