package main

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"flag"
	"log"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
)

var (
	nodeBin = flag.String("node", ".bin/scribe-node", "the scribe-node `program`")
	rounds  = flag.Int("rounds", 15, "rounds of each measurement")
	window  = flag.Duration("window", 500*time.Millisecond, "length of a round")
	values  = flag.Int("values", 1_000_000, "values of the largest subject to erase; 0 skips erasures")
)

func main() {
	flag.Parse()
	log.SetFlags(0)
	if err := run(context.Background()); err != nil {
		log.Fatal("subjects: ", err)
	}
}

func run(ctx context.Context) error {
	if *rounds < 1 || *window <= 0 || *values < 0 {
		return errors.New("-rounds and -window must be positive, and -values must not be negative")
	}
	dir, err := os.MkdirTemp("", "scribe-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	masterKey, masterFile := make([]byte, 32), filepath.Join(dir, "master.key")
	rand.Read(masterKey)
	if err := os.WriteFile(masterFile, base64.StdEncoding.AppendEncode(nil, masterKey), 0o600); err != nil {
		return err
	}
	node, err := localnode.Start(*nodeBin, "127.0.0.1:0", filepath.Join(dir, "data"), "SCRIBE_ERASURE_MASTER_KEY_FILE="+masterFile)
	if err != nil {
		return err
	}
	defer node.Stop()
	if _, err := timeErasure(ctx, node, 1); err != nil { // so that requests must look for a status
		return err
	}
	if err := compareRates(node); err != nil || *values == 0 {
		return err
	}
	return compareErasures(ctx, node)
}

func median(all []float64) float64 {
	slices.Sort(all)
	return all[len(all)/2]
}
