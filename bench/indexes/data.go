package main

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/dataset"
)

const perCustomer = 100

var (
	byCustomer = client.IndexDefinition{Name: "by-customer", Prefix: "transfers/",
		Fields: []client.IndexField{{Path: "customer.id"}, {Path: "date", Type: "time"}}}
	byAmount = client.IndexDefinition{Name: "by-amount", Prefix: "transfers/",
		Fields: []client.IndexField{{Path: "amount", Type: "number"}}}
)

// transfer returns the key and value of document i.
func transfer(i, customers int) (key, value []byte) {
	id, random := uint64(i), dataset.Mix(uint64(i))
	if *randomKeys {
		id = random
	}
	date := time.Unix(1_770_000_000+int64(i), 0).UTC().Format(time.RFC3339)
	return fmt.Appendf(nil, "transfers/%016x", id), fmt.Appendf(nil,
		`{"customer":{"id":%d},"date":"%s","amount":%d.%02d,"currency":"EUR","reference":"%016x"}`,
		i%customers, date, random%10_000, random>>32%100, random)
}

// writeBatch writes n documents, starting at first.
func writeBatch(node *localnode.Node, first, n, customers int) error {
	var batch []byte
	for i := range n {
		key, value := transfer(first+i, customers)
		batch = localnode.AppendPut(batch, key, value)
	}
	_, err := node.Fetch(http.MethodPost, "/v1/batch", batch)
	return err
}

// startNode starts an empty ledger with the given indexes.
func startNode(ctx context.Context, indexes ...client.IndexDefinition) (*localnode.Node, error) {
	node, err := localnode.Start(*nodeBin, "127.0.0.1:0", "")
	if err != nil {
		return nil, err
	}
	c, err := client.New([]string{node.URL()}, client.Options{})
	for i := 0; i < len(indexes) && err == nil; i++ {
		if _, err = c.AddIndex(ctx, indexes[i]); err == nil {
			_, err = c.AwaitIndex(ctx, indexes[i].Name, nil)
		}
	}
	if err != nil {
		node.Stop()
		return nil, err
	}
	return node, nil
}
