package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/client"
)

const (
	callers    = 32
	keysEach   = 100
	valueBytes = 256
)

var (
	nodeBin = flag.String("node", ".bin/scribe-node", "the scribe-node `program`")
	tenants = flag.Int("tenants", 10_000, "tenants, each with 100 keys")
	active  = flag.Int("active", 1000, "tenants that make calls, each with a client of its own")
	rounds  = flag.Int("rounds", 5, "rounds, in which each active tenant makes one call")
)

func main() {
	flag.Parse()
	if log.SetFlags(0); *rounds < 1 || *active < 1 || *active > *tenants {
		log.Fatal("tenants: -rounds and -active must be positive, and -active at most -tenants")
	}
	if err := run(context.Background()); err != nil {
		log.Fatal("tenants: ", err)
	}
}

func prefixOf(tenant int) string { return fmt.Sprintf("t%05d/", tenant) }

func putOf(tenant, key int) client.BatchOp {
	return client.BatchOp{Op: client.OpPut, Key: fmt.Sprint(prefixOf(tenant), key), Value: make([]byte, valueBytes)}
}

// A site is a filled ledger, with two verifying clients for each active tenant.
type site struct {
	admin              *client.Client
	limited, unlimited []*client.Client
}

func openSite(ctx context.Context, node *localnode.Node, keys int) (s site, err error) {
	for key := 0; key < keysEach && err == nil; key++ {
		var batch []byte
		for tenant := range *tenants {
			op := putOf(tenant, key)
			batch = localnode.AppendPut(batch, []byte(op.Key), op.Value)
		}
		_, err = node.Fetch(http.MethodPost, "/v1/batch", batch)
	}
	if err == nil {
		err = node.Settle()
	}
	if err != nil {
		return s, err
	}
	shared := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 2 * callers}}
	connect := func(key string, verifiers ...string) *client.Client {
		c, _ := client.New([]string{node.URL()}, client.Options{HTTPClient: shared, Key: key, Verifiers: verifiers}) // the options are valid
		return c
	}
	root, err := connect("").AddKey(ctx, client.NewAccessKey{AccessKey: client.AccessKey{Name: "root", Role: "admin"}})
	if err != nil {
		return s, err
	}
	s.admin = connect(root.GeneratedSecret)
	verifiers, err := s.admin.FetchVerifiers(ctx)
	for range *active {
		s.unlimited = append(s.unlimited, connect(root.GeneratedSecret, verifiers...))
	}
	for i := 0; i < keys && err == nil; i++ {
		key := client.AccessKey{Name: fmt.Sprint("t", i), Role: "writer", Prefixes: []string{prefixOf(i)}}
		if key, err = s.admin.AddKey(ctx, client.NewAccessKey{AccessKey: key}); i < *active {
			s.limited = append(s.limited, connect(key.GeneratedSecret, verifiers...))
		}
	}
	return s, err
}

// writeInBackground makes 1,000 writes per second to random tenants, until one fails.
func (s site) writeInBackground(ctx context.Context) (err error) {
	for ticks := time.Tick(10 * time.Millisecond); err == nil; <-ticks {
		var ops []client.BatchOp
		for range 10 {
			ops = append(ops, putOf(rand.IntN(*tenants), rand.IntN(keysEach)))
		}
		_, err = s.admin.Batch(ctx, ops, "")
	}
	return err
}

type call func(ctx context.Context, c *client.Client, tenant int) error

func put(ctx context.Context, c *client.Client, tenant int) error {
	op := putOf(tenant, rand.IntN(keysEach))
	_, err := c.Put(ctx, op.Key, op.Value, client.PutOptions{})
	return err
}

func get(ctx context.Context, c *client.Client, tenant int) error {
	v, err := c.Get(ctx, fmt.Sprint(prefixOf(tenant), rand.IntN(keysEach)), client.GetOptions{})
	if err == nil && v.Proven.Guarantee != client.Current {
		err = fmt.Errorf("a read has the guarantee %q", v.Proven.Guarantee)
	}
	return err
}

func putAndGet(ctx context.Context, c *client.Client, tenant int) error {
	if err := put(ctx, c, tenant); err != nil {
		return err
	}
	return get(ctx, c, tenant)
}

func list(ctx context.Context, c *client.Client, tenant int) error {
	for _, err := range c.Range(ctx, client.RangeOptions{Prefix: prefixOf(tenant)}) {
		if err != nil {
			return err
		}
	}
	return nil
}

// compare alternates the two sets of clients. It prints their median rates, and those of a first round.
func compare(ctx context.Context, name string, do call, sides ...[]*client.Client) error {
	var rates [2][]float64
	for range 1 + *rounds {
		for side, clients := range sides {
			began := time.Now()
			if err := measure.Together(callers, *active, func(i int) error { return do(ctx, clients[i], i) }); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			rates[side] = append(rates[side], float64(*active)/time.Since(began).Seconds())
		}
	}
	median := func(side int) float64 { return slices.Sorted(slices.Values(rates[side][1:]))[*rounds/2] }
	fmt.Printf("%-12s tenants %6.0f/s  unlimited %6.0f/s  ratio %.2f  first round %.0f/s and %.0f/s\n",
		name, median(0), median(1), median(0)/median(1), rates[0][0], rates[1][0])
	return nil
}

func run(ctx context.Context) error {
	var sites []site
	for _, keys := range []int{*tenants, 0} {
		node, err := localnode.Start(*nodeBin, "127.0.0.1:0", "")
		if err != nil {
			return err
		}
		defer node.Stop()
		s, err := openSite(ctx, node, keys)
		if err != nil {
			return err
		}
		sites = append(sites, s)
	}
	s := sites[0]
	err := compare(ctx, "Put", put, s.limited, sites[1].unlimited)
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go func() { stop(s.writeInBackground(ctx)) }()
	for i, do := range []call{get, list, putAndGet} {
		if err == nil {
			err = compare(ctx, []string{"Get", "Range", "Put and Get"}[i], do, s.limited, s.unlimited)
		}
	}
	return err
}
