// Command provenance records which data a model was trained on, and saves a proof of that record
// that anyone can check offline. See README.md.
package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/embedded"
)

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: provenance NAME WEIGHTS-FILE DATA-FILE")
	}
	if err := record(context.Background(), os.Args[1], os.Args[2], os.Args[3]); err != nil {
		log.Fatal(err)
	}
}

func record(ctx context.Context, name, weightsFile, dataFile string) (err error) {
	weights, weightsErr := os.ReadFile(weightsFile)
	data, dataErr := os.ReadFile(dataFile)
	if err := errors.Join(weightsErr, dataErr); err != nil {
		return err
	}
	// The trust file makes a later run fail if the directory was replaced or rolled back.
	c, err := embedded.Open("provenance-ledger", embedded.WithStateFile("provenance.trust"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()

	key := "models/" + name
	card := fmt.Appendf(nil, `{"weights":"%x","data":"%x"}`, sha256.Sum256(weights), sha256.Sum256(data))
	receipt, err := c.Put(ctx, key, card, client.PutOptions{ContentType: "application/json"})
	if err != nil {
		return err
	}
	// The history is proven to be complete, so no release can be hidden.
	for e, err := range c.History(ctx, key, client.HistoryOptions{Values: true}) {
		if err != nil {
			return err
		}
		fmt.Printf("entry %d: %s\n", e.Seq, e.Value)
	}
	return errors.Join(
		os.WriteFile(weightsFile+".json", card, 0o644),
		os.WriteFile(weightsFile+".tlog-proof", []byte(receipt.Proof), 0o644),
		os.WriteFile("provenance.pub", []byte(c.Verifiers()[0]+"\n"), 0o644),
	)
}
