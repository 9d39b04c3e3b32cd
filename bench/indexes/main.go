package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"slices"
)

var (
	nodeBin    = flag.String("node", ".bin/scribe-node", "the scribe-node `program`")
	documents  = flag.Int("documents", 10_000_000, "documents of the larger ledger; the other has a tenth; 0 skips the queries")
	randomKeys = flag.Bool("random-keys", false, "use random keys instead of ascending ones")
	rounds     = flag.Int("rounds", 5, "rounds of each measurement")
	writes     = flag.Bool("writes", true, "measure writes")
)

func main() {
	flag.Parse()
	log.SetFlags(0)
	if err := run(context.Background()); err != nil {
		log.Fatal("indexes: ", err)
	}
}

func run(ctx context.Context) (err error) {
	if *documents < 0 || *documents%(10*perCustomer) != 0 || *rounds < 1 {
		return errors.New("-documents must be a multiple of 1,000, and -rounds must be positive")
	}
	if *writes {
		err = compareWrites(ctx)
	}
	if err == nil && *documents > 0 {
		err = compareQueries(ctx)
	}
	return err
}

// alternate runs the measurements in turn for each round, and returns the median of each.
func alternate(measurements ...func() (float64, error)) ([]float64, error) {
	results := make([][]float64, len(measurements))
	for range *rounds {
		for i, measure := range measurements {
			x, err := measure()
			if err != nil {
				return nil, err
			}
			results[i] = append(results[i], x)
		}
	}
	var medians []float64
	for _, all := range results {
		slices.Sort(all)
		medians = append(medians, all[len(all)/2])
	}
	return medians, nil
}
