package main

import (
	"context"
	"flag"
	"os"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/client"
)

var (
	signerFlags   = flag.NewFlagSet("signer", flag.ExitOnError)
	signerMembers = signerFlags.Int("members", 1, "nodes of each ledger")
)

const plainWriters = 4

// A putMix is the sequential writers of one window.
type putMix struct{ proven, plain int }

// putRates is the puts per second that the writers of each kind have made together.
type putRates struct{ proven, plain float64 }

// runSigner measures how long a lone proven put waits for its signature.
func runSigner(ctx context.Context, l *lab) error {
	alone, plain := putMix{proven: 1}, putMix{plain: 1}
	mixed, crowd := putMix{proven: 1, plain: plainWriters}, putMix{plain: plainWriters}
	table := measure.NewTable(os.Stdout, "indexes", "plain put", "proven put", "ratio",
		"beside four plain writers", "ratio to alone", "share of their rate that remains")

	for _, indexes := range [][]client.IndexDefinition{nil, {byCustomer, byAmount}} {
		g, err := startIndexed(ctx, l, ledgerOptions{members: *signerMembers}, writeCustomers, indexes...)
		if err != nil {
			return err
		}

		rates := make(map[putMix][]putRates)
		for _, mix := range measure.Alternate(l.rounds, plain, alone, mixed, crowd) {
			r, err := g.measurePuts(ctx, mix, l.window)
			if err != nil {
				return err
			}
			rates[mix] = append(rates[mix], r)
		}

		provenRate := func(mix putMix) float64 {
			return measure.MedianOf(rates[mix], func(r putRates) float64 { return r.proven })
		}
		plainRate := func(mix putMix) float64 {
			return measure.MedianOf(rates[mix], func(r putRates) float64 { return r.plain })
		}
		table.Row(len(indexes), timePerCall(plainRate(plain)), timePerCall(provenRate(alone)),
			measure.Ratio(plainRate(plain), provenRate(alone)),
			timePerCall(provenRate(mixed)), measure.Ratio(provenRate(alone), provenRate(mixed)),
			measure.Ratio(plainRate(mixed), plainRate(crowd)))

		if err := l.removeLedgers(); err != nil {
			return err
		}
	}
	return nil
}

func timePerCall(rate float64) time.Duration { return time.Duration(float64(time.Second) / rate) }

// measurePuts runs the writers of mix for one window. Each has a client of its own, so none shares a request.
func (g *indexedLedger) measurePuts(ctx context.Context, mix putMix, window time.Duration) (putRates, error) {
	rates := make([]float64, mix.proven+mix.plain)
	err := measure.Together(len(rates), len(rates), func(writer int) (err error) {
		var options client.Options
		if writer < mix.proven {
			options.Verifiers = g.verifiers
		}
		c := g.connect(options)
		defer c.Close()

		rates[writer], err = measure.Rate(1, window, func(int) error {
			key, value := document(int(g.written.Add(1)), g.customers)
			_, err := c.Put(ctx, string(key), value, client.PutOptions{Prove: writer < mix.proven})
			return err
		})
		return err
	})

	var total putRates
	for writer, rate := range rates {
		if writer < mix.proven {
			total.proven += rate
		} else {
			total.plain += rate
		}
	}
	return total, err
}
