package client_test

import (
	"context"
	"fmt"
	"log"
	"math/big"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/embedded"
)

// A payment moves money at most once, however often it is submitted. A decline is a result, and not
// an error.
func ExampleClient_SubmitTransfer() {
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	if _, _, err := c.Add(ctx, "accounts/alice", big.NewInt(100), client.AddOptions{}); err != nil {
		log.Fatal(err)
	}

	// Payment 1 is delivered twice. Payment 2 would overdraw the account.
	for _, id := range []string{"1", "1", "2"} {
		result, err := c.SubmitTransfer(ctx, client.Transfer{
			Key: "payments/" + id,
			Adds: []client.TransferAdd{
				{Key: "accounts/alice", Amount: big.NewInt(-70), Min: big.NewInt(0)},
				{Key: "accounts/bob", Amount: big.NewInt(70)},
			},
		})
		if err != nil {
			log.Fatal(err) // The outcome is unknown. Submit the same transfer again.
		}
		fmt.Printf("payment %s: %s\n", id, result.Outcome)
		if result.Outcome == client.TransferDeclined {
			fmt.Printf("%s has only %d\n", result.Reason.Key, result.Reason.Balance)
		}
	}

	balance, err := c.Get(ctx, "accounts/bob", client.GetOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("accounts/bob has %s, proven: %t\n", balance.Data, balance.Proven.Guarantee == client.Current)
	// Output:
	// payment 1: applied
	// payment 1: applied_before
	// payment 2: declined
	// accounts/alice has only 30
	// accounts/bob has 70, proven: true
}

// The ledger applies the bounds of a book and the terms of each account, so a payment states neither.
func ExampleClient_FreezeAccount() {
	ctx := context.Background()
	c, err := embedded.OpenMemory()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	rules := client.AccountRules{Records: "payments/", Accounts: []client.AccountLine{{Prefix: "accounts/", Unit: "EUR", Min: "0"}}}
	if _, err := c.SetAccountRules(ctx, rules); err != nil {
		log.Fatal(err)
	}
	pay := func(id string) client.TransferResult {
		result, err := c.SubmitTransfer(ctx, client.Transfer{Key: "payments/" + id, Adds: []client.TransferAdd{
			{Key: "accounts/alice", Amount: big.NewInt(-70)},
			{Key: "accounts/bob", Amount: big.NewInt(70)},
		}})
		if err != nil {
			log.Fatal(err)
		}
		return result
	}
	fmt.Println("without an overdraft:", pay("1").Reason.Code)

	if _, err := c.LimitAccount(ctx, "accounts/alice", client.AccountLimits{Min: "-500"}); err != nil {
		log.Fatal(err)
	}
	fmt.Println("with an overdraft:", pay("2").Outcome)

	if _, err := c.FreezeAccount(ctx, "accounts/alice"); err != nil {
		log.Fatal(err)
	}
	fmt.Println("after the freeze:", pay("3").Reason.Code)
	// Output:
	// without an overdraft: bound_violated
	// with an overdraft: applied
	// after the freeze: account_frozen
}
