package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/percent"
	"github.com/scribe-ledger/scribe/internal/test/dataset"
	"github.com/scribe-ledger/scribe/sign"
)

var (
	proofFlags = flag.NewFlagSet("proofs", flag.ExitOnError)
	dataDir    = proofFlags.String("data", "", "the node's data `directory`, which is kept and reused (default a temporary one)")
	entries    = proofFlags.Uint64("entries", 10_000_000, "keys in the ledger, each written once")
	samples    = proofFlags.Int("samples", 500, "proofs of each kind")
	readers    = proofFlags.Int("readers", 16, "concurrent readers when measuring rates; 0 skips the comparison with inclusion")
	soak       = proofFlags.Duration("soak", 0, "how long to prove recent writes beside 5,000 writes per second")
)

func runProofs(ctx context.Context, l *lab) error {
	if *entries == 0 || *samples < 1 {
		return errors.New("-entries and -samples must be positive")
	}
	g, err := l.startLedger(ctx, ledgerOptions{dir: *dataDir})
	if err != nil {
		return err
	}
	if err := fillDataset(ctx, g); err != nil {
		return err
	}
	absent, err := g.plain.VerifyLatest(ctx, keyOf(*entries), client.LatestOptions{})
	if err != nil {
		return err
	}
	fmt.Printf("%d entries in %d segments; medians of %d proofs of random keys\n", absent.AsOf, absent.Segments, *samples)
	table, keys := measure.NewTable(os.Stdout, "proof", "bytes", "response time", "p99", "verification time"), g.verifiers
	for _, k := range []proofKind{checkInclusion(keys), checkLatest("newest version", 0, keys), checkLatest("absence", *entries, keys),
		checkComplete(100, keys), checkComplete(1000, keys)} {
		if err := k.sample(g, table); err != nil {
			return fmt.Errorf("%s: %w", k.name, err)
		}
	}
	if *readers > 0 {
		err = compareReads(ctx, l, g)
	}
	if err != nil {
		return err
	}
	if *soak > 0 {
		return countSegments(ctx, &prover{g, g.verifying})
	}
	return nil
}

// fillDataset writes the batches that the ledger lacks.
func fillDataset(ctx context.Context, g *ledger) (err error) {
	const batch = 5000
	hasWritten := false
	for from := uint64(0); from < *entries && err == nil; from += batch {
		to := min(from+batch, *entries)
		if _, err = g.plain.Get(ctx, keyOf(to-1), client.GetOptions{}); client.IsCode(err, client.CodeKeyNotFound) {
			hasWritten, err = true, g.PutBatch(int(from), int(to), func(i int) (key, value []byte) { return entryOf(uint64(i)) })
		}
	}
	if err != nil || !hasWritten {
		return err
	}
	return g.Settle()
}

func entryOf(i uint64) (key, value []byte) {
	return dataset.AppendKey(nil, i), dataset.AppendValue(nil, i)
}

func keyOf(i uint64) string { return string(dataset.AppendKey(nil, i)) }

// A proofKind is one row of the table.
type proofKind struct {
	name   string
	target string // followed by the key
	first  uint64 // the smallest key number to request
	check  func(response []byte, key string) error
}

func checkInclusion(keys []string) proofKind {
	return proofKind{"inclusion", "/verify/", 0, func(response []byte, key string) error {
		p, err := client.ParseProof(response)
		if err != nil {
			return err
		}
		if _, err := p.Check(client.Claim{Key: key}); err != nil {
			return err
		}
		_, err = sign.Open(p.Ledger.Checkpoint, keys...)
		return err
	}}
}

func checkLatest(name string, first uint64, keys []string) proofKind {
	return proofKind{name, "/v1/proof/latest/", first, func(response []byte, key string) error {
		l, err := client.CheckLatest(response, client.LatestClaim{Key: key, Verifiers: keys, AsOf: *entries})
		if err != nil {
			return err
		}
		if l.Live() != (first == 0) {
			return fmt.Errorf("unexpected found = %v for the key %x: was the directory filled with more -entries?", l.Live(), key)
		}
		return nil
	}}
}

func checkComplete(n int, keys []string) proofKind {
	return proofKind{fmt.Sprintf("range of %d keys", n), fmt.Sprintf("/v1/proof/range?limit=%d&start=", n), 0, func(response []byte, key string) error {
		p, err := client.CheckComplete(response, client.CompleteClaim{Start: key, Verifiers: keys})
		if err != nil {
			return err
		}
		if p.Next != "" && len(p.Newest) != n {
			return fmt.Errorf("the page has %d keys", len(p.Newest))
		}
		return nil
	}}
}

func (k proofKind) sample(g *ledger, table measure.Table) error {
	var sizes []int
	var answered, checked []time.Duration
	for range *samples {
		key := keyOf(k.first + rand.Uint64N(*entries))
		began := time.Now()
		response, err := g.Get(k.target + percent.Encode(key))
		if err != nil {
			return err
		}
		came := time.Now()
		if err := k.check(response, key); err != nil {
			return err
		}
		sizes, answered, checked = append(sizes, len(response)), append(answered, came.Sub(began)), append(checked, time.Since(came))
	}
	table.Row(k.name, measure.Percentile(sizes, 50), measure.Percentile(answered, 50), measure.Percentile(answered, 99), measure.Percentile(checked, 50))
	return nil
}

// newReader returns a reader that fetches and checks a proof without the Go client.
func (k proofKind) newReader(g *ledger) reader {
	return func(_ context.Context, key string) error {
		response, err := g.Get(k.target + percent.Encode(key))
		if err != nil {
			return err
		}
		return k.check(response, key)
	}
}
