package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/dataset"
	"github.com/scribe-ledger/scribe/sign"
)

var (
	nodeBin = flag.String("node", ".bin/scribe-node", "the scribe-node `program`")
	listen  = flag.String("listen", "127.0.0.1:18011", "the node's `address`")
	dataDir = flag.String("data", "", "the node's data `directory`, which is kept (default a temporary one)")
	entries = flag.Uint64("entries", 10_000_000, "keys in the ledger, each written once")
	samples = flag.Int("samples", 500, "proofs of each kind")
	readers = flag.Int("readers", 16, "concurrent readers when measuring rates")
	rounds  = flag.Int("rounds", 3, "rounds of each rate; 0 skips the comparison with inclusion")
	round   = flag.Duration("round", 2*time.Second, "duration of a round")
	soak    = flag.Duration("soak", 0, "how long to prove recent writes beside 5,000 writes per second")
)

var node *localnode.Node // set by run

func main() {
	flag.Parse()
	log.SetFlags(0)
	if err := run(context.Background()); err != nil {
		log.Fatal("proofs: ", err)
	}
}

func run(ctx context.Context) (err error) {
	if *entries == 0 || *samples < 1 || *readers < 1 || *round <= 0 {
		return errors.New("-entries, -samples, -readers and -round must be positive")
	}
	if node, err = localnode.Start(*nodeBin, *listen, *dataDir); err != nil {
		return err
	}
	defer node.Stop()
	c, err := client.New([]string{node.URL()}, client.Options{})
	if err != nil {
		return err
	}
	if err := fill(ctx, c); err != nil {
		return err
	}
	keys, err := c.FetchVerifiers(ctx)
	if err != nil {
		return err
	}
	absent, err := c.VerifyLatest(ctx, keyOf(*entries), client.LatestOptions{})
	if err != nil {
		return err
	}
	fmt.Printf("%d entries in %d segments; medians of %d proofs of random keys\n\n", absent.AsOf, absent.Segments, *samples)
	fmt.Println("| proof | bytes | answered in | p99 | checked in |\n|---|---|---|---|---|")
	for _, k := range []kind{checkInclusion(keys), checkLatest("newest version", 0, keys), checkLatest("absence", *entries, keys),
		checkComplete(100, keys), checkComplete(1000, keys)} {
		if err := k.measure(); err != nil {
			return fmt.Errorf("%s: %w", k.name, err)
		}
	}
	if *rounds > 0 {
		err = compareReads(ctx, keys)
	}
	if err == nil && *soak > 0 {
		err = countSegments(ctx, keys, *soak)
	}
	return err
}

func escapeKey(key string) string { return strings.ReplaceAll(url.QueryEscape(key), "+", "%20") }

func keyOf(i uint64) string { return string(dataset.AppendKey(nil, i)) }

// A kind is one row of the table.
type kind struct {
	name   string
	target string // followed by the key
	first  uint64 // the smallest key number to request
	check  func(answer []byte, key string) error
}

func checkInclusion(keys []string) kind {
	return kind{"inclusion", "/verify/", 0, func(answer []byte, key string) error {
		p, err := client.ParseProof(answer)
		if err == nil {
			_, err = p.Check(client.Claim{Key: key})
		}
		if err == nil {
			_, err = sign.Open(p.Ledger.Checkpoint, keys...)
		}
		return err
	}}
}

func checkLatest(name string, first uint64, keys []string) kind {
	return kind{name, "/v1/proof/latest/", first, func(answer []byte, key string) error {
		l, err := client.CheckLatest(answer, client.LatestClaim{Key: key, Verifiers: keys, AsOf: *entries})
		if err == nil && l.Live() != (first == 0) {
			err = fmt.Errorf("unexpected found = %v for the key %x: was the directory filled with more -entries?", l.Live(), key)
		}
		return err
	}}
}

func checkComplete(n int, keys []string) kind {
	return kind{fmt.Sprintf("range of %d keys", n), fmt.Sprintf("/v1/proof/range?limit=%d&start=", n), 0, func(answer []byte, key string) error {
		p, err := client.CheckComplete(answer, client.CompleteClaim{Start: key, Verifiers: keys})
		if err == nil && p.Next != "" && len(p.Newest) != n {
			err = fmt.Errorf("the page has %d keys", len(p.Newest))
		}
		return err
	}}
}

func (k *kind) measure() error {
	var sizes []int
	var answered, checked []time.Duration
	for range *samples {
		key := keyOf(k.first + rand.Uint64N(*entries))
		began := time.Now()
		answer, err := node.Fetch(http.MethodGet, k.target+escapeKey(key), nil)
		if err != nil {
			return err
		}
		came := time.Now()
		if err := k.check(answer, key); err != nil {
			return err
		}
		sizes, answered, checked = append(sizes, len(answer)), append(answered, came.Sub(began)), append(checked, time.Since(came))
	}
	fmt.Printf("| %s | %d | %.2f ms | %.2f ms | %.2f ms |\n", k.name, percentile(sizes, 50), percentile(answered, 50).Seconds()*1e3,
		percentile(answered, 99).Seconds()*1e3, percentile(checked, 50).Seconds()*1e3)
	return nil
}

func percentile[T int | float64 | time.Duration](all []T, p int) T {
	slices.Sort(all)
	return all[len(all)*p/100]
}
