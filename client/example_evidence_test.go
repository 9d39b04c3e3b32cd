package client_test

import (
	"context"
	"fmt"
	"log"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/embedded"
)

// An evidence file proves a set of records to someone who has only the ledger's verifier key.
func ExampleClient_MakeEvidence() {
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	for _, invoice := range []struct{ key, state string }{
		{"invoices/alice/1", "sent"},
		{"invoices/bob/1", "sent"},
		{"invoices/alice/1", "paid"},
	} {
		if _, err := c.Put(ctx, invoice.key, []byte(invoice.state), client.PutOptions{}); err != nil {
			log.Fatal(err)
		}
	}
	made, err := c.MakeEvidence(ctx, client.EvidenceOptions{Prefix: "invoices/alice/", History: true})
	if err != nil {
		log.Fatal(err)
	}
	file, verifiers := made.JSON(), c.Verifiers()

	// The recipient needs no server. It must get the verifier key from a source that it trusts, and
	// check that the file's claim is the one that it asked for.
	evidence, err := client.CheckEvidence(file, verifiers...)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("claim: prefix %s, history %t\n", evidence.Claim.Prefix, evidence.Claim.History)
	for _, record := range evidence.Records {
		fmt.Printf("%s %s\n", record.Key, record.Value)
	}
	// Output:
	// claim: prefix invoices/alice/, history true
	// invoices/alice/1 sent
	// invoices/alice/1 paid
}
