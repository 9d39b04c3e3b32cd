package main

import (
	"context"
	"net/http"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/dataset"
)

const batchOps = 5000

// fill writes the batches that the ledger lacks.
func fill(ctx context.Context, c *client.Client) error {
	var body []byte
	for from := uint64(0); from < *entries; from += batchOps {
		to := min(from+batchOps, *entries)
		if _, err := c.Get(ctx, keyOf(to-1), client.GetOptions{}); err == nil {
			continue
		} else if !client.IsCode(err, client.CodeKeyNotFound) {
			return err
		}
		body = body[:0]
		for i := from; i < to; i++ {
			body = appendPut(body, i)
		}
		if _, err := node.Fetch(http.MethodPost, "/v1/batch", body); err != nil {
			return err
		}
	}
	if body == nil {
		return nil
	}
	return node.Settle()
}

// appendPut appends the put of key i to a batch in binary form.
func appendPut(body []byte, i uint64) []byte {
	return localnode.AppendPut(body, dataset.AppendKey(nil, i), dataset.AppendValue(nil, i))
}
