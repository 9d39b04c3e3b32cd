package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"strconv"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/embedded"
)

// A transaction sees its own writes, so even a transfer to oneself keeps the total.
func ExampleClient_Transact() {
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Put(ctx, "accounts/alice", []byte("100"), client.PutOptions{}); err != nil {
		log.Fatal(err)
	}

	addToBalance := func(tx *client.Tx, account string, amount int) error {
		balance := 0
		v, err := tx.Get(account)
		if err == nil {
			balance, err = strconv.Atoi(string(v.Data))
		}
		if err != nil && !client.IsCode(err, client.CodeKeyNotFound) {
			return err
		}
		if balance+amount < 0 {
			return errors.New("insufficient funds")
		}
		return tx.Put(account, []byte(strconv.Itoa(balance+amount)))
	}
	for _, to := range []string{"accounts/alice", "accounts/bob"} {
		err := c.Transact(ctx, func(tx *client.Tx) error {
			if err := addToBalance(tx, "accounts/alice", -30); err != nil {
				return err
			}
			return addToBalance(tx, to, 30)
		})
		if err != nil {
			log.Fatal(err)
		}
	}
	balances, err := c.GetMany(ctx, []string{"accounts/alice", "accounts/bob"}, client.GetOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("alice has %s, bob has %s\n", balances.Values[0].Data, balances.Values[1].Data)
	// Output:
	// alice has 70, bob has 30
}
