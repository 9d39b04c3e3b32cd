package main

import (
	"context"
	"flag"
	"math/rand/v2"
	"os"
	"path/filepath"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/client"
)

var (
	readLogFlags   = flag.NewFlagSet("readlog", flag.ExitOnError)
	readLogCallers = readLogFlags.Int("callers", 64, "concurrent callers")
)

// runReadLog compares reads from a node that has a read log with reads from one that has none.
func runReadLog(ctx context.Context, l *lab) error {
	off, err := startFilledLedger(ctx, l, nil)
	if err != nil {
		return err
	}
	on, err := startFilledLedger(ctx, l, []string{"SCRIBE_ACCESS_READ_LOG_FILE=" + filepath.Join(l.dir, "reads.log")})
	if err != nil {
		return err
	}
	separate := make(map[*ledger][]*client.Client)
	for _, g := range []*ledger{off, on} {
		for range *readLogCallers {
			separate[g] = append(separate[g], g.connect(client.Options{Verifiers: g.verifiers}))
		}
	}
	anyKey := func() string { return keyOf(rand.Uint64N(filledKeys)) }
	table := measure.NewTable(os.Stdout, "verified calls per second", "log off", "log on", "ratio")
	for _, row := range []struct {
		name string
		read func(g *ledger, caller int) error
	}{
		{"Get, one shared client", func(g *ledger, _ int) error { return getCurrent(ctx, g.verifying, anyKey()) }},
		{"Get, a client for each caller", func(g *ledger, caller int) error { return getCurrent(ctx, separate[g][caller], anyKey()) }},
		{"Range of 100", func(g *ledger, _ int) error {
			_, err := count(g.verifying.Range(ctx, client.RangeOptions{Start: anyKey(), Limit: 100}))
			return err
		}},
	} {
		rates := make(map[*ledger][]float64)
		for _, g := range measure.Alternate(l.rounds, off, on) {
			rate, err := measure.Rate(*readLogCallers, l.window, func(caller int) error { return row.read(g, caller) })
			if err != nil {
				return err
			}
			rates[g] = append(rates[g], rate)
		}
		without, with := measure.Median(rates[off]), measure.Median(rates[on])
		table.Row(row.name, without, with, measure.Ratio(with, without))
	}
	return nil
}
