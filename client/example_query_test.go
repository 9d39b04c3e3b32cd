package client_test

import (
	"context"
	"fmt"
	"log"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/embedded"
)

// A query finds JSON documents through an index. The client proves that no result is missing.
func ExampleClient_Query() {
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	for key, order := range map[string]string{
		"orders/1": `{"customer":"alice","total":120}`,
		"orders/2": `{"customer":"bob","total":80}`,
		"orders/3": `{"customer":"alice","total":15}`,
		"orders/4": `{"customer":"alice","total":60}`,
	} {
		if _, err := c.Put(ctx, key, []byte(order), client.PutOptions{ContentType: "application/json"}); err != nil {
			log.Fatal(err)
		}
	}

	index := client.IndexDefinition{
		Name:   "by-customer",
		Prefix: "orders/",
		Fields: []client.IndexField{{Path: "customer"}, {Path: "total", Type: "number"}},
	}
	if _, err := c.AddIndex(ctx, index); err != nil {
		log.Fatal(err)
	}
	if _, err := c.AwaitIndex(ctx, index.Name, nil); err != nil {
		log.Fatal(err)
	}

	// Alice's orders of 50 or more, by ascending total.
	var proven client.Proven
	query := client.QueryOptions{Eq: []string{"alice"}, From: "50", Proven: &proven}
	for order, err := range c.Query(ctx, index.Name, query) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s %s\n", order.Key, order.Value)
	}
	fmt.Println("proven:", proven.Guarantee == client.Current)
	// Output:
	// orders/4 {"customer":"alice","total":60}
	// orders/1 {"customer":"alice","total":120}
	// proven: true
}
