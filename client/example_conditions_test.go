package client_test

import (
	"context"
	"fmt"
	"log"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/embedded"
)

// When two writers have read the same version, only the first write succeeds.
func ExampleCondition() {
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Put(ctx, "greeting", []byte("hello"), client.PutOptions{}); err != nil {
		log.Fatal(err)
	}

	v, err := c.Get(ctx, "greeting", client.GetOptions{})
	if err != nil {
		log.Fatal(err)
	}
	for _, text := range []string{"hi", "hey"} {
		_, err := c.Put(ctx, "greeting", []byte(text), client.PutOptions{If: client.IfSeq(v.Seq)})
		fmt.Println(text, "came too late:", client.IsCode(err, client.CodePreconditionFailed))
	}
	// Output:
	// hi came too late: false
	// hey came too late: true
}

// A write that is repeated with the same idempotency key returns the first receipt and appends
// nothing.
func ExampleReceipt() {
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	for range 2 {
		receipt, err := c.Put(ctx, "payments/7", []byte("paid"), client.PutOptions{IdempotencyKey: "payment-7"})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println("entry", receipt.Seq)
	}
	// Output:
	// entry 0
	// entry 0
}

// A batch renames a key in one step.
func ExampleClient_Batch() {
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	first, err := c.Put(ctx, "greeting", []byte("hello"), client.PutOptions{})
	if err != nil {
		log.Fatal(err)
	}

	receipt, err := c.Batch(ctx, []client.BatchOp{
		{Op: client.OpPut, Key: "welcome", Value: []byte("hello"), If: client.IfAbsent()},
		{Op: client.OpDelete, Key: "greeting", If: client.IfSeq(first.Seq)},
	}, "")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(receipt.Count, "entries from", receipt.FirstSeq)
	// Output:
	// 2 entries from 1
}
