package main

import (
	"context"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
	"github.com/scribe-ledger/scribe/client"
)

func compareErasures(ctx context.Context, node *localnode.Node) error {
	fmt.Println("| values of the subject | erasure |\n|---|---|")
	for _, n := range []int{1, max(*values/10, 1), *values} {
		took, err := timeErasure(ctx, node, n)
		if err != nil {
			return err
		}
		fmt.Printf("| %d | %v |\n", n, took.Round(time.Millisecond))
	}
	return nil
}

// timeErasure writes n values for a subject, and returns how long it takes to erase them.
func timeErasure(ctx context.Context, node *localnode.Node, n int) (time.Duration, error) {
	c, err := client.New([]string{node.URL()}, client.Options{})
	if err != nil {
		return 0, err
	}
	name := fmt.Sprint("erased-", n)
	w := c.NewWriter(func(out client.Written) error { return out.Err })
	for i := 0; i < n && err == nil; i++ {
		err = w.Write(ctx, client.BatchOp{Op: client.OpPut, Key: fmt.Sprint(name, "/", i), Value: value, Subject: name})
	}
	if err == nil {
		err = w.Flush(ctx)
	}
	if err != nil {
		return 0, err
	}
	began := time.Now()
	_, err = c.Erase(ctx, client.Subject{Name: name})
	return time.Since(began), err
}
