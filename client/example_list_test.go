package client_test

import (
	"context"
	"fmt"
	"log"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/embedded"
)

// The iterator fetches pages as it needs them.
func ExampleClient_Range() {
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Put(ctx, "greeting", []byte("hello"), client.PutOptions{}); err != nil {
		log.Fatal(err)
	}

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
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Put(ctx, "greeting", []byte("hello"), client.PutOptions{}); err != nil {
		log.Fatal(err)
	}

	if _, err := c.Delete(ctx, "greeting", client.DeleteOptions{}); err != nil {
		log.Fatal(err)
	}
	for e, err := range c.History(ctx, "greeting", client.HistoryOptions{}) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(e.Seq, e.Op)
	}
	// Output:
	// 1 delete
	// 0 put
}

// The ledger lists its entries in the order in which they were committed.
func ExampleEntry() {
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Put(ctx, "first", []byte("1"), client.PutOptions{}); err != nil {
		log.Fatal(err)
	}
	if _, err := c.Put(ctx, "greeting", []byte("hello"), client.PutOptions{}); err != nil {
		log.Fatal(err)
	}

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
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Put(ctx, "greeting", []byte("hello"), client.PutOptions{}); err != nil {
		log.Fatal(err)
	}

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
	// resume from 1
}
