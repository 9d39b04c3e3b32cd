// A program of another module, which writes, reads and verifies one key of the ledger whose URL is its argument.
package main

import (
	"context"
	"log"
	"os"

	"github.com/scribe-ledger/scribe/client"
)

func main() {
	ctx := context.Background()
	c, err := client.New(os.Args[1:], client.Options{})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := c.Put(ctx, "greeting", []byte("hello from another module"), client.PutOptions{}); err != nil {
		log.Fatal(err)
	}
	value, err := c.Get(ctx, "greeting", client.GetOptions{})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := c.Verify(ctx, "greeting", client.VerifyOptions{Value: value.Data, HasValue: true}); err != nil {
		log.Fatal(err)
	}
}
