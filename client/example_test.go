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
	"github.com/scribe-ledger/scribe/embedded"
)

// Write a value and read it with a proof. The examples use a ledger in memory; client.New connects to a
// node or a cluster instead.
func Example() {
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
	switch {
	case client.Refused(err):
		log.Fatal("verification failed: ", err)
	case err != nil:
		log.Fatal(err)
	}
	fmt.Printf("%s, proven to be the newest version: %t\n", v.Data, v.Proven.Guarantee == client.Current)
	// Output: hello, proven to be the newest version: true
}

// A put returns once it is durable, and a get then sees it on any node.
func ExampleClient() {
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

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
	// entry 0: one book (text/plain)
}

// Earlier versions stay readable, also after a delete.
func ExampleSelector() {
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

	if _, err := c.Delete(ctx, "greeting", client.DeleteOptions{}); err != nil {
		log.Fatal(err)
	}
	v, err := c.Get(ctx, "greeting", client.GetOptions{Version: client.AtSeq(first.Seq)})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s\n", v.Data)
	// Output:
	// hello
}

// An Error has the status and error code of the HTTP API.
func ExampleError() {
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	_, err = c.Get(ctx, "nothing", client.GetOptions{})
	if apiErr, ok := errors.AsType[*client.Error](err); ok {
		fmt.Println(apiErr.Status, apiErr.Code)
	}
	// Output:
	// 404 key_not_found
}

// A value can come from any reader, such as an *os.File.
func ExampleClient_PutReader() {
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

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
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Put(ctx, "greeting", []byte("hello"), client.PutOptions{}); err != nil {
		log.Fatal(err)
	}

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

// Status describes the node that responds.
func ExampleStatus() {
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	s, err := c.Status(ctx)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("node %d is %s\n", s.NodeID, s.Role)
	// Output:
	// node 1 is leader
}
