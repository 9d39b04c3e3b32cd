package client_test

import (
	"context"
	"fmt"
	"log"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/embedded"
)

// A portable proof can be shared and verified offline, with only the ledger's verifier key.
func ExampleCheckPortable() {
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Put(ctx, "greeting", []byte("hello"), client.PutOptions{}); err != nil {
		log.Fatal(err)
	}
	e, err := c.Verify(ctx, "greeting", client.VerifyOptions{})
	if err != nil {
		log.Fatal(err)
	}
	proof, err := e.Portable() // conventionally saved as a .tlog-proof file
	if err != nil {
		log.Fatal(err)
	}

	shown, err := client.CheckPortable(proof, c.Verifiers()...)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("entry %d of %s\n", shown.Record.Seq, shown.Record.Key)
	fmt.Println(shown.CheckValue([]byte("hello")), shown.CheckValue([]byte("goodbye")) != nil)
	// Output:
	// entry 0 of greeting
	// <nil> true
}

// Evidence reports what was checked. Signatures are checked only with Options.Verifiers.
func ExampleEvidence() {
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Put(ctx, "greeting", []byte("hello"), client.PutOptions{}); err != nil {
		log.Fatal(err)
	}

	e, err := c.Verify(ctx, "greeting", client.VerifyOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("entry %d, signature checked: %t\n", e.Record.Seq, e.Signed)
	// Output:
	// entry 0, signature checked: true
}

// A checkpoint names the ledger and the number of entries that its root covers.
func ExampleSignedCheckpoint() {
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	s, err := c.Checkpoint(ctx)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(strings.HasPrefix(s.Checkpoint.Origin, "scribe/"), s.Checkpoint.Size)
	// Output:
	// true 0
}
