package embedded_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/embedded"
)

// A ledger keeps its entries between runs.
func ExampleOpen() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "ledger")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	c, err := embedded.Open(dir)
	if err != nil {
		log.Fatal(err)
	}
	if _, err := c.Put(ctx, "orders/1", []byte("one book"), client.PutOptions{}); err != nil {
		log.Fatal(err)
	}
	key := c.Verifiers()[0]
	if err := c.Close(); err != nil {
		log.Fatal(err)
	}

	c, err = embedded.Open(dir, embedded.WithVerifiers(key)) // rejects any other ledger
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	v, err := c.Get(ctx, "orders/1", client.GetOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s\n", v.Data)
	// Output: one book
}
