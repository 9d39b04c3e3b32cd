package client_test

import (
	"context"
	"fmt"
	"log"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/tlog"
)

// Every read is verified against the ledger's verifier key and against earlier reads.
func Example() {
	url, key := client.ServeLedger()
	remembered := "" // the saved result of an earlier PinNote; Options.StateFile does this for you

	o := client.Options{Verifiers: []string{key}}
	if remembered != "" {
		var err error
		if o.Pin, _, err = tlog.ParseCheckpoint(remembered); err != nil {
			log.Fatal(err)
		}
	}
	c, err := client.New([]string{url}, o)
	if err != nil {
		log.Fatal(err)
	}
	v, err := c.Get(context.Background(), "greeting", client.GetOptions{})
	switch {
	case client.Refused(err):
		log.Fatal("verification failed: ", err)
	case err != nil:
		log.Fatal(err)
	}
	remembered = c.PinNote()
	fmt.Printf("%s, written by %s in a ledger of %d entries\n", v.Data, v.Principal, c.Pin().Size)
	// Output: hello, written by alice in a ledger of 2 entries
}

// A portable proof can be shared and verified offline.
func ExampleCheckPortable() {
	url, key := client.ServeLedger()
	c, err := client.New([]string{url}, client.Options{Verifiers: []string{key}})
	if err != nil {
		log.Fatal(err)
	}
	e, err := c.Verify(context.Background(), "greeting", client.VerifyOptions{})
	if err != nil {
		log.Fatal(err)
	}
	proof, err := e.Portable() // conventionally saved as a .tlog-proof file
	if err != nil {
		log.Fatal(err)
	}

	shown, err := client.CheckPortable(proof, key)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("entry %d of %s, by %s\n", shown.Record.Seq, shown.Record.Key, shown.Record.Principal)
	fmt.Println(shown.CheckValue([]byte("hello")), shown.CheckValue([]byte("goodbye")) != nil)
	// Output:
	// entry 1 of greeting, by alice
	// <nil> true
}
