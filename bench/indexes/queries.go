package main

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
	"github.com/scribe-ledger/scribe/client"
)

const queriesPerRound = 100

// A filledLedger is a node with documents, and a client that verifies its answers.
type filledLedger struct {
	node      *localnode.Node
	verifying *client.Client
	customers int
}

func compareQueries(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "scribe-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	sizes := []int{*documents / 10, *documents}
	var measurements []func() (float64, error)
	for _, size := range sizes {
		l := &filledLedger{customers: size / perCustomer}
		if l.node, err = startNode(ctx, byCustomer); err != nil {
			return err
		}
		defer l.node.Stop()
		db := &database{filepath.Join(dir, strconv.Itoa(size)), l.customers}
		if err := l.fill(ctx); err != nil {
			return err
		}
		if err := db.fill(); err != nil {
			return err
		}
		measurements = append(measurements, db.measure, l.measure(ctx, l.query), l.measure(ctx, l.queryProven))
	}
	ms, err := alternate(measurements...)
	if err != nil {
		return err
	}
	fmt.Printf("| query | %d documents | %d documents | ratio |\n|---|---|---|---|\n", sizes[0], sizes[1])
	for i, name := range []string{"SQLite", "Scribe", "Scribe, proven"} {
		fmt.Printf("| %s | %.2f ms | %.2f ms | %.2f |\n", name, ms[i], ms[i+3], ms[i+3]/ms[i])
	}
	return nil
}

func (l *filledLedger) fill(ctx context.Context) error {
	const batch = 5000
	for first, n := 0, l.customers*perCustomer; first < n; first += batch {
		if err := writeBatch(l.node, first, min(batch, n-first), l.customers); err != nil {
			return err
		}
	}
	plain, err := client.New([]string{l.node.URL()}, client.Options{})
	if err != nil {
		return err
	}
	keys, err := plain.FetchVerifiers(ctx)
	if err == nil {
		l.verifying, err = client.New([]string{l.node.URL()}, client.Options{Verifiers: keys})
	}
	if err != nil {
		return err
	}
	return l.node.Settle()
}

// measure returns a function that runs a round of queries, and returns their mean time in ms.
func (l *filledLedger) measure(ctx context.Context, query func(context.Context, string) (int, error)) func() (float64, error) {
	return func() (float64, error) {
		began := time.Now()
		for range queriesPerRound {
			if n, err := query(ctx, strconv.Itoa(rand.IntN(l.customers))); err != nil {
				return 0, err
			} else if n != perCustomer {
				return 0, fmt.Errorf("a query has %d results, want %d", n, perCustomer)
			}
		}
		return time.Since(began).Seconds() * 1e3 / queriesPerRound, nil
	}
}

func (l *filledLedger) query(_ context.Context, customer string) (results int, err error) {
	page, err := l.node.Fetch(http.MethodGet, "/v1/index/"+byCustomer.Name+"?limit=1000&eq="+customer, nil)
	return bytes.Count(page, []byte("EUR")), err
}

func (l *filledLedger) queryProven(ctx context.Context, customer string) (results int, _ error) {
	for _, err := range l.verifying.Query(ctx, byCustomer.Name, client.QueryOptions{Eq: []string{customer}}) {
		if err != nil {
			return 0, err
		}
		results++
	}
	return results, nil
}
