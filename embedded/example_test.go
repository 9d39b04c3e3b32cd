package embedded_test

import (
	"context"
	"fmt"
	"log"
	"math/big"
	"os"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/embedded"
)

// A ledger keeps its entries between runs.
func ExampleOpen() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "ledger")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	c, err := embedded.Open(dir)
	if err != nil {
		log.Fatal(err)
	}
	if _, err := c.Put(ctx, "orders/1", []byte("one book"), client.PutOptions{}); err != nil {
		log.Fatal(err)
	}
	key := c.Verifiers()[0]
	if err := c.Close(); err != nil {
		log.Fatal(err)
	}

	c, err = embedded.Open(dir, embedded.WithVerifiers(key)) // rejects any other ledger
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	v, err := c.Get(ctx, "orders/1", client.GetOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s\n", v.Data)
	// Output: one book
}

// An add changes a balance without reading it, and enforces its bounds.
func ExampleOpenMemory() {
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	for _, cents := range []int64{100, -30, -71} {
		balance, _, err := c.Add(context.Background(), "accounts/alice", big.NewInt(cents), client.AddOptions{Min: new(big.Int)})
		switch {
		case client.IsCode(err, client.CodeBoundViolated):
			fmt.Println("insufficient funds")
		case err != nil:
			fmt.Println(err)
		default:
			fmt.Println(balance)
		}
	}
	// Output:
	// 100
	// 70
	// insufficient funds
}
