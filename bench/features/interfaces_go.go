package main

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"os"

	"github.com/scribe-ledger/scribe/client"
)

// driveGo is the driver of the Go client.
func driveGo(ctx context.Context) error {
	c, err := client.New([]string{os.Getenv("BENCH_URL")}, client.Options{Key: os.Getenv("BENCH_ACCESS_KEY"),
		Verifiers: []string{os.Getenv("BENCH_VERIFIERS")}, StateFile: os.Getenv("BENCH_STATE_FILE")})
	if err != nil {
		return err
	}

	for jobs := json.NewDecoder(os.Stdin); jobs.More(); {
		var j job
		if err := jobs.Decode(&j); err != nil {
			return err
		}

		value := newText(j.Size)
		for _, key := range j.Keys {
			if err := callGo(ctx, c, j, key, value); err != nil {
				return err
			}
		}
		fmt.Println("done")
	}
	return nil
}

func callGo(ctx context.Context, c *client.Client, j job, key string, value []byte) error {
	switch j.Call {
	case "get":
		return getCurrent(ctx, c, key)
	case "put":
		_, err := c.Put(ctx, key, value, client.PutOptions{Prove: true})
		return err
	case "range":
		return wantResults(c.Range(ctx, client.RangeOptions{Start: key, End: shopPrefix + "p", Limit: uint64(j.Size)}), j.Size)
	case "query":
		return wantResults(c.Query(ctx, shopIndex, client.QueryOptions{Eq: []string{key}}), j.Size)
	case "statement":
		return wantResults(c.PostedStatement(ctx, key, client.StatementOptions{Limit: uint64(j.Size)}), j.Size)
	case "hold":
		return holdInGo(ctx, c, shopPayer, key)
	default:
		return transferInGo(ctx, c, shopPayer, key, j.Size)
	}
}

func wantResults[T any](results iter.Seq2[T, error], want int) error {
	got, err := count(results)
	if err == nil && got != want {
		return fmt.Errorf("the list has %d results, want %d", got, want)
	}
	return err
}

func transferInGo(ctx context.Context, c *client.Client, payer, prefix string, n int) error {
	transfers := make([]client.Transfer, n)
	for i := range transfers {
		transfers[i] = client.Transfer{Key: fmt.Sprint(prefix, "-", i), Adds: []client.TransferAdd{debitOf(payer), creditOfPayee()}}
	}

	results, err := c.SubmitTransfers(ctx, transfers)
	if err != nil {
		return err
	}
	return wantApplied(results...)
}

// holdInGo reserves an amount under key, and then captures all of it.
func holdInGo(ctx context.Context, c *client.Client, payer, key string) error {
	reserved, err := c.Reserve(ctx, client.Reservation{Key: key, Debit: debitOf(payer), Timeout: holdTimeout})
	if err != nil {
		return err
	}
	captured, err := c.Capture(ctx, client.Transfer{Key: key, Adds: []client.TransferAdd{creditOfPayee()}})
	if err != nil {
		return err
	}
	return wantApplied(reserved, captured)
}

func wantApplied(results ...client.TransferResult) error {
	for _, r := range results {
		if r.Outcome != client.TransferApplied {
			return fmt.Errorf("a transfer is not applied: %+v", r)
		}
	}
	return nil
}
