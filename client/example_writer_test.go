package client_test

import (
	"context"
	"fmt"
	"log"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/embedded"
)

// Many writes share a request, but each has its own outcome.
func ExampleWriter() {
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	w := c.NewWriter(func(o client.Written) error {
		switch {
		case client.IsCode(o.Err, client.CodeKeyNotFound):
			fmt.Println(o.Key, "was not there")
		case o.Err != nil:
			return o.Err
		default:
			fmt.Println(o.Key, "is entry", o.Receipt.Seq)
		}
		return nil
	})
	for _, op := range []client.BatchOp{
		{Op: client.OpPut, Key: "orders/1", Value: []byte("a book")},
		{Op: client.OpDelete, Key: "carts/1"},
		{Op: client.OpPut, Key: "orders/2", Value: []byte("a pen")},
	} {
		if err := w.Write(ctx, op); err != nil {
			log.Fatal(err)
		}
	}
	if err := w.Flush(ctx); err != nil {
		log.Fatal(err)
	}
	// Output:
	// orders/1 is entry 0
	// carts/1 was not there
	// orders/2 is entry 1
}
