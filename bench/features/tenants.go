package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/client"
)

const (
	tenantCallers = 32
	keysEach      = 100
	valueBytes    = 256
)

var (
	tenantFlags = flag.NewFlagSet("tenants", flag.ExitOnError)
	tenants     = tenantFlags.Int("tenants", 10_000, "tenants, each with 100 keys")
	active      = tenantFlags.Int("active", 1000, "tenants that make one call per round, each with a client of its own")
)

func runTenants(ctx context.Context, l *lab) error {
	if *active < 1 || *active > *tenants {
		return errors.New("-active must be between 1 and -tenants")
	}
	s, err := openSite(ctx, l, *tenants)
	if err != nil {
		return err
	}
	without, err := openSite(ctx, l, 0)
	table := measure.NewTable(os.Stdout, "calls per second", "tenant", "unlimited", "ratio", "first round, tenant", "unlimited")
	compare := func(name string, baseline site, call func(c *client.Client, tenant int) error) {
		if err != nil {
			return
		}
		var rates [][]float64
		rates, err = measure.Rounds(1+l.rounds, [][]*client.Client{s.limited, baseline.unlimited}, func(clients []*client.Client) (float64, error) {
			began := time.Now()
			err := measure.Together(tenantCallers, *active, func(i int) error { return call(clients[i], i) })
			return float64(*active) / time.Since(began).Seconds(), err
		})
		if err == nil {
			limited, unlimited := measure.Median(rates[0][1:]), measure.Median(rates[1][1:])
			table.Row(name, limited, unlimited, measure.Ratio(limited, unlimited), rates[0][0], rates[1][0])
		}
	}
	get := func(c *client.Client, tenant int) error { return getCurrent(ctx, c, randomKeyOf(tenant)) }
	put := func(c *client.Client, tenant int) error {
		_, err := c.Put(ctx, randomKeyOf(tenant), make([]byte, valueBytes), client.PutOptions{})
		return err
	}
	compare("Put", without, put)
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go func() { stop(s.writeInBackground(ctx)) }()
	compare("Get", s, get)
	compare("Range", s, func(c *client.Client, tenant int) error {
		_, err := count(c.Range(ctx, client.RangeOptions{Prefix: prefixOf(tenant)}))
		return err
	})
	compare("Put and Get", s, func(c *client.Client, tenant int) error { return cmp.Or(put(c, tenant), get(c, tenant)) })
	return err
}

func prefixOf(tenant int) string { return fmt.Sprintf("t%05d/", tenant) }

func randomKeyOf(tenant int) string { return fmt.Sprint(prefixOf(tenant), rand.IntN(keysEach)) }

// A site is a filled ledger, with two verifying clients for each active tenant.
type site struct {
	*ledger
	limited, unlimited []*client.Client
}

// openSite writes the keys of all tenants, and then adds the first n tenants over them.
func openSite(ctx context.Context, l *lab, n int) (s site, err error) {
	s.ledger, err = l.startLedger(ctx, ledgerOptions{})
	for key := 0; key < keysEach && err == nil; key++ {
		err = s.PutBatch(0, *tenants, func(tenant int) (_, _ []byte) {
			return fmt.Append(nil, prefixOf(tenant), key), make([]byte, valueBytes)
		})
	}
	if err != nil {
		return s, err
	}
	if err := s.Settle(); err != nil {
		return s, err
	}
	o := client.Options{Verifiers: s.verifiers, UnprovenWrites: true,
		HTTPClient: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 2 * tenantCallers}}}
	o.Key, err = s.addKey(ctx, client.AccessKey{Name: "root", Role: "admin"})
	s.plain = s.connect(client.Options{Key: o.Key, HTTPClient: o.HTTPClient})
	for range *active {
		s.unlimited = append(s.unlimited, s.connect(o))
	}
	for i := 0; i < n && err == nil; i++ {
		o.Key, err = s.addKey(ctx, client.AccessKey{Name: fmt.Sprint("t", i), Role: "writer", Prefixes: []string{prefixOf(i)}})
		if i < *active {
			s.limited = append(s.limited, s.connect(o))
		}
	}
	return s, err
}

// writeInBackground makes 1,000 writes per second to random tenants, until one fails.
func (s site) writeInBackground(ctx context.Context) (err error) {
	for ticks := time.Tick(10 * time.Millisecond); err == nil; <-ticks {
		var ops []client.BatchOp
		for range 10 {
			ops = append(ops, client.BatchOp{Op: client.OpPut, Key: randomKeyOf(rand.IntN(*tenants)), Value: make([]byte, valueBytes)})
		}
		_, err = s.plain.Batch(ctx, ops, "")
	}
	return err
}
