package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strings"

	"github.com/scribe-ledger/scribe/client"
)

// connect returns a client for a new ledger that has the keys "first" and "greeting".
func connect() *client.Client {
	url, _ := client.ServeLedger()
	c, err := client.New([]string{url}, client.Options{})
	if err != nil {
		log.Fatal(err)
	}
	return c
}

// A put returns once it is durable, and a get then sees it on any node.
func ExampleClient() {
	c, ctx := connect(), context.Background()
	receipt, err := c.Put(ctx, "orders/1", []byte("one book"), client.PutOptions{ContentType: "text/plain"})
	if err != nil {
		log.Fatal(err)
	}
	v, err := c.Get(ctx, "orders/1", client.GetOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("entry %d: %s (%s)\n", receipt.Seq, v.Data, v.ContentType)
	// Output:
	// entry 2: one book (text/plain)
}

// When two writers have read the same version, only the first write succeeds.
func ExampleCondition() {
	c, ctx := connect(), context.Background()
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

// Earlier versions stay readable, also after a delete.
func ExampleSelector() {
	c, ctx := connect(), context.Background()
	_, err := c.Delete(ctx, "greeting", client.DeleteOptions{})
	if err != nil {
		log.Fatal(err)
	}
	v, err := c.Get(ctx, "greeting", client.GetOptions{Version: client.AtSeq(1)})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s\n", v.Data)
	// Output:
	// hello
}

// An Error has the status and error code of the HTTP API.
func ExampleError() {
	c, ctx := connect(), context.Background()
	_, err := c.Get(ctx, "nothing", client.GetOptions{})
	if apiErr, ok := errors.AsType[*client.Error](err); ok {
		fmt.Println(apiErr.Status, apiErr.Code)
	}
	// Output:
	// 404 key_not_found
}

// A write that is repeated with the same idempotency key returns the first receipt and appends
// nothing.
func ExampleReceipt() {
	c, ctx := connect(), context.Background()
	for range 2 {
		receipt, err := c.Put(ctx, "payments/7", []byte("paid"), client.PutOptions{IdempotencyKey: "payment-7"})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println("entry", receipt.Seq)
	}
	// Output:
	// entry 2
	// entry 2
}

// A batch renames a key in one step.
func ExampleClient_Batch() {
	c, ctx := connect(), context.Background()
	receipt, err := c.Batch(ctx, []client.BatchOp{
		{Op: client.OpPut, Key: "welcome", Value: []byte("hello"), If: client.IfAbsent()},
		{Op: client.OpDelete, Key: "greeting", If: client.IfSeq(1)},
	}, "")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(receipt.Count, "entries from", receipt.FirstSeq)
	// Output:
	// 2 entries from 2
}

// The iterator fetches pages as it needs them.
func ExampleClient_Range() {
	c, ctx := connect(), context.Background()
	for e, err := range c.Range(ctx, client.RangeOptions{Prefix: "greet"}) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s = %s\n", e.Key, e.Value)
	}
	// Output:
	// greeting = hello
}

// The newest version comes first.
func ExampleClient_History() {
	c, ctx := connect(), context.Background()
	_, err := c.Delete(ctx, "greeting", client.DeleteOptions{})
	if err != nil {
		log.Fatal(err)
	}
	for e, err := range c.History(ctx, "greeting", client.HistoryOptions{}) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(e.Seq, e.Op)
	}
	// Output:
	// 2 delete
	// 1 put
}

// The ledger lists its entries in the order in which they were committed.
func ExampleEntry() {
	c, ctx := connect(), context.Background()
	for e, err := range c.Entries(ctx, client.EntriesOptions{KeysOnly: true}) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(e.Seq, e.Op, e.Key, e.Size)
	}
	// Output:
	// 0 put first 1
	// 1 put greeting 5
}

// A consumer that stores the next seq with its own results sees each entry once, across its
// restarts.
func ExampleClient_Watch() {
	c, ctx := connect(), context.Background()
	next := uint64(0)
	for e, err := range c.Watch(ctx, client.WatchOptions{From: new(next), Prefix: "greet"}) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s = %s\n", e.Key, e.Value)
		if next = e.Seq + 1; e.Key == "greeting" {
			break // ends the watch
		}
	}
	fmt.Println("resume from", next)
	// Output:
	// greeting = hello
	// resume from 2
}

// A value can come from any reader, such as an *os.File.
func ExampleClient_PutReader() {
	c, ctx := connect(), context.Background()
	receipt, err := c.PutReader(ctx, "docs/plan", strings.NewReader("a long plan"), client.PutOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(receipt.Size, "bytes")
	// Output:
	// 11 bytes
}

// The copy fails unless the value matches its digest.
func ExampleValueReader() {
	c, ctx := connect(), context.Background()
	r, err := c.GetReader(ctx, "greeting", client.GetOptions{})
	if err != nil {
		log.Fatal(err)
	}
	defer r.Close()
	if _, err := io.Copy(os.Stdout, r); err != nil {
		log.Fatal(err)
	}
	// Output:
	// hello
}

// Evidence reports what was checked. Without Options.Verifiers, signatures are not checked.
func ExampleEvidence() {
	c, ctx := connect(), context.Background()
	e, err := c.Verify(ctx, "greeting", client.VerifyOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("entry %d of %d, signature checked: %t\n", e.Record.Seq, e.Checkpoint.Size, e.Signed)
	// Output:
	// entry 1 of 2, signature checked: false
}

// A checkpoint names the ledger and the number of entries that its root covers.
func ExampleSignedCheckpoint() {
	c, ctx := connect(), context.Background()
	s, err := c.Checkpoint(ctx)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(s.Checkpoint.Origin, s.Checkpoint.Size)
	// Output:
	// example.com/ledger 2
}

// Status describes the node that responds.
func ExampleStatus() {
	c, ctx := connect(), context.Background()
	s, err := c.Status(ctx)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("node %d is %s\n", s.NodeID, s.Role)
	// Output:
	// node 1 is leader
}
