package client_test

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"log"
	"os"
	"path/filepath"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/embedded"
)

// An erasure makes every value of a subject unreadable. Its receipt can be verified offline.
func ExampleClient_Erase() {
	// Values with a subject are encrypted, so the ledger needs a master key. A real ledger keeps
	// its master key for as long as its data.
	dir, err := os.MkdirTemp("", "example")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	masterKey := make([]byte, 32)
	rand.Read(masterKey)
	keyFile := filepath.Join(dir, "master.key")
	if err := os.WriteFile(keyFile, []byte(base64.StdEncoding.EncodeToString(masterKey)), 0o600); err != nil {
		log.Fatal(err)
	}

	ctx := context.Background()
	c, err := embedded.OpenMemory(embedded.WithMasterKeyFile(keyFile))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	// Keys stay readable after an erasure, so they must not hold personal data.
	const key, subject = "customers/17/address", "customer-17"
	if _, err := c.Put(ctx, key, []byte("1 Main Street"), client.PutOptions{Subject: subject}); err != nil {
		log.Fatal(err)
	}
	address, err := c.Get(ctx, key, client.GetOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("before: %s\n", address.Data)

	receipt, err := c.Erase(ctx, client.Subject{Name: subject})
	if err != nil {
		log.Fatal(err)
	}
	_, err = c.Get(ctx, key, client.GetOptions{})
	fmt.Println("erased:", client.IsCode(err, client.CodeErased))

	checked, err := client.CheckErasureReceipt(receipt.JSON(), c.Verifiers()...)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("encryption keys destroyed:", checked.Complete)
	// Output:
	// before: 1 Main Street
	// erased: true
	// encryption keys destroyed: true
}
