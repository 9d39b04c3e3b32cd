package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/dataset"
)

const (
	perCustomer     = 100
	queriesPerRound = 100
	writeCustomers  = 100_000
)

var (
	indexFlags  = flag.NewFlagSet("indexes", flag.ExitOnError)
	documents   = indexFlags.Int("documents", 10_000_000, "documents of the larger ledger; the other has a tenth; 0 skips the queries")
	randomKeys  = indexFlags.Bool("random-keys", false, "use random keys instead of ascending ones")
	indexWrites = indexFlags.Bool("writes", true, "measure writes")
)

var (
	byCustomer = client.IndexDefinition{Name: "by-customer", Prefix: "transfers/",
		Fields: []client.IndexField{{Path: "customer.id"}, {Path: "date", Type: "time"}}}
	byAmount = client.IndexDefinition{Name: "by-amount", Prefix: "transfers/",
		Fields: []client.IndexField{{Path: "amount", Type: "number"}}}
)

func runIndexes(ctx context.Context, l *lab) (err error) {
	if *documents < 0 || *documents%(10*perCustomer) != 0 {
		return errors.New("-documents must be a multiple of 1,000")
	}
	if *indexWrites {
		err = compareIndexWrites(ctx, l)
	}
	if err != nil {
		return err
	}
	if *documents > 0 {
		return compareQueries(ctx, l)
	}
	return nil
}

// document returns the key and value of document i.
func document(i, customers int) (key, value []byte) {
	id, random := uint64(i), dataset.Mix(uint64(i))
	if *randomKeys {
		id = random
	}
	date := time.Unix(1_770_000_000+int64(i), 0).UTC().Format(time.RFC3339)
	return fmt.Appendf(nil, "transfers/%016x", id), fmt.Appendf(nil,
		`{"customer":{"id":%d},"date":"%s","amount":%d.%02d,"currency":"EUR","reference":"%016x"}`,
		i%customers, date, random%10_000, random>>32%100, random)
}

// An indexedLedger is a ledger of documents.
type indexedLedger struct {
	*ledger
	customers int
	written   atomic.Int64
}

func startIndexed(ctx context.Context, l *lab, o ledgerOptions, customers int, indexes ...client.IndexDefinition) (*indexedLedger, error) {
	g, err := l.startLedger(ctx, o)
	for i := 0; i < len(indexes) && err == nil; i++ {
		if _, err = g.plain.AddIndex(ctx, indexes[i]); err == nil {
			_, err = g.plain.AwaitIndex(ctx, indexes[i].Name, nil)
		}
	}
	return &indexedLedger{ledger: g, customers: customers}, err
}

// write writes the next n documents: one as a PUT over c, or more as a batch.
func (g *indexedLedger) write(c *conn, n int) error {
	first := int(g.written.Add(int64(n))) - n
	if n > 1 {
		return g.PutBatch(first, first+n, func(i int) (key, value []byte) { return document(i, g.customers) })
	}
	key, value := document(first, g.customers)
	if err := c.send("PUT /v1/kv/%s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n%s", key, g.Address, len(value), value); err != nil {
		return err
	}
	resp, err := http.ReadResponse(c.responses, nil)
	if err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, resp.Body); err != nil || resp.StatusCode != http.StatusCreated {
		return fmt.Errorf("PUT: %s, %v", resp.Status, err)
	}
	return nil
}

func compareIndexWrites(ctx context.Context, l *lab) error {
	table := measure.NewTable(os.Stdout, "documents per request", "connections", "documents/s, no index", "two indexes", "ratio")
	for _, load := range []struct{ batch, callers int }{{1, 1}, {1, 256}, {1000, 4}} {
		plain, errPlain := startIndexed(ctx, l, ledgerOptions{}, writeCustomers)
		indexed, err := startIndexed(ctx, l, ledgerOptions{}, writeCustomers, byCustomer, byAmount)
		if err := cmp.Or(errPlain, err); err != nil {
			return err
		}
		rates, err := measure.Rounds(l.rounds, []*indexedLedger{plain, indexed}, func(g *indexedLedger) (float64, error) {
			rate, err := l.measureRate(g.ledger, load.callers, func(c *conn) error { return g.write(c, load.batch) })
			return rate * float64(load.batch), cmp.Or(err, g.Settle())
		})
		if err := cmp.Or(err, l.removeLedgers()); err != nil {
			return err
		}
		without, with := measure.Median(rates[0]), measure.Median(rates[1])
		table.Row(load.batch, load.callers, without, with, measure.Ratio(with, without))
	}
	return nil
}

// A queryRound runs a round of queries, and returns their mean time.
type queryRound func() (time.Duration, error)

func compareQueries(ctx context.Context, l *lab) error {
	const batch = 5000
	var sides []queryRound
	for _, size := range []int{*documents / 10, *documents} {
		g, err := startIndexed(ctx, l, ledgerOptions{}, size/perCustomer, byCustomer)
		for left := size; left > 0 && err == nil; left -= batch {
			err = g.write(nil, min(batch, left))
		}
		if err != nil {
			return err
		}
		db := &sqliteFile{filepath.Join(l.dir, strconv.Itoa(size)), g.customers}
		if err := cmp.Or(g.Settle(), db.fill()); err != nil {
			return err
		}
		sides = append(sides, db.timeQueries, g.newRound(func(customer string) (int, error) {
			page, err := g.Get("/v1/index/" + byCustomer.Name + "?limit=1000&eq=" + customer)
			return bytes.Count(page, []byte("EUR")), err
		}), g.newRound(func(customer string) (int, error) {
			return count(g.verifying.Query(ctx, byCustomer.Name, client.QueryOptions{Eq: []string{customer}}))
		}))
	}
	times, err := measure.Rounds(l.rounds, sides, func(run queryRound) (time.Duration, error) { return run() })
	if err != nil {
		return err
	}
	table := measure.NewTable(os.Stdout, "query", fmt.Sprint(*documents/10, " documents"), fmt.Sprint(*documents, " documents"), "ratio")
	for i, name := range []string{"SQLite", "Scribe", "Scribe, proven"} {
		small, large := measure.Median(times[i]), measure.Median(times[i+3])
		table.Row(name, small, large, measure.Ratio(large, small))
	}
	return nil
}

func (g *indexedLedger) newRound(query func(customer string) (results int, _ error)) queryRound {
	return func() (time.Duration, error) {
		began := time.Now()
		for range queriesPerRound {
			if n, err := query(strconv.Itoa(rand.IntN(g.customers))); err != nil || n != perCustomer {
				return 0, cmp.Or(err, fmt.Errorf("a query has %d results, want %d", n, perCustomer))
			}
		}
		return time.Since(began) / queriesPerRound, nil
	}
}
