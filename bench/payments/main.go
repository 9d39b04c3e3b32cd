package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

// Account 0 is the hot one. It and the accounts 1 to -accounts start with openingBalance.
const openingBalance = 1_000_000_000

var (
	nodeBin  = flag.String("node", ".bin/scribe-node", "the scribe-node `program`")
	accounts = flag.Int("accounts", 10_000, "paying accounts")
	callers  = flag.Int("callers", 64, "concurrent callers")
	rounds   = flag.Int("rounds", 3, "rounds, in which each row is measured once")
	seconds  = flag.Int("seconds", 2, "duration of one measurement")
	asTenant = flag.Bool("tenant", false, "pay with the access key of a tenant")
	only     = flag.String("rows", "", "measure only the rows that match this `regexp`")
)

// A row is one workload on one system.
type row struct {
	name    string
	measure func(context.Context) (perSecond float64, _ error)
}

func window() time.Duration { return time.Duration(*seconds) * time.Second }

func main() {
	flag.Parse()
	if log.SetFlags(0); min(*accounts, *callers, *rounds, *seconds) < 1 {
		log.Fatal("payments: -accounts, -callers, -rounds and -seconds must be positive")
	}
	if err := run(); err != nil {
		log.Fatal("payments: ", err)
	}
}

func run() error {
	selected, err := regexp.Compile(*only)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	var pg database
	defer pg.Stop()
	if err := pg.open(ctx); err != nil {
		return err
	}
	rows := pg.rows()
	var banks []*bank
	for _, size := range []int{1, 3} {
		nodes, err := localnode.StartCluster(*nodeBin, size)
		for _, n := range nodes {
			defer n.Stop()
		}
		if err != nil {
			return err
		}
		b, err := openBank(ctx, nodes)
		if err != nil {
			return err
		}
		banks, rows = append(banks, b), append(rows, b.rows(fmt.Sprintf("%d-node ledger", size))...)
	}
	err = compare(ctx, slices.DeleteFunc(rows, func(r row) bool { return !selected.MatchString(r.name) }))
	for i := 0; i < len(banks) && err == nil; i++ {
		err = banks[i].checkBalances(ctx)
	}
	return err
}

// compare alternates the rows, and prints each one's median rate and its ratio to that of the first.
func compare(ctx context.Context, rows []row) error {
	rates := make([][]float64, len(rows))
	for range *rounds {
		for i, r := range rows {
			rate, err := r.measure(ctx)
			if err != nil {
				return fmt.Errorf("%s: %w", r.name, err)
			}
			rates[i] = append(rates[i], rate)
		}
	}
	median := func(i int) float64 { return slices.Sorted(slices.Values(rates[i]))[*rounds/2] }
	for i, r := range rows {
		fmt.Printf("%-32s %7s/s  ratio %5.2f  rounds %.0f\n", r.name, measure.Number(median(i)), median(i)/median(0), rates[i])
	}
	return nil
}
